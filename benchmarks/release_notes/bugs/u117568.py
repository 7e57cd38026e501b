"""U117568: A strategic merge patch of an absent field adds the values that carry a directive."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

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
            "_merge",
            " or _is_directed(value)",
            "",
        ),
        SourceEdit(
            "wavetank.model.apiserver.strategic_merge_patch",
            "_anew",
            "is not None and not _is_directed(item)",
            "is not None",
        ),
        SourceEdit(
            "wavetank.model.apiserver.strategic_merge_patch",
            "_anew",
            " in value if not _is_directed(item)",
            " in value",
        ),
    ),
    is_benchmark=True,
)
