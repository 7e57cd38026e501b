"""U111802: The API server accepts a topology spread constraint with an invalid selector."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U111802",
    name="spread-selector-not-validated",
    title="The API server accepts a topology spread constraint with an invalid selector.",
    source="kubernetes/kubernetes pull 111802",
    model="kube",
    breaks=(),
    faults="a pod has a spread constraint with an invalid label selector",
    edits=(
        SourceEdit(
            "wavetank.model.api.placement_validation",
            "_validate_spread_constraint",
            "constraint.label_selector is not None",
            "False",
        ),
    ),
    is_benchmark=True,
)
