"""N8: topology hints leave a zone without endpoints, so its nodes' requests reach no pod."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.network import traffic_distribution


def can_use_hints(hints: list[tuple[str, ...]], here: str) -> bool:
    """Bug: use hints whenever all endpoints have them, even if none is for this zone."""
    return bool(hints) and all(hints)


DEFECT = Defect(
    id="N8",
    name="zone-without-endpoints-is-cut-off",
    title="kube-proxy follows topology hints in a zone that has no hinted endpoints, so requests "
    "from that zone reach no pod.",
    source="KEP-2433, Additional Safeguards; pkg/proxy/topology.go",
    model="network",
    breaks=("kube_proxy_rules_match_cache", "service_with_ready_pod_eventually_responds"),
    faults="none (fewer pods than zones)",
    config=traffic_distribution(),
    replaces=(
        Replacement("wavetank.model.services.topology_routing", "can_use_hints", can_use_hints),
    ),
)
