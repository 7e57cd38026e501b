"""U45286: The volume of a finished pod stays attached, so no other node can use it."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U45286",
    name="volumes-finished-pod-stays-attached",
    title="The volume of a finished pod stays attached, so no other node can use it.",
    source="kubernetes/kubernetes pull 45286",
    model="kube",
    breaks=("volume_force_detaches_after_six_minutes",),
    faults="a pod with a volume finishes and is not deleted",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.attach_detach",
            "_desired_volumes_by_node",
            "if is_terminal(pod):",
            "if False:",
        ),
    ),
    is_benchmark=True,
)
