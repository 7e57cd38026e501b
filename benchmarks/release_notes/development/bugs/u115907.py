"""U115907: Of two pods with the same IP address, only one gets an endpoint."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U115907",
    name="endpointslice-merges-equal-addresses",
    title="Of two pods with the same IP address, only one gets an endpoint.",
    source="kubernetes/kubernetes pull 115907",
    model="kube",
    breaks=(),
    faults="two pods of a Service report the same IP address",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.endpoint_slice_packing",
            "_endpoint_identity",
            "endpoint.pod",
            'endpoint.rest.get("hostname")',
        ),
    ),
    is_benchmark=True,
)
