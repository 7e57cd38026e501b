"""J3: the repair loop ignores health check node ports, and frees them while they are in use."""

from attrs import evolve

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.defects.kube.j1_address_repaired_too_early import DEFECT as J1
from wavetank.model.api.json_mapping import UntypedFields
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.apiserver.range_allocator import NODE_PORT_RANGE_NAME, ip_to_offset
from wavetank.model.apiserver.service_allocation import node_port_of
from wavetank.model.frozen_map import FrozenMap


def service_allocations(range_name: str, service: Service) -> tuple[int, ...]:
    """Bug: return only the node ports of the Service's ports, without its health check port."""
    if range_name == NODE_PORT_RANGE_NAME:
        return tuple(node_port_of(port) for port in service.spec.ports)
    return tuple(filter(None, (ip_to_offset(service.spec.cluster_ip, "IPv4"),)))


def _build_service(name: str, type: str, port: int, **rest: object) -> Service:
    ports = (ServicePort(80, 8080, rest=UntypedFields({"nodePort": port})),)
    spec = ServiceSpec(FrozenMap({"app": name}), ports, type=type, rest=UntypedFields(rest))
    return Service(ObjectMeta(name), spec)


LOCAL_TRAFFIC_SERVICE = _build_service(
    "web", "LoadBalancer", 30001, externalTrafficPolicy="Local", healthCheckNodePort=30100
)

DEFECT = Defect(
    id="J3",
    name="health-check-port-repaired",
    title="The repair loop frees a health check node port that is in use, and another Service gets "
    "the same port.",
    source="kubernetes/kubernetes issues 54885 and 63617, fixed by 64465",
    model="kube",
    breaks=("service_cluster_ips_and_node_ports_are_unique",),
    faults="none (ten minutes pass)",
    config=evolve(
        J1.config, edits=(LOCAL_TRAFFIC_SERVICE, _build_service("dns", "NodePort", 30100))
    ),
    replaces=(
        Replacement(
            "wavetank.model.controllers.address_repair", "service_allocations", service_allocations
        ),
    ),
)
