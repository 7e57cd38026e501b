"""Computes at once the turns that repeat, on other nodes, a turn that has just been taken.

In a large cluster, most turns are a kubelet's heartbeat or a kube-proxy's reaction to the same
event. The process that has taken its turn is the *first*. The functions here go through the
processes whose turns follow, and stop at one whose turn might be different. Each process still runs
its own reconcile, and the resulting state equals that after a ``CatchUp`` of each. Only the states
in between are not built.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from functools import lru_cache
from typing import Any, NamedTuple

from wavetank.model.api.coordination import Lease
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import key_of
from wavetank.model.api.service import Service
from wavetank.model.apiserver.admission.config import POLICY_BINDING_KIND
from wavetank.model.apiserver.requests import Response, Update
from wavetank.model.apiserver.updates import with_server_managed_fields
from wavetank.model.apiserver.watch_cache import apply_etcd_event
from wavetank.model.client.controller import Controller
from wavetank.model.client.effects import Recall, Reconciled
from wavetank.model.client.process import with_timer
from wavetank.model.cluster.cluster import ClusterTransition, ControlPlane
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX
from wavetank.model.cluster.delivery import has_node_ports
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.process_actions import why_process_is_cut_off
from wavetank.model.evolve import evolve
from wavetank.model.interface import Transition
from wavetank.model.kubelet.kubelet import (
    HEARTBEAT_QUEUE_KEY,
    HEARTBEAT_SECONDS,
    kubelet_controller,
)
from wavetank.model.machines.commands import InspectMachine, SetForwardingRules, execute_command
from wavetank.model.machines.machine import Machine
from wavetank.model.semantic_types import ProcessName
from wavetank.model.services.proxy import KUBE_PROXY_PREFIX, kube_proxy

JointTurns = tuple[Sequence[ProcessName], ClusterTransition]
"""The processes whose turns have been computed, in order, and the result of all of them."""

_ADMISSION_KINDS = (
    POLICY_BINDING_KIND,
    "MutatingWebhookConfiguration",
    "ValidatingWebhookConfiguration",
)

_kubelet = lru_cache(4096)(kubelet_controller)
_ACCEPTED = Response()
_NEXT_HEARTBEAT = Reconciled(HEARTBEAT_SECONDS)


def repeat_heartbeat(
    before: ControlPlane, plane: ControlPlane, first: ProcessName, following: Iterable[ProcessName]
) -> JointTurns | None:
    """If ``first`` has only renewed its Lease since ``before``, compute equal turns that follow."""
    server = plane.server_of(first)
    cache = server.cache
    store = plane.store
    if cache is None or cache.revision != before.store.revision or server.name in plane.stalled:
        return None
    if plane.admission is not None or any(map(cache.objects.get, _ADMISSION_KINDS)):
        return None  # a webhook or a policy may treat each Lease differently
    written = [type(each.current.value) for each in store.events_after(cache.revision)]
    if written != [Lease] or plane.machines is not before.machines:
        return None
    kubelets = {}
    writes = []
    for name in following:
        if not _is_peer(plane, first, name, KUBELET_PREFIX, (HEARTBEAT_QUEUE_KEY,)):
            break
        if (request := _sole_request_of_heartbeat(plane, name)) is None:
            break
        key = key_of(request.obj)
        if (old := plane.object(Lease, key)) is None:
            break
        new = with_server_managed_fields(old, request.obj)
        if new.metadata != old.metadata or new == old:
            break
        # A turn begins with the API server's receipt of the previous write.
        (event,) = store.events_after(cache.revision)
        cache = apply_etcd_event(cache, event, plane.config.watch_window)
        store = store.put(stored_key := store_key(Lease.kind, key), new)
        new = store.keys[stored_key].value
        version = store.revision
        uid = old.metadata.uid
        now = plane.clock
        writes.append(
            ApiEvent("updated", Lease.kind, key, uid, version, name, new, old, request, now)
        )
        kubelet = evolve(plane.processes[name], queue=())
        due = plane.now(kubelet) + HEARTBEAT_SECONDS
        kubelets[name] = with_timer(kubelet, HEARTBEAT_QUEUE_KEY, due)
    if not kubelets:
        return None
    plane = evolve(plane, store=store, processes=plane.processes.update(kubelets))
    plane = plane.with_api_server(evolve(server, cache=cache))
    return tuple(kubelets), Transition(plane, tuple(writes))


def _sole_request_of_heartbeat(plane: ControlPlane, name: ProcessName) -> Update | None:
    """Return the renewal of a Lease, if that is all that this kubelet's turn would do."""
    controller = _kubelet(name.removeprefix(KUBELET_PREFIX))
    if plane.has_news(controller):
        return None
    if not all(plane.informers[stream][name].position for stream in controller.watches):
        return None
    machine = plane.machines[controller.node]
    view = plane.view(controller)
    memory = plane.processes[name].memory
    done = run_reconcile(controller, view, HEARTBEAT_QUEUE_KEY, memory, machine)
    if done is None or done.result != _NEXT_HEARTBEAT or len(done.updates) != 1:
        return None
    return done.updates[0] if type(done.updates[0].obj) is Lease else None


def repeat_proxy_turn(
    before: ControlPlane,
    after: ControlPlane,
    first: ProcessName,
    keys: Sequence[str],
    following: Iterable[ProcessName],
) -> JointTurns | None:
    """Compute the next turns of proxies that equal ``first`` as it was before it synced ``keys``.

    With node ports or calls between Services, a request's fate depends on the rules of several
    nodes, so each state in between matters.
    """
    if not keys or after.config.simulates_cascades:
        return None
    if not all(_is_peer(plane, first, first, KUBE_PROXY_PREFIX, ()) for plane in (before, after)):
        return None
    controller = kube_proxy(first.removeprefix(KUBE_PROXY_PREFIX))
    view = after.view(controller)
    services = (each.get(Service, key) for each in (before.view(controller), view) for key in keys)
    if any(map(has_node_ports, filter(None, services))):
        return None
    watchers = [before.informers[stream] for stream in controller.watches]
    names = []
    machines = {}
    for name in following:
        if not _is_peer(after, first, name, KUBE_PROXY_PREFIX, ()):
            break
        if any(informers[name] != informers[first] for informers in watchers):
            break
        node = name.removeprefix(KUBE_PROXY_PREFIX)
        machine = after.machines[node]
        for key in keys:
            done = run_reconcile(controller, view, key, None, machine)
            if done is None or done.updates or done.result != Reconciled():
                return None
            machine = done.machine
        names.append(name)
        machines[node] = machine
    if not names:
        return None
    informers = after.informers
    for stream in controller.watches:
        informer = informers[stream][first]
        if informer is not before.informers[stream][first]:
            shared = informers[stream].update(dict.fromkeys(names, informer))
            informers = informers.set(stream, shared)
    plane = evolve(after, informers=informers, machines=after.machines.update(machines))
    return names, Transition(plane)


def _is_peer(
    plane: ControlPlane,
    first: ProcessName,
    name: ProcessName,
    prefix: str,
    queue: tuple[Hashable, ...],
) -> bool:
    """Return whether a process reaches the API server of ``first``, and has just this work."""
    process = plane.processes[name]
    if not name.startswith(prefix) or not process.up or process.queue != queue:
        return False
    if process.running or process.retries or HEARTBEAT_QUEUE_KEY in process.muted:
        return False
    has_same_server = plane.connections[name] == plane.connections[first]
    return has_same_server and why_process_is_cut_off(plane, name) is None


class _Reconcile(NamedTuple):
    """The ``machine`` after a reconcile, the ``updates`` that it has sent, and its ``result``."""

    machine: Machine
    updates: list[Update]
    result: Reconciled | None


def run_reconcile(
    controller: Controller, view: Any, key: str, memory: Any, machine: Machine
) -> _Reconcile | None:
    """Run a reconcile whose updates succeed. Return None if it needs more than the machine."""
    program = controller.reconcile(view, key)
    updates: list[Update] = []
    reply: Any = None
    while True:
        try:
            effect = program.send(reply)
        except StopIteration as end:
            return _Reconcile(machine, updates, end.value)
        if type(effect) is InspectMachine:
            reply = machine
        elif type(effect) is Recall:
            reply = memory
        elif type(effect) is SetForwardingRules:
            machine = execute_command(machine, effect)[0]
            reply = None
        elif type(effect) is Update:
            updates.append(effect)
            reply = _ACCEPTED
        else:
            return None
