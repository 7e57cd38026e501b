"""U124131: A mirrored EndpointSlice is not replaced after its labels are changed."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U124131",
    name="mirrored-slice-relabel-ignored",
    title="A mirrored EndpointSlice is not replaced after its labels are changed.",
    source="kubernetes/kubernetes pull 124131",
    model="kube",
    breaks=(),
    faults="the managed-by or service-name label of a mirrored slice is changed",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.endpoint_mirroring",
            "_keys_for_event",
            "(event.obj, event.old)",
            "(event.obj,)",
        ),
    ),
    is_benchmark=True,
)
