"""H7: pods on nodes that miss heartbeats are removed from endpoints while still serving."""

from wavetank.core.defects.defect import Anomaly
from wavetank.model.assembled.network import NetworkConfig
from wavetank.model.frozen_map import FrozenMap

DEFECT = Anomaly(
    id="H7",
    name="serving-pods-without-endpoints",
    title="Pods on nodes that miss heartbeats are all marked not ready and removed from their "
    "Services, although they are still serving.",
    source="kubernetes/kubernetes issue 105617",
    model="network",
    breaks=("service_with_serving_pod_has_endpoints",),
    holds=("service_with_ready_pod_eventually_responds",),
    faults="none (nodes miss their heartbeats for a minute)",
    config=NetworkConfig(max_user_operations=0, faults=FrozenMap({"cut node": 3})),
)
