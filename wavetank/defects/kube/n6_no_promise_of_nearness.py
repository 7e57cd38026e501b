"""N6: a Service prefers pods in the client's zone, but a request goes to another zone."""

from wavetank.defects.defect import Anomaly
from wavetank.variants.network import zones

DEFECT = Anomaly(
    id="N6",
    name="near-is-a-preference",
    title="A pod becomes ready in the client's zone, but requests go to other zones until the "
    "client's node has updated its rules.",
    source="KEP-4444, KEP-3015: traffic distribution",
    layer="network",
    breaks=("requests_stay_in_their_zone",),
    holds=("endpoints_are_meant_for_their_zone", "every_service_with_a_ready_pod_answers"),
    faults="none (EndpointSlices and kube-proxy lag)",
    config=zones(),
)
