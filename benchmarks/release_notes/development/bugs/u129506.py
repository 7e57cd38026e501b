"""U129506: A status update of a custom resource fails on an unchanged field that became invalid."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U129506",
    name="custom-status-not-ratcheted",
    title="A status update of a custom resource fails on an unchanged field that became invalid.",
    source="kubernetes/kubernetes pull 129506",
    model="kube",
    breaks=(),
    faults="a schema is tightened, and then another status field is written",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.custom_resources",
            "validate_custom_resource",
            '"required": ()}, "", old_data)',
            '"required": ()}, "", ABSENT)',
        ),
    ),
    is_benchmark=True,
)
