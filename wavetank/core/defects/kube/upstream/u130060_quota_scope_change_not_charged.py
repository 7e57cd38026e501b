"""U130060: An update that moves a pod into another quota scope is not checked against that scope's
quota.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U130060",
    name="quota-scope-change-not-charged",
    title="An update that moves a pod into another quota scope is not checked against that "
    "scope's quota.",
    source="kubernetes/kubernetes pull 130060",
    model="kube",
    breaks=("quota_admission_charges_exact_usage_delta",),
    faults="activeDeadlineSeconds is added to a pod under a scoped quota",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.admission.quota",
            "_may_increase_usage",
            "has_active_deadline(about.obj) != has_active_deadline(about.old)",
            "False",
        ),
    ),
    is_benchmark=True,
)
