"""Committed writes: updates the store and turns its events into Kubernetes observations.

No cache changes here; the API servers follow etcd in separate steps.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Bind, Request, request_target
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.informers import add_synced_informer
from wavetank.model.cluster.observed import ALLOCATION_KINDS, API_SERVER_WRITER, ApiEvent, Bound
from wavetank.model.cluster.volume_refreshes import delay_change
from wavetank.model.controllers.endpoint_slices import ENDPOINT_SLICE_CONTROLLER
from wavetank.model.etcd.mvcc import Event, Store
from wavetank.model.evolve import evolve
from wavetank.model.interface import Observation

if TYPE_CHECKING:
    from wavetank.model.apiserver.http import HttpRequest


def commit_store_write(
    plane: ControlPlane, store: Store, by: str, request: Request | HttpRequest
) -> tuple[ControlPlane, tuple[Observation, ...]]:
    """Return the control plane with the store after a write, and the write's observations.

    ``by`` is the process whose ``request`` caused the write.
    """
    if store is plane.store:
        return plane, ()
    pods = plane.pods
    observations: list[Observation] = []
    for event in store.events_after(plane.store.revision):
        observations.extend(_observations_for_event(event, by, request, plane.clock))
        obj = event.current.value
        if event.previous is None and obj.kind == Pod.kind and key_of(obj) not in pods:
            pods = (*pods, key_of(obj))
        elif obj.kind == "Node" and obj.metadata.name in plane.machines:
            plane = _sync_machine_capacity(plane, obj, is_new=event.previous is None)
        elif obj.kind in ("ConfigMap", "Secret"):
            plane = delay_change(plane, event)
        elif obj.kind in ("Namespace", "ServiceAccount"):
            missing = set(plane.known_missing) - {(obj.kind, key_of(obj))}
            if event.kind == "delete":
                missing.add((obj.kind, key_of(obj)))
            plane = evolve(plane, known_missing=tuple(sorted(missing)))
        if obj.kind == Node.kind and event.kind == "delete" and plane.config.default_cluster:
            plane = _watch_nodes_for_endpoints(plane)
    return evolve(plane, store=store, pods=pods), tuple(observations)


def _watch_nodes_for_endpoints(plane: ControlPlane) -> ControlPlane:
    """Let the EndpointSlice controller see Nodes. Most runs delete none, and save the informer."""
    for name in plane.names:
        if name.startswith(ENDPOINT_SLICE_CONTROLLER.name):
            plane = add_synced_informer(plane, name, Node.kind)
    return plane


def _sync_machine_capacity(plane: ControlPlane, node: Node, *, is_new: bool) -> ControlPlane:
    """Give a machine the resources that its Node has gained, so that its kubelet admits pods.

    An extended resource stands for a device plugin, and a new Node object for new hardware. The
    kubelet resets every other amount that it has reported. The machine's ``capacity`` records the
    extended resources that the kubelet has reported, so that it notices their next change.
    """
    machine = plane.machines[node.metadata.name]
    status = machine.node.status
    capacity = status.capacity
    allocatable = status.allocatable
    for name, size in node.status.allocatable.items():
        if "/" in name:
            if size > allocatable.get(name, 0):
                allocatable = allocatable.set(name, size)
        elif name not in allocatable or (is_new and size >= machine.in_use().get(name, 0)):
            allocatable = allocatable.set(name, size)
            if name in capacity:
                capacity = capacity.set(name, node.status.capacity.get(name, size))
    for name in (each for each in (*capacity, *node.status.capacity) if "/" in each):
        amount = node.status.capacity.get(name)
        if amount == node.status.allocatable.get(name) != capacity.get(name):
            capacity = capacity.discard(name) if amount is None else capacity.set(name, amount)
    if allocatable is status.allocatable and capacity is status.capacity:
        return plane
    resized = evolve(
        machine.node, status=evolve(status, capacity=capacity, allocatable=allocatable)
    )
    return evolve(plane, machines=plane.machines.set(machine.name, evolve(machine, node=resized)))


def _is_for_service(request: Request | HttpRequest) -> bool:
    """Return whether the request is for a Service, and comes from a simulated process."""
    return isinstance(request, Request) and request_target(request)[0] == "Service"


def _observations_for_event(
    event: Event, by: str, request: Request | HttpRequest, clock: int
) -> Iterator[Observation]:
    obj = event.current.value
    before = None if event.previous is None else event.previous.value
    verb = "deleted" if event.kind == "delete" else "created" if before is None else "updated"
    key = key_of(obj)
    uid = obj.metadata.uid
    if obj.kind in ALLOCATION_KINDS and _is_for_service(request):
        by = API_SERVER_WRITER
    yield ApiEvent(verb, obj.kind, key, uid, event.revision, by, obj, before, request, clock)
    if isinstance(request, Bind):
        yield Bound(key, uid, request.node_name, by)
