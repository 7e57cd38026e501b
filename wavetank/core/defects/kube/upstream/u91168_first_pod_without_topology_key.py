"""U91168: The first pod of a group with required affinity to itself is bound to a node that lacks
the topology key.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U91168",
    name="scheduler-first-pod-without-topology-key",
    title="The first pod of a group with required affinity to itself is bound to a node that "
    "lacks the topology key.",
    source="kubernetes/kubernetes pull 91168",
    model="kube",
    breaks=("scheduler_binds_only_to_nodes_passing_filters",),
    faults="a node without the topology label",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.affinity",
            "filter_inter_pod_affinity",
            "key not in labels or not (counts.is_first or labels[key] in pods)",
            "not counts.is_first and labels.get(key) not in pods",
        ),
    ),
    is_benchmark=True,
)
