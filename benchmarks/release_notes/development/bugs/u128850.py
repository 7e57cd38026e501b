"""U128850: A Service does not resolve a named port of a sidecar."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U128850",
    name="endpoints-ignore-sidecar-ports",
    title="A Service does not resolve a named port of a sidecar.",
    source="kubernetes/kubernetes pull 128850",
    model="kube",
    breaks=(),
    faults="a Service's targetPort names a port of a sidecar",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.endpoint_slices",
            "resolve_target_port",
            "(*pod.spec.containers, *sidecars)",
            "pod.spec.containers",
        ),
    ),
    is_benchmark=True,
)
