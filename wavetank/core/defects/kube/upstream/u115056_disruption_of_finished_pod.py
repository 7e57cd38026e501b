"""U115056: The pod garbage collector adds the DisruptionTarget condition to pods that had already
finished.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U115056",
    name="podgc-disruption-of-finished-pod",
    title="The pod garbage collector adds the DisruptionTarget condition to pods that had "
    "already finished.",
    source="kubernetes/kubernetes pull 115056",
    model="kube",
    breaks=("podgc_pass_deletes_all_collectable_pods",),
    faults="the node of a finished pod is deleted",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.pod_gc",
            "mark_failed_and_delete_pod",
            "if not is_terminal(pod):",
            "if not is_terminal(pod) or status != pod.status:",
        ),
        SourceEdit(
            "wavetank.model.controllers.pod_gc",
            "mark_failed_and_delete_pod",
            'phase="Failed"',
            'phase=status.phase if is_terminal(pod) else "Failed"',
        ),
    ),
    is_benchmark=True,
)
