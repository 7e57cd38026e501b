"""J1: the repair loop frees the IP of a Service that is being created, and another gets it."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.building_blocks import web_service
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap


def is_address_leaked(times: int) -> bool:
    """Bug: treat an unused address as leaked immediately, as before Kubernetes 1.6."""
    return True


WEB_SERVICE = web_service()
DNS_SERVICE = web_service("dns", cluster_ip="10.0.0.17")

DEFECT = Defect(
    id="J1",
    name="address-repaired-too-early",
    title="The repair loop frees the cluster IP of a Service that is still being created, so two "
    "Services get the same IP.",
    source="kubernetes/kubernetes issue 37488, fixed by 39206",
    model="kube",
    breaks=("service_cluster_ips_and_node_ports_are_unique",),
    faults="none (a repair pass between two writes)",
    config=KubeConfig(
        nodes=(),
        objects=(),
        edits=(WEB_SERVICE, DNS_SERVICE),
        controllers=("address-repair", "endpointslice-controller"),
        faults=FrozenMap(),
        gives_addresses=True,
    ),
    replaces=(
        Replacement("wavetank.model.controllers.address_repair", "is_leaked", is_address_leaked),
    ),
)
