"""U125263: A no-op server-side apply to a custom resource changes the resourceVersion."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U125263",
    name="noop-apply-to-custom-resource-writes",
    title="A no-op server-side apply to a custom resource changes the resourceVersion.",
    source="kubernetes/kubernetes pull 125263",
    model="kube",
    breaks=(),
    faults="a repeated apply whose change is undone by defaulting or admission",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.change",
            "_written",
            "same_but_for_times(stored, changed)",
            "not terms.row and same_but_for_times(stored, changed)",
        ),
    ),
    is_benchmark=True,
)
