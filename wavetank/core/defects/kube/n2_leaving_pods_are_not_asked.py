"""N2: a node's last pods are terminating but still serving, and get no more requests."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.network import VARIANTS
from wavetank.model.api.service import Endpoint


def is_serving_terminating(endpoint: Endpoint) -> bool:
    """Bug: never use terminating endpoints, as before Kubernetes 1.22 (1.26 by default)."""
    return False


DEFECT = Defect(
    id="N2",
    name="leaving-pods-are-not-asked",
    title="A load balancer still sends requests to a node whose last pod is terminating, and "
    "kube-proxy drops them.",
    source="kubernetes/kubernetes issue 85643, KEP-1669",
    model="network",
    breaks=("kube_proxy_rules_match_cache", "kube_proxy_rules_converge"),
    faults="none (a rollout)",
    config=VARIANTS["traffic_policies"],
    replaces=(
        Replacement(
            "wavetank.model.services.endpoints",
            "is_serving_terminating",
            is_serving_terminating,
        ),
    ),
)
