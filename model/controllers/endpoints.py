"""The EndpointSlice controller: the pods behind each Service, in slices of a hundred.

Models ``pkg/controller/endpointslice`` and ``staging/src/k8s.io/endpointslice``; which endpoint is
in which slice is in ``slicing.py``. Rules of this file: it only reads its caches, and leaves a
Service alone until they show what it has written for it. The slices of a Service that is gone are
the garbage collector's. One address family; hints are in ``hints.py``.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, controller_of, is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.service import (
    SERVICE_NAME_LABEL,
    Endpoint,
    EndpointConditions,
    EndpointPort,
    EndpointSlice,
    ObjectReference,
    Service,
    ServicePort,
)
from wavetank.model.api.wire import NOTHING, Rest
from wavetank.model.apiserver.requests import Create, Request, Response
from wavetank.model.client.asks import Reconciled, Reconciling, again_after, has_failed
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.view import View
from wavetank.model.controllers.hints import with_hints
from wavetank.model.controllers.slicing import Ports, sliced
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import program
from wavetank.model.sorts import ProcessName

MANAGED_BY_LABEL = "endpointslice.kubernetes.io/managed-by"
MANAGER = "endpointslice-controller.k8s.io"
"""Whose slices these are; others leave them alone, and it leaves alone those of others."""

NO_NODES: Mapping[str, Node] = FrozenMap()

HEADLESS_LABEL = "service.kubernetes.io/headless"


def selected(service: Service, pod: Pod) -> bool:
    """Whether the Service selects the pod; one without a selector selects nothing."""
    wanted = service.spec.selector
    return (
        bool(wanted)
        and service.metadata.namespace == pod.metadata.namespace
        and wanted.items() <= pod.metadata.labels.items()
    )


def endpoint_of(service: Service, pod: Pod) -> Endpoint | None:
    """The pod as an endpoint; None without an address, or when it has ended."""
    if not pod.status.pod_ip or is_terminal(pod):
        return None
    serving, terminating = pod.status.ready, is_deleting(pod)
    ready = service.spec.publish_not_ready_addresses or (serving and not terminating)
    return Endpoint(
        (pod.status.pod_ip,),
        EndpointConditions(ready, serving, terminating),
        ObjectReference(pod.kind, pod.metadata.namespace, pod.metadata.name, pod.metadata.uid),
        pod.spec.node_name,
        rest=_called(service, pod),
    )


def _called(service: Service, pod: Pod) -> Rest:
    """The pod's own name within the Service, where it has one: those of StatefulSets do."""
    said = pod.spec.rest
    if said.get("hostname") and said.get("subdomain") == service.metadata.name:
        return NOTHING.set("hostname", said["hostname"])
    return NOTHING


def port_of(port: ServicePort, pod: Pod) -> int | None:
    """Where a port of a Service leads to on this pod; None where the pod has no port of that name.

    A pod may have another number under the same name than its neighbours.
    """
    target = port.target_port or port.port
    if isinstance(target, int):
        return target
    sidecars = (each for each in pod.spec.init_containers if each.restart_policy == "Always")
    for container in (*pod.spec.containers, *sidecars):
        for each in container.ports:
            if each.name == target and each.protocol == port.protocol:
                return each.container_port
    return None


def ports_of(service: Service, pod: Pod) -> Ports:
    """The ports of the pod that the Service leads to."""
    found = ((port, port_of(port, pod)) for port in service.spec.ports)
    return tuple(
        EndpointPort(port.name, number, port.protocol, _spoken(port))
        for port, number in found
        if number is not None
    )


def _spoken(port: ServicePort) -> Rest:
    said = port.rest.get("appProtocol")
    return NOTHING.set("appProtocol", said) if said else NOTHING


def endpoints_of(
    service: Service, pods: Iterable[Pod], nodes: Mapping[str, Node] = NO_NODES
) -> Mapping[Ports, tuple[Endpoint, ...]]:
    """The endpoints of the Service among these pods, by the ports that lead to them.

    ``nodes``: by name, whose zones are told.
    """
    found: dict[Ports, tuple[Endpoint, ...]] = {}
    for pod in pods:
        endpoint = endpoint_of(service, pod) if selected(service, pod) else None
        if endpoint is not None:
            ports = ports_of(service, pod)
            endpoint = with_hints(endpoint, service, nodes)
            found[ports] = (*found.get(ports, ()), endpoint)
    return found


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Make the slices of one Service what its pods are."""
    service = view.get(Service, key)
    if service is None or not service.spec.selector or service.spec.type == "ExternalName":
        return None
    namespace = service.metadata.namespace
    there = [each for each in view.list(EndpointSlice, namespace) if key_of_service(each) == key]
    there = [each for each in there if not is_deleting(each)]
    ours = [each for each in there if is_owned(each, service)]
    nodes = view.list(Node) if Node.kind in view.kinds else ()
    by_name = {each.metadata.name: each for each in nodes}
    wanted = endpoints_of(service, view.list(Pod, namespace), by_name)
    plan = sliced(ours, wanted, empty_slice(service), view.flag("max-endpoints-per-slice"))
    creates = () if is_deleting(service) else plan.creates
    foreign = [each for each in there if not is_owned(each, service)]
    writes: list[Request] = [Create(each) for each in creates]
    writes.extend(view.update(each) for each in plan.updates)
    writes.extend(view.delete(each) for each in (*plan.deletes, *foreign))
    for write in writes:
        answer: Response = yield write
        if has_failed(answer):
            return again_after(answer)
    return Reconciled()


def is_owned(each: EndpointSlice, service: Service) -> bool:
    """Whether it is a slice of this Service, and not of an earlier one of its name."""
    owner = controller_of(each)
    return owner is not None and owner.uid == service.metadata.uid


def key_of_service(each: EndpointSlice) -> str:
    """The key of the Service that the slice is of; "" for a slice that somebody else manages."""
    labels = each.metadata.labels
    name = labels.get(SERVICE_NAME_LABEL, "") if labels.get(MANAGED_BY_LABEL) == MANAGER else ""
    return f"{each.metadata.namespace}/{name}" if name else ""


def labels_of(service: Service) -> FrozenMap[str, str]:
    """Those that a Service hands down, and whether it is headless."""
    labels = service.metadata.labels.discard(HEADLESS_LABEL)
    return labels.set(HEADLESS_LABEL, "") if service.spec.cluster_ip == "None" else labels


def empty_slice(service: Service) -> EndpointSlice:
    """A slice of the Service with nothing in it, named by the API server."""
    meta = service.metadata
    labels = labels_of(service).set(SERVICE_NAME_LABEL, meta.name).set(MANAGED_BY_LABEL, MANAGER)
    return EndpointSlice(
        ObjectMeta(
            namespace=meta.namespace,
            generate_name=f"{meta.name}-",
            labels=FrozenMap(labels),
            owner_references=(owner_of(service),),
        )
    )


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    if event.kind == Service.kind:
        return (event.key,)
    if event.kind == EndpointSlice.kind:
        key = key_of_service(event.obj)
        return (key,) if key else ()
    if event.kind == Node.kind:  # a real sync is repeated until the nodes of its pods are there
        return tuple(map(key_of, view.list(Service))) if event.type == "ADDED" else ()
    pod, old = event.obj, event.old or event.obj
    return tuple(
        key_of(service)
        for service in view.list(Service, pod.metadata.namespace)
        if selected(service, pod) or selected(service, old)
    )


ENDPOINTS = Controller(
    name=ProcessName("endpointslice-controller"),
    watches=("Service", "EndpointSlice", "Pod"),
    reconcile=reconcile,
    keys=_keys,
    tracks_its_writes=True,
    may_watch=(Node.kind,),
)
