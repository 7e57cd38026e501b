"""What must hold of Services that want their requests answered near by.

Source: Kubernetes documentation (Service: traffic distribution). Rules of this file: where pods run
and in which zone is told by the API's pods and nodes; hints are what is looked at.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import always, eventually
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.network.kube_proxy import slices_of
from wavetank.invariants.network.requests import serving_pod_keys
from wavetank.model.api.node import Node
from wavetank.model.api.service import EndpointSlice, Service
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.services.outcome import Requested

ZONE_LABEL = "topology.kubernetes.io/zone"


def prefers_same_zone(service: Service) -> bool:
    """Whether the Service prefers pods of the client's zone."""
    return bool(service.spec.rest.get("trafficDistribution"))


def zone_of(plane: ControlPlane, node: str) -> str:
    """The zone that the API has for a node, "" for none."""
    found = plane.object(Node.kind, node)
    return "" if found is None else found.metadata.labels.get(ZONE_LABEL, "")


@eventually(
    "network",
    source="Kubernetes documentation: Service, trafficDistribution",
    within=rounds_to_converge,
)
def endpoints_are_meant_for_their_zone(plane: ControlPlane) -> Iterator[str]:
    """Every ready endpoint of such a Service is meant for the zone that it is in."""
    for service in filter(prefers_same_zone, plane.objects(Service.kind)):
        for each in slices_of(service, plane.objects(EndpointSlice.kind)):
            for endpoint in each.endpoints:
                zone = zone_of(plane, endpoint.node_name)
                hints = endpoint.rest.get("hints") or {}
                names = [one["name"] for one in hints.get("forZones") or ()]
                if endpoint.conditions.ready and zone and names != [zone]:
                    yield f"{endpoint.pod} is in {zone}, and meant for {', '.join(names) or 'all'}"


@ghost("network", start=lambda plane: "", sees=(Requested,))
def last_request_from_afar(
    known: str, before: ControlPlane, seen: Requested, after: ControlPlane
) -> str:
    """The last request that left its zone though a pod there could have answered, "" for none."""
    service = after.object(Service.kind, seen.service)
    here, there = zone_of(after, seen.entry), zone_of(after, seen.outcome.node)
    if service is None or not prefers_same_zone(service) or not here or not there or here == there:
        return known
    for key in serving_pod_keys(after, service):
        pod = after.object("Pod", key)
        if pod is not None and zone_of(after, pod.spec.node_name) == here:
            return f"{seen.sentence()} in {there}, while pod {key} of {here} runs and is ready"
    return known


@always(
    "network",
    source="KEP-4444: Traffic Distribution for Services, a preference and no promise",
    anomaly="N6",
    reads=lambda plane: None,
    ghosts=(last_request_from_afar,),
)
def requests_stay_in_their_zone(nothing: None, from_afar: str) -> Iterator[str]:
    """While a pod of the client's own zone can answer, no pod of another one is asked."""
    if from_afar:
        yield from_afar
