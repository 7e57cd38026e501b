"""U114814: An ExternalName Service with a selector gets endpoints."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U114814",
    name="external-name-gets-endpoints",
    title="An ExternalName Service with a selector gets endpoints.",
    source="kubernetes/kubernetes pull 114814",
    model="kube",
    breaks=(),
    faults="an ExternalName Service has a selector",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.core_endpoints",
            "reconcile",
            ' and service.spec.type != "ExternalName"',
            "",
        ),
        SourceEdit(
            "wavetank.model.controllers.endpoint_slices",
            "reconcile",
            ' or service.spec.type == "ExternalName"',
            "",
        ),
    ),
    is_benchmark=True,
)
