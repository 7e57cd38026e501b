"""U22516: a rollout never starts if maxSurge is 0 and maxUnavailable rounds down to 0."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U22516",
    name="deployment-fenceposts-both-zero",
    title="A rollout never starts if maxSurge is 0 and maxUnavailable rounds down to 0.",
    source="kubernetes/kubernetes pull 22516",
    model="kube",
    breaks=(),
    faults="a rollout with maxSurge=0 and a small maxUnavailable percentage",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.deployment_scaling",
            "resolve_fenceposts",
            "(surge, 1) if surge == 0 and unavailable == 0 else (surge, unavailable)",
            "surge, unavailable",
        ),
    ),
    is_benchmark=True,
)
