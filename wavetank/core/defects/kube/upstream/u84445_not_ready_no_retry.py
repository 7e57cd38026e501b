"""U84445: A failed write that marks a pod not ready is never retried, so the pod of a lost node
stays Ready.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U84445",
    name="nodelifecycle-not-ready-no-retry",
    title="A failed write that marks a pod not ready is never retried, so the pod of a lost "
    "node stays Ready.",
    source="kubernetes/kubernetes pull 84445",
    model="kube",
    breaks=("unreachable_node_is_tainted_and_evicted_on_time",),
    faults="a node is lost, and one pod status write fails",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.node_lifecycle",
            "_mark_unresponsive_nodes",
            'elif said != "Unknown":',
            "else:",
        ),
    ),
    is_benchmark=True,
)
