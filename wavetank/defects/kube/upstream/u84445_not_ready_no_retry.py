"""U84445: A failed write that marks a pod not ready is never retried, so the pod of a lost node
stays Ready.
"""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U84445",
    name="nodelifecycle-not-ready-no-retry",
    title="A failed write that marks a pod not ready is never retried, so the pod of a lost "
    "node stays Ready.",
    source="kubernetes/kubernetes pull 84445",
    layer="kube",
    breaks=("silent_nodes_are_emptied_in_time",),
    faults="a node is lost, and one pod status write fails",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.node_lifecycle",
            "_health",
            'elif said != "Unknown":',
            "else:",
        ),
    ),
    is_benchmark=True,
)
