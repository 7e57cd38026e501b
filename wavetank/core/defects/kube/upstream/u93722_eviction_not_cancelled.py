"""U93722: A pod is evicted for a taint that was removed, if its node has another NoExecute taint
that the pod tolerates.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U93722",
    name="nodelifecycle-eviction-not-cancelled",
    title="A pod is evicted for a taint that was removed, if its node has another NoExecute "
    "taint that the pod tolerates.",
    source="kubernetes/kubernetes pull 93722",
    model="kube",
    breaks=("unreachable_node_is_tainted_and_evicted_on_time",),
    faults="one of two NoExecute taints is removed",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.taint_eviction",
            "schedule_evictions",
            "if seconds is None:",
            "if seconds is None:\n"
            "                pending = known.get(key_of(pod))\n"
            "                if pending and pending.uid == pod.metadata.uid and not "
            "is_deleting(pod):\n"
            "                    evictions[key_of(pod)] = pending",
        ),
    ),
    is_benchmark=True,
)
