"""J5: during an upgrade, old and new API servers track allocated Service IPs separately."""

from attrs import evolve

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.defects.kube.j1_address_repaired_too_early import DEFECT as J1
from wavetank.core.defects.kube.j1_address_repaired_too_early import WEB_SERVICE
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.frozen_map import FrozenMap


def is_dual_write_enabled() -> bool:
    """Bug: the new API server does not write to the old server's allocation record."""
    return False


DEFECT = Defect(
    id="J5",
    name="allocators-of-two-releases",
    title="During an upgrade, an API server allocates a cluster IP that an API server of another "
    "release has already allocated.",
    source="KEP-1880; kubernetes/enhancements 4645; feature gate DisableAllocatorDualWrite",
    model="kube",
    breaks=("service_cluster_ips_and_node_ports_are_unique",),
    faults="kubectl reconnects to another API server",
    config=evolve(
        J1.config,
        edits=(WEB_SERVICE, evolve(WEB_SERVICE, metadata=ObjectMeta("dns"))),
        controllers=("endpointslice-controller",),
        api_servers=2,
        upgraded_api_servers=("api-2",),
        faults=FrozenMap({"reconnect": 2}),
    ),
    replaces=(
        Replacement(
            "wavetank.model.apiserver.range_allocator",
            "is_dual_write_enabled",
            is_dual_write_enabled,
        ),
    ),
)
