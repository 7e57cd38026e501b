"""U137856: An autoscaler with an averaged object metric cannot be updated through
autoscaling/v1.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U137856",
    name="hpa-v1-object-metric-zero-value",
    title="An autoscaler with an averaged object metric cannot be updated through autoscaling/v1.",
    source="kubernetes/kubernetes pull 137856",
    model="kube",
    breaks=(),
    faults="an HTTP client updates such an autoscaler through autoscaling/v1",
    edits=(
        SourceEdit(
            "wavetank.model.api.conversion",
            "_metric_to_v2",
            'target["type"] = _metric_target_type(target)',
            (
                'target["type"] = _metric_target_type(target)\n'
                '            if source == "object":\n'
                '                target.setdefault("value", "0")'
            ),
        ),
    ),
    is_benchmark=True,
)
