"""U99514: an autoscaler scales down although one of its metrics is unavailable."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U99514",
    name="hpa-scales-down-without-metric",
    title="An autoscaler scales down although one of its metrics is unavailable.",
    source="kubernetes/kubernetes pull 99514",
    model="kube",
    breaks=("hpa_replicas_match_metrics",),
    faults="one of several metrics is unavailable while the others are low",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.autoscaling.controller",
            "_compute_desired_replicas",
            "all(count < current for count in proposals)",
            "not proposals",
        ),
    ),
    is_benchmark=True,
)
