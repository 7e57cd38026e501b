"""U109058: a scaling policy ignores scale events in the other direction, and so blocks a permitted
change.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U109058",
    name="hpa-period-start-miscounted",
    title="A scaling policy ignores scale events in the other direction, and so blocks a "
    "permitted change.",
    source="kubernetes/kubernetes pull 109058",
    model="kube",
    breaks=("hpa_replicas_match_metrics",),
    faults="the load rises, falls and rises again within one policy period",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.autoscaling.behavior",
            "_max_replica_change",
            "count for count, _ in _events_since(",
            "count * (count * sign > 0) for count, _ in _events_since(",
        ),
    ),
    is_benchmark=True,
)
