"""EndpointSlice hints of Services that set ``trafficDistribution`` to prefer the client's zone.

Source: Kubernetes documentation (Service: traffic distribution). The EndpointSlice hints are
checked against the zones given by the Pod and Node objects in the API.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import eventually
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.endpoints import is_topology_mode_auto
from wavetank.invariants.kube.oracle.names import ENDPOINT_SLICE_CONTROLLER, ZONE_LABEL
from wavetank.invariants.kube.oracle.state import runs_controllers
from wavetank.invariants.network.kube_proxy import live_slices_of
from wavetank.model.api.node import Node
from wavetank.model.api.service import EndpointSlice, Service
from wavetank.model.cluster.cluster import ControlPlane


def prefers_same_zone(service: Service) -> bool:
    """Return whether the Service prefers endpoints in the client's zone."""
    return bool(service.spec.rest.get("trafficDistribution")) and not is_topology_mode_auto(service)


def zone_of(plane: ControlPlane, node: str) -> str:
    """Return the node's zone label from the API, or "" if it has none."""
    node_object = plane.object(Node.kind, node)
    return "" if node_object is None else node_object.metadata.labels.get(ZONE_LABEL, "")


@eventually(
    "network",
    source="Kubernetes documentation: Service, trafficDistribution",
    within=rounds_to_converge,
    needs=runs_controllers(ENDPOINT_SLICE_CONTROLLER),
)
def traffic_distribution_sets_zone_hints(plane: ControlPlane) -> Iterator[str]:
    """Each ready endpoint of a Service with trafficDistribution gets a hint for its own zone."""
    for service in filter(prefers_same_zone, plane.stored_objects(Service.kind)):
        for endpoint_slice in live_slices_of(service, plane.stored_objects(EndpointSlice.kind)):
            for endpoint in endpoint_slice.endpoints:
                zone = zone_of(plane, endpoint.node_name)
                hints = endpoint.rest.get("hints") or {}
                hinted_zones = [hint["name"] for hint in hints.get("forZones") or ()]
                if endpoint.conditions.ready and zone and hinted_zones != [zone]:
                    yield (
                        f"endpoint {endpoint.pod} is in zone {zone}, but its zone hints are: "
                        f"{', '.join(hinted_zones) or 'none'}"
                    )
