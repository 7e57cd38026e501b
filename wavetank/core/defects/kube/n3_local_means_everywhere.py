"""N3: requests go to pods on other nodes although the traffic policy is Local."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.network import VARIANTS
from wavetank.model.services.endpoints import EndpointsByBackend


def node_local_endpoints(endpoints: EndpointsByBackend, node: str) -> EndpointsByBackend:
    """Bug: return all endpoints, as the IPVS proxy did for load balancer addresses."""
    return endpoints


DEFECT = Defect(
    id="N3",
    name="local-means-everywhere",
    title="A node forwards requests to pods on other nodes, although the traffic policy is Local.",
    source="kubernetes/kubernetes issue 71596",
    model="network",
    breaks=(
        "kube_proxy_rules_match_cache",
        "service_local_traffic_policy_stays_on_node",
        "kube_proxy_rules_converge",
    ),
    faults="none",
    config=VARIANTS["traffic_policies"],
    replaces=(
        Replacement(
            "wavetank.model.services.endpoints", "node_local_endpoints", node_local_endpoints
        ),
    ),
)
