"""N3: externalTrafficPolicy is Local, and requests go to pods of other nodes all the same."""

from wavetank.defects.defect import Defect, Replacement
from wavetank.model.services.endpoints import Endpoints
from wavetank.variants.network import VARIANTS


def local(endpoints: Endpoints, node: str) -> Endpoints:
    """All of them, as the IPVS proxy had it for addresses of load balancers."""
    return endpoints


DEFECT = Defect(
    id="N3",
    name="local-means-everywhere",
    title="A node sends requests to pods of other nodes although the policy is Local.",
    source="kubernetes/kubernetes issue 71596",
    layer="network",
    breaks=(
        "a_node_sends_where_its_proxy_knows_pods",
        "a_local_policy_keeps_requests_on_the_node",
        "every_node_knows_every_service",
    ),
    faults="none",
    config=VARIANTS["doors"],
    replaces=(Replacement("wavetank.model.services.endpoints", "local", local),),
)
