"""N5: a restarting kube-proxy first removes all rules, so its node reaches no Service."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.assembled.network import NetworkConfig
from wavetank.model.client.view import View
from wavetank.model.machines.forwarding import ForwardingState


def stale_service_keys(view: View, rules: ForwardingState) -> tuple[str, ...]:
    """Bug: remove the rules of all Services, as the IPVS proxy did at startup."""
    return tuple(sorted({chain.service for chain in rules.chains.values()}))


DEFECT = Defect(
    id="N5",
    name="proxy-starts-from-nothing",
    title="A restarting kube-proxy removes all forwarding rules, so its node cannot reach any "
    "Service until the first sync completes.",
    source="kubernetes/kubernetes issue 73154, fixed by 75283",
    model="network",
    breaks=("kube_proxy_rules_match_cache",),
    faults="a kube-proxy crash",
    config=NetworkConfig(),
    replaces=(
        Replacement("wavetank.model.services.proxy", "stale_service_keys", stale_service_keys),
    ),
)
