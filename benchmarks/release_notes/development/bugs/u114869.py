"""U114869: The API server crashes on a number whose schema has a multipleOf of 0."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U114869",
    name="multiple-of-zero-panics",
    title="The API server crashes on a number whose schema has a multipleOf of 0.",
    source="kubernetes/kubernetes pull 114869",
    model="kube",
    breaks=(),
    faults="a custom resource schema sets multipleOf to 0",
    edits=(
        SourceEdit(
            "wavetank.model.api.structural.value_validation",
            "_check_number",
            "if factor and",
            "if factor is not None and",
        ),
    ),
    is_benchmark=True,
)
