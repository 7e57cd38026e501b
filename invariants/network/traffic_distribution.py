"""Invariants of Services that set ``trafficDistribution`` to prefer the client's zone.

Source: Kubernetes documentation (Service: traffic distribution). The EndpointSlice hints are
checked against the zones given by the Pod and Node objects in the API.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import always, eventually
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.endpoints import backend_pods
from wavetank.invariants.kube.oracle.names import ENDPOINT_SLICE_CONTROLLER
from wavetank.invariants.kube.oracle.state import runs_controllers
from wavetank.invariants.network.kube_proxy import slices_of
from wavetank.invariants.network.requests import routing_may_be_outdated, serving_pod_keys
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.node import Node
from wavetank.model.api.service import EndpointSlice, Service
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.services.outcome import Requested

ZONE_LABEL = "topology.kubernetes.io/zone"


def prefers_same_zone(service: Service) -> bool:
    """Return whether the Service prefers endpoints in the client's zone."""
    return bool(service.spec.rest.get("trafficDistribution"))


def zone_of(plane: ControlPlane, node: str) -> str:
    """Return the node's zone label from the API, or "" if it has none."""
    found = plane.object(Node.kind, node)
    return "" if found is None else found.metadata.labels.get(ZONE_LABEL, "")


@eventually(
    "network",
    source="Kubernetes documentation: Service, trafficDistribution",
    within=rounds_to_converge,
    needs=runs_controllers(ENDPOINT_SLICE_CONTROLLER),
)
def endpoints_are_meant_for_their_zone(plane: ControlPlane) -> Iterator[str]:
    """Each ready endpoint of a Service with trafficDistribution gets a hint for its own zone."""
    for service in filter(prefers_same_zone, plane.objects(Service.kind)):
        for each in slices_of(service, plane.objects(EndpointSlice.kind)):
            for endpoint in each.endpoints:
                zone = zone_of(plane, endpoint.node_name)
                hints = endpoint.rest.get("hints") or {}
                names = [one["name"] for one in hints.get("forZones") or ()]
                if endpoint.conditions.ready and zone and names != [zone]:
                    yield (
                        f"endpoint {endpoint.pod} is in zone {zone}, but its zone hints are: "
                        f"{', '.join(names) or 'none'}"
                    )


@ghost("network", start=lambda plane: "", sees=(Requested,))
def last_request_from_afar(
    known: str, before: ControlPlane, seen: Requested, after: ControlPlane
) -> str:
    """The last request that left its zone although a ready pod was available there, or ""."""
    service = after.object(Service.kind, seen.service)
    client_zone, zone = zone_of(after, seen.entry), zone_of(after, seen.outcome.node)
    if (
        service is None
        or not prefers_same_zone(service)
        or not client_zone
        or not zone
        or client_zone == zone
    ):
        return known
    for key in serving_pod_keys(after, service):
        pod = after.object("Pod", key)
        if pod is not None and zone_of(after, pod.spec.node_name) == client_zone:
            return (
                f"{seen.sentence()}; the request went to zone {zone}, although pod {key} in the "
                f"client's zone {client_zone} is running and ready"
            )
    return known


@ghost("network", start=lambda plane: False, sees=(Requested,))
def hints_did_not_apply(
    found: bool, before: ControlPlane, seen: Requested, after: ControlPlane
) -> bool:
    """Whether the last request to leave its zone met outdated routing, or hints that kube-proxy
    ignores.

    It ignores them unless every endpoint has a zone, and for endpoints that are terminating.
    """
    if not last_request_from_afar("", before, seen, after):
        return found
    service = after.object(Service.kind, seen.service)
    slices = slices_of(service, after.objects(EndpointSlice.kind))
    zones = ((e.rest.get("zone"), zone_of(after, e.node_name)) for s in slices for e in s.endpoints)
    entry = after.machines[seen.entry].node
    return (
        routing_may_be_outdated(after, service)
        or any(not listed or listed != zone for listed, zone in zones)
        or entry.metadata.labels.get(ZONE_LABEL) != zone_of(after, seen.entry)
        or any(map(is_deleting, backend_pods(service, after.objects("Pod"))))
    )


@always(
    "network",
    source="KEP-4444: Traffic Distribution for Services (a preference, not a guarantee)",
    anomaly="N6",
    unless=hints_did_not_apply,
    reads=lambda plane: None,
    ghosts=(last_request_from_afar,),
)
def requests_stay_in_their_zone(nothing: None, from_afar: str) -> Iterator[str]:
    """Requests stay in the client's zone while a pod in that zone can serve them."""
    if from_afar:
        yield from_afar
