"""U129174: A LoadBalancer Service cannot expose port 10250."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U129174",
    name="load-balancer-rejects-kubelet-port",
    title="A LoadBalancer Service cannot expose port 10250.",
    source="kubernetes/kubernetes pull 129174",
    model="kube",
    breaks=(),
    faults="a LoadBalancer Service has the port 10250",
    edits=(
        SourceEdit(
            "wavetank.model.api.service_validation",
            "validate_service",
            "    yield from _validate_service_ports(spec.ports)",
            (
                "    for number, port in enumerate(spec.ports):\n"
                '        if spec.type == "LoadBalancer" and port.port == 10250:\n'
                '            yield Cause(f"spec.ports[{number}]", INVALID, "the kubelet '
                'uses this port")\n'
                "    yield from _validate_service_ports(spec.ports)"
            ),
        ),
    ),
    is_benchmark=True,
)
