"""U85703: The EndpointSlice controller does not react when one of its slices is changed or
deleted.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U85703",
    name="endpointslice-external-change-ignored",
    title="The EndpointSlice controller does not react when one of its slices is changed or"
    " deleted.",
    source="kubernetes/kubernetes pull 85703",
    model="kube",
    breaks=("controller_enqueues_event_that_needs_reconcile",),
    faults="an EndpointSlice is deleted or edited by another client",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.endpoint_slices",
            "_keys_for_event",
            "return tuple(dict.fromkeys(filter(None, keys)))",
            "return ()",
        ),
    ),
    is_benchmark=True,
)
