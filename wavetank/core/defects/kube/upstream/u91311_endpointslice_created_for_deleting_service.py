"""U91311: EndpointSlices are recreated for a Service that is being deleted, racing with the garbage
collector.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U91311",
    name="endpointslice-created-for-deleting-service",
    title="EndpointSlices are recreated for a Service that is being deleted, racing with "
    "the garbage collector.",
    source="kubernetes/kubernetes pull 91311",
    model="kube",
    breaks=("endpointslice_writes_match_cached_service",),
    faults="foreground deletion of a Service",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.endpoint_slices",
            "reconcile",
            "() if is_deleting(service) else plan.creates",
            "plan.creates",
        ),
    ),
    is_benchmark=True,
)
