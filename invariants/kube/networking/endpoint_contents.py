"""The contents of EndpointSlices and Endpoints: labels, ports, targets and topology hints.

Sources: Kubernetes documentation (EndpointSlices; Service; Virtual IPs and Service Proxies).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any

from wavetank.invariants.invariant import eventually, history
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.endpoints import (
    SLICE_MANAGER,
    backend_pods,
    endpoint_conditions,
    hostname_in,
    inherited_labels,
    is_managed_for,
    managed_services,
    resolved_ports,
)
from wavetank.invariants.kube.oracle.missed_events import MissedKeys, unwoken
from wavetank.invariants.kube.oracle.names import (
    ENDPOINT_SLICE_CONTROLLER,
    ENDPOINTS_CONTROLLER,
    ZONE_LABEL,
)
from wavetank.invariants.kube.oracle.ownership import is_controlled_by
from wavetank.invariants.kube.oracle.state import runs_controllers
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import SERVICE_NAME_LABEL, Endpoint, EndpointSlice, Service
from wavetank.model.apiserver.requests import Create, Delete, Update
from wavetank.model.client.observed import Asked
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane

ENDPOINTS_MANAGER = {"endpoints.kubernetes.io/managed-by": "endpoint-controller"}


def _find_content_errors(service: Service, each: EndpointSlice, pods: list[Pod]) -> Iterator[str]:
    """Yield where a slice differs from its Service, or from the pods that it lists."""
    labels = inherited_labels(service) | SLICE_MANAGER | {SERVICE_NAME_LABEL: service.metadata.name}
    if dict(each.metadata.labels) != labels:
        yield f"its labels are {dict(each.metadata.labels)}; expected {labels}"
    ports = {(p.name, p.port, p.protocol, p.rest.get("appProtocol")) for p in each.ports}
    by_uid = {pod.metadata.uid: pod for pod in pods}
    for endpoint in each.endpoints:
        target = endpoint.target_ref
        pod = target and by_uid.get(target.uid)
        if target is None or pod is None:
            continue
        name = pod.metadata.name
        if ports != resolved_ports(service, pod):
            yield f"its ports do not match pod {name}; expected {resolved_ports(service, pod)}"
        if (target.kind, f"{target.namespace}/{target.name}") != (Pod.kind, key_of(pod)):
            yield f"the targetRef of an endpoint does not name pod {name}"
        expected = pod.spec.node_name, hostname_in(service, pod)
        if (endpoint.node_name, endpoint.rest.get("hostname")) != expected:
            yield f"the endpoint's nodeName or hostname does not match pod {name}"


def _find_hint_error(service: Service, endpoint: Endpoint) -> Iterator[str]:
    """Yield a difference from the hints that the endpoint's zone and node call for."""
    distribution, zone = service.spec.rest.get("trafficDistribution"), endpoint.rest.get("zone")
    expected = {}
    if endpoint.conditions.ready:
        if zone and distribution in ("PreferClose", "PreferSameZone", "PreferSameNode"):
            expected["forZones"] = [zone]
        if distribution == "PreferSameNode":
            expected["forNodes"] = [endpoint.node_name]
    hints = endpoint.rest.get("hints") or {}
    actual = {field: [each["name"] for each in names] for field, names in hints.items()}
    if actual != expected:
        yield f"the hints of endpoint {endpoint.pod} are {actual}; expected {expected}"


def _find_topology_errors(view: View, service: Service, each: EndpointSlice) -> Iterator[str]:
    for endpoint in each.endpoints if "Node" in view.kinds else ():
        node = view.get("Node", endpoint.node_name)
        if node is not None:
            if endpoint.rest.get("zone") != (node.metadata.labels.get(ZONE_LABEL) or None):
                yield f"the zone of endpoint {endpoint.pod} is not that of its node"
            yield from _find_hint_error(service, endpoint)


def _slice_with_room(view: View, service: Service, new: EndpointSlice, pods: list[Pod]) -> str:
    """Return the name of a cached slice that stays in use and can take all missing endpoints."""
    ports = {(p.name, p.port, p.protocol, p.rest.get("appProtocol")) for p in new.ports}
    wanted = {
        (p.metadata.name, p.status.pod_ip) for p in pods if resolved_ports(service, p) == ports
    }
    most = view.flags.get("max-endpoints-per-slice", 100)
    listed = {
        each.metadata.name: [(e.pod, *e.addresses) for e in each.endpoints]
        for each in view.list(EndpointSlice, service.metadata.namespace)
        if is_managed_for(each, service) and is_controlled_by(each, service)
        if each.ports == new.ports
    }
    everywhere = Counter(endpoint for each in listed.values() for endpoint in each)
    missing = len(wanted.difference(everywhere))
    for name, endpoints in listed.items():
        stays = any(each in wanted and everywhere[each] == 1 for each in endpoints)
        if stays and len(endpoints) + missing <= most:
            return name
    return ""


@history(
    "kube",
    source="EndpointSlice documentation: ownership, management, distribution",
    sees=(Asked,),
    by=(ENDPOINT_SLICE_CONTROLLER,),
)
def slice_writes_follow_the_service(nothing: None, seen: Asked) -> Iterator[str]:
    """The controller writes only the slices that it manages, with the contents that it sees.

    It writes none for a Service without a selector or of type ExternalName. It creates none for a
    Service that is being deleted, or while an existing slice has room for all new endpoints.
    """
    request, view = seen.request, seen.view
    service = view.get(Service, str(seen.key))
    if service is None or not isinstance(request, Create | Update | Delete):
        return
    if not service.spec.selector or service.spec.type == "ExternalName":
        yield f"{seen.sentence()}, although Service {seen.key} selects no pods"
        return
    if not isinstance(request, Create):
        key = request.key if isinstance(request, Delete) else key_of(request.obj)
        cached = view.get(EndpointSlice, key)
        if cached is not None and not is_managed_for(cached, service):
            yield (
                f"{seen.sentence()}, although that slice is being deleted, or belongs to another "
                "manager or Service"
            )
    each = getattr(request, "obj", None)
    if not isinstance(each, EndpointSlice):
        return
    pods = backend_pods(service, view.list(Pod, service.metadata.namespace))
    errors = (
        *_find_content_errors(service, each, pods),
        *_find_topology_errors(view, service, each),
    )
    yield from (f"{seen.sentence()}: {why}" for why in errors)
    if isinstance(request, Create):
        if is_deleting(service):
            yield f"{seen.sentence()}, although Service {seen.key} is being deleted"
        elif other := _slice_with_room(view, service, each, pods):
            yield f"{seen.sentence()}, although {other} has room for the new endpoints"


@eventually(
    "kube",
    source="EndpointSlice documentation",
    within=rounds_to_converge,
    needs=runs_controllers(ENDPOINT_SLICE_CONTROLLER),
    ghosts=(unwoken,),
)
def endpoint_slices_match_their_service(plane: ControlPlane, asleep: MissedKeys) -> Iterator[str]:
    """A Service's slices eventually have its labels, ports and hints, and it owns all of them."""
    has_nodes = ENDPOINT_SLICE_CONTROLLER in plane.informers.get("Node", ())
    for service in managed_services(plane, ENDPOINT_SLICE_CONTROLLER, asleep):
        pods = backend_pods(service, plane.objects(Pod.kind))
        for each in plane.objects(EndpointSlice.kind):
            if not is_managed_for(each, service):
                continue
            errors = list(_find_content_errors(service, each, pods))
            if not is_controlled_by(each, service):
                errors = [f"it is labelled for Service {key_of(service)}, which does not own it"]
            for endpoint in each.endpoints if has_nodes else ():
                if plane.object("Node", endpoint.node_name) is not None:
                    errors += _find_hint_error(service, endpoint)
            yield from (f"EndpointSlice {key_of(each)}: {why}" for why in errors)


def _listed_addresses(endpoints: Any) -> Iterator[tuple[Any, ...]]:
    for subset in endpoints.rest.get("subsets") or ():
        ports = [
            (p.get("name", ""), p.get("port"), p.get("protocol", "TCP"), p.get("appProtocol"))
            for p in subset.get("ports") or ()
        ]
        for field in ("addresses", "notReadyAddresses"):
            for each in subset.get(field) or ():
                uid = (each.get("targetRef") or {}).get("uid")
                place = each.get("ip"), uid, each.get("nodeName"), each.get("hostname")
                yield from ((*place, field == "addresses", port) for port in ports or [None])


def _expected_addresses(service: Service, pods: Iterable[Pod]) -> Iterator[tuple[Any, ...]]:
    for pod in backend_pods(service, pods):
        if is_deleting(pod) and not service.spec.publish_not_ready_addresses:
            continue
        place = pod.status.pod_ip, pod.metadata.uid, pod.spec.node_name, hostname_in(service, pod)
        ports: Iterable[Any] = resolved_ports(service, pod) if service.spec.ports else [None]
        yield from ((*place, endpoint_conditions(service, pod)[0], port) for port in ports)


@eventually(
    "kube",
    source="Service documentation: Endpoints; endpoints_controller.go",
    within=rounds_to_converge,
    needs=runs_controllers(ENDPOINTS_CONTROLLER),
    ghosts=(unwoken,),
)
def endpoints_objects_match_their_service(plane: ControlPlane, asleep: MissedKeys) -> Iterator[str]:
    """A Service's Endpoints object eventually lists each of its pods once for each port.

    Terminating pods are omitted unless the Service sets publishNotReadyAddresses. The object has
    the Service's labels, and is deleted with the Service.
    """
    for service in managed_services(plane, ENDPOINTS_CONTROLLER, asleep):
        key = key_of(service)
        endpoints = plane.object("Endpoints", key)
        if endpoints is None:
            yield f"Service {key} has no Endpoints object"
            continue
        if dict(endpoints.metadata.labels) != inherited_labels(service) | ENDPOINTS_MANAGER:
            yield f"Endpoints {key} does not have the labels of its Service"
        actual = Counter(_listed_addresses(endpoints))
        expected = Counter(_expected_addresses(service, plane.objects(Pod.kind)))
        if actual != expected:
            yield (
                f"Endpoints {key} does not match its pods (unexpected: {[*actual - expected]}; "
                f"missing: {[*expected - actual]})"
            )
    for each in plane.objects("Endpoints"):
        is_managed = ENDPOINTS_MANAGER.items() <= dict(each.metadata.labels).items()
        if (
            is_managed
            and not is_deleting(each)
            and plane.object(Service.kind, key_of(each)) is None
        ):
            yield f"Endpoints {key_of(each)} has outlived its Service"


@history("kube", source="endpoints_controller.go", sees=(Asked,), by=(ENDPOINTS_CONTROLLER,))
def manual_endpoints_are_left_alone(nothing: None, seen: Asked) -> Iterator[str]:
    """The Endpoints controller writes only for Services that select pods.

    It deletes only its own Endpoints objects, and only those without a Service.
    """
    service = seen.view.get(Service, str(seen.key))
    if isinstance(seen.request, Delete):
        cached = seen.view.get("Endpoints", seen.request.key)
        labels = {} if cached is None else dict(cached.metadata.labels)
        if service is not None or not ENDPOINTS_MANAGER.items() <= labels.items():
            yield f"{seen.sentence()}, although a Service or a user still manages that object"
    elif service is None or not service.spec.selector or service.spec.type == "ExternalName":
        yield f"{seen.sentence()}, although Service {seen.key} selects no pods"
