"""U117677: The quota controller counts no pods for a quota with PriorityClass in spec.scopes."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U117677",
    name="priority-class-scope-not-counted",
    title="The quota controller counts no pods for a quota with PriorityClass in spec.scopes.",
    source="kubernetes/kubernetes pull 117677",
    model="kube",
    breaks=(),
    faults="a quota that lists PriorityClass in spec.scopes",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.resource_quota",
            "compute_quota_usage",
            "if matches_quota_scopes(quota, obj):",
            (
                'scopes = quota.spec.rest.get("scopes") or ()\n'
                '            if "PriorityClass" not in scopes and matches_quota_scopes(quota, obj):'
            ),
        ),
    ),
    is_benchmark=True,
)
