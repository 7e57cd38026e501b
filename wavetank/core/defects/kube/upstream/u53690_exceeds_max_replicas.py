"""U53690: an autoscaler scales to its scale-up limit even if that is above maxReplicas."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U53690",
    name="hpa-exceeds-max-replicas",
    title="An autoscaler scales to its scale-up limit even if that is above maxReplicas.",
    source="kubernetes/kubernetes pull 53690",
    model="kube",
    breaks=("hpa_replicas_match_metrics",),
    faults="a load spike that calls for more than the scale-up limit",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.autoscaling.behavior",
            "apply_scaling_limits",
            "if highest < most else",
            "if wanted > highest else",
        ),
    ),
    is_benchmark=True,
)
