"""N7: open connections to a pod continue after it is removed from the endpoints."""

from wavetank.core.defects.defect import Anomaly
from wavetank.model.assembled.network import NetworkConfig

DEFECT = Anomaly(
    id="N7",
    name="connections-outlive-endpoints",
    title="An open connection keeps using a pod that has been removed from the endpoints, until "
    "that pod exits.",
    source="kubernetes/kubernetes issues 100698 and 38456",
    model="network",
    breaks=("connections_close_when_endpoint_is_removed",),
    holds=("connections_survive_service_changes",),
    faults="none (a pod terminates or fails its readiness probe)",
    config=NetworkConfig(),
)
