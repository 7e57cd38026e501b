"""J3: the repair loop ignores health check node ports, and frees them while they are in use."""

from attrs import evolve

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.defects.kube.j1_address_repaired_too_early import DEFECT as J1
from wavetank.core.variants.network import build_service, node_port
from wavetank.model.api.service import Service
from wavetank.model.apiserver.range_allocator import NODE_PORT_RANGE_NAME, ip_to_offset
from wavetank.model.apiserver.service_allocation import node_port_of
from wavetank.model.frozen_map import FrozenMap


def service_allocations(range_name: str, service: Service) -> tuple[int, ...]:
    """Bug: return only the node ports of the Service's ports, without its health check port."""
    if range_name == NODE_PORT_RANGE_NAME:
        return tuple(node_port_of(port) for port in service.spec.ports)
    return tuple(filter(None, (ip_to_offset(service.spec.cluster_ip, "IPv4"),)))


LOCAL_TRAFFIC_SERVICE = build_service(
    "web",
    node_port(30001),
    type="LoadBalancer",
    externalTrafficPolicy="Local",
    healthCheckNodePort=30100,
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
        J1.config,
        edits=(
            LOCAL_TRAFFIC_SERVICE,
            build_service("dns", node_port(30100), FrozenMap({"app": "dns"}), type="NodePort"),
        ),
    ),
    replaces=(
        Replacement(
            "wavetank.model.controllers.address_repair", "service_allocations", service_allocations
        ),
    ),
)
