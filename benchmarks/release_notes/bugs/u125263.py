"""U125263: A no-op server-side apply to a custom resource changes the resourceVersion."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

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
            "wavetank.model.apiserver.updates",
            "_prepare_write",
            "equal_ignoring_timestamps(stored, changed)",
            "not terms.row and equal_ignoring_timestamps(stored, changed)",
        ),
    ),
    is_benchmark=True,
)
