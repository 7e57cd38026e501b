"""U94730: A quickly recreated Service reuses its predecessor's EndpointSlices, and has none once
they are collected.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U94730",
    name="endpointslice-lost-after-service-recreation",
    title="A quickly recreated Service reuses its predecessor's EndpointSlices, and has "
    "none once they are collected.",
    source="kubernetes/kubernetes pull 94730",
    model="kube",
    breaks=("endpointslice_sync_skips_no_needed_write",),
    faults="a Service is deleted and recreated before garbage collection",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.endpoint_slices",
            "is_slice_owned_by",
            "owner is not None and owner.uid == service.metadata.uid",
            "True",
        ),
        SourceEdit(
            "wavetank.model.controllers.endpoint_slices",
            "_keys_for_event",
            "if event.kind == EndpointSlice.kind:",
            (
                "if event.kind == EndpointSlice.kind:\n"
                "        key = service_key_of_slice(event.obj)\n"
                "        current, owner = view.get(Service, key), controller_of(event.obj)\n"
                '        if event.type == "DELETED" and current and owner:\n'
                "            if owner.uid != current.metadata.uid:\n"
                "                return ()"
            ),
        ),
    ),
    is_benchmark=True,
)
