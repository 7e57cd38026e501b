"""Endpoints objects: each lists the pods of the Service of the same name.

Sources: Kubernetes documentation (Service) and ``pkg/controller/endpoint``.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any

from wavetank.invariants.invariant import eventually, history, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.endpoints import (
    backend_pods,
    endpoint_conditions,
    hostname_in,
    inherited_labels,
    managed_services,
    resolved_ports,
    selects_pods,
)
from wavetank.invariants.kube.oracle.missed_events import MissedKeys, unwoken
from wavetank.invariants.kube.oracle.names import (
    ENDPOINTS_CONTROLLER,
)
from wavetank.invariants.kube.oracle.state import runs_controllers
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import Service
from wavetank.model.apiserver.requests import Delete
from wavetank.model.client.observed import Asked, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.world import Action

ENDPOINTS_MANAGER = {"endpoints.kubernetes.io/managed-by": "endpoint-controller"}


def _listed_addresses(endpoints: Any) -> Iterator[tuple[Any, ...]]:
    for subset in endpoints.rest.get("subsets") or ():
        ports: list[Any] = [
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


def _find_errors(service: Service, endpoints: Any, pods: Iterable[Pod]) -> Iterator[str]:
    key = key_of(service)
    if endpoints is None:
        yield f"Service {key} has no Endpoints object"
        return
    if dict(endpoints.metadata.labels) != inherited_labels(service) | ENDPOINTS_MANAGER:
        yield f"Endpoints {key} does not have the labels of its Service"
    actual = Counter(_listed_addresses(endpoints))
    expected = Counter(_expected_addresses(service, pods))
    if actual != expected:
        yield (
            f"Endpoints {key} does not match its pods (unexpected: {[*actual - expected]}; "
            f"missing: {[*expected - actual]})"
        )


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
        endpoints = plane.object("Endpoints", key_of(service))
        yield from _find_errors(service, endpoints, plane.objects(Pod.kind))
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
    elif service is None or not selects_pods(service):
        yield f"{seen.sentence()}, although Service {seen.key} selects no pods"


@transition(
    "kube",
    source="endpoints_controller.go: syncService",
    sees=(ReconcileBegan, Asked),
    by=(ENDPOINTS_CONTROLLER,),
)
def an_endpoints_sync_lists_the_cached_pods(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Any, ...]
) -> Iterator[str]:
    """Each sync writes an Endpoints object that matches its cache, unless the cached one does."""
    began, *asked = observed
    if not isinstance(began, ReconcileBegan):
        return
    view, key = began.view, str(began.key)
    service = view.get(Service, key)
    if service is not None and selects_pods(service):
        endpoints = getattr(asked[0].request, "obj", None) if asked else view.get("Endpoints", key)
        pods = view.list(Pod, service.metadata.namespace)
        for why in _find_errors(service, endpoints, pods):
            yield f"{began.sentence()}, after which {why}"
