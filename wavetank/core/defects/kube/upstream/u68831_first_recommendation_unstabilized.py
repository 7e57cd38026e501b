"""U68831: a new or restarted autoscaler scales down at once, ignoring the stabilization window."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U68831",
    name="hpa-first-recommendation-unstabilized",
    title="A new or restarted autoscaler scales down at once, ignoring the stabilization window.",
    source="kubernetes/kubernetes pull 68831",
    model="kube",
    breaks=("hpa_replicas_match_metrics",),
    faults="the autoscaler starts or restarts while the load is low",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.autoscaling.controller",
            "_sync_autoscaler",
            "RecommendationHistory(((current, now),))",
            "RecommendationHistory()",
        ),
    ),
    is_benchmark=True,
)
