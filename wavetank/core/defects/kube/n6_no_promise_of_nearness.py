"""N6: a Service prefers pods in the client's zone, but a request goes to another zone."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.network import traffic_distribution

DEFECT = Anomaly(
    id="N6",
    name="near-is-a-preference",
    title="A pod becomes ready in the client's zone, but requests go to other zones until the "
    "client's node has updated its forwarding rules.",
    source="KEP-4444, KEP-3015: traffic distribution",
    model="network",
    breaks=("traffic_distribution_keeps_requests_in_zone",),
    holds=("traffic_distribution_sets_zone_hints", "service_with_ready_pod_eventually_responds"),
    faults="none (EndpointSlices and kube-proxy lag)",
    config=traffic_distribution(),
)
