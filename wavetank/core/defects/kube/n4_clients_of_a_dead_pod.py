"""N4: session affinity keeps sending clients to a pod that no longer exists."""

from collections.abc import Mapping

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.network import build_service
from wavetank.model.api.service import ServicePort
from wavetank.model.assembled.network import NetworkConfig
from wavetank.model.cluster.config import web_deployment
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.forwarding import ServiceChain, SessionAffinity


def prune_stale_affinities(
    affinities: FrozenMap[str, SessionAffinity], chains: Mapping[str, ServiceChain]
) -> FrozenMap[str, SessionAffinity]:
    """Bug: keep every affinity, as persistent IPVS connections outlived their pod."""
    return affinities


DEFECT = Defect(
    id="N4",
    name="clients-of-a-dead-pod",
    title="Session affinity keeps sending a client to a pod that no longer exists.",
    source="kubernetes/kubernetes issue 81587",
    model="network",
    breaks=("service_with_ready_pod_eventually_responds",),
    faults="none (a pod is deleted)",
    config=NetworkConfig(
        objects=(
            web_deployment(2),
            build_service("web", ServicePort(80, 8080), sessionAffinity="ClientIP"),
        ),
        faults=FrozenMap(),
        max_user_operations=2,
    ),
    replaces=(
        Replacement(
            "wavetank.model.machines.forwarding", "prune_stale_affinities", prune_stale_affinities
        ),
    ),
)
