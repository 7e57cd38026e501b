"""U117568: A strategic merge patch of an absent field adds the values that carry a directive."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U117568",
    name="patch-directive-taken-as-value",
    title="A strategic merge patch of an absent field adds the values that carry a directive.",
    source="kubernetes/kubernetes pull 117568",
    model="kube",
    breaks=(),
    faults="a $patch directive for a field that the object lacks",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.strategic_merge_patch",
            "_merge_map",
            " or _has_directive(value)",
            "",
        ),
        SourceEdit(
            "wavetank.model.apiserver.strategic_merge_patch",
            "_strip_nulls_and_directives",
            "is not None and not _has_directive(item)",
            "is not None",
        ),
        SourceEdit(
            "wavetank.model.apiserver.strategic_merge_patch",
            "_strip_nulls_and_directives",
            " in value if not _has_directive(item)",
            " in value",
        ),
    ),
    is_benchmark=True,
)
