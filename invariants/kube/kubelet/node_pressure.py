"""Nodes that run short of memory or disk: who has to go, who is taken on, and what they say.

Sources: Kubernetes documentation (Node-pressure Eviction), and ``kubernetes_invariants`` names in
brackets. Rules of this file: what is used is counted anew from what runs on the machine; no kubelet
is asked.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.kubelet.admission import without_room_at_a_start
from wavetank.invariants.kube.kubelet.container_restarts import has_struck, is_static
from wavetank.invariants.kube.kubelet.probes import Look, is_just_now, last_look
from wavetank.invariants.kube.pods import asks_for, has_ended
from wavetank.invariants.kube.views import machines
from wavetank.invariants.selection import stands
from wavetank.model.api.coordination import Lease
from wavetank.model.api.kinds import store_key
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import Taint
from wavetank.model.apiserver.requests import Update, UpdateStatus
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan, ReconcileRan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.machine import Machine, Sandbox
from wavetank.model.machines.observed import PodRejected, PodStarted
from wavetank.model.sorts import NodeName, ProcessName
from wavetank.model.world import Action

KUBELET, HEARTBEAT = "kubelet-", "heartbeat"

CONDITIONS = {"MemoryPressure": "memory", "DiskPressure": "ephemeral-storage"}

MEMORY_LEFT = 100 * 1024 * 1024
"""Bytes of free memory below which a node is short (``memory.available<100Mi``)."""

STAYS_SHORT = 300
"""Seconds for which a node says so after it was (``--eviction-pressure-transition-period``)."""

CRITICAL = 2_000_000_000
"""The priority from which on a pod is never sent away."""


def used(sandbox: Sandbox, resource: str, now: int) -> int:
    """Bytes that the pod uses; what has ended holds its disk, and no memory."""
    total = 0
    for run in sandbox.containers:
        does = run.behaviour
        if does is None or run.started_at is None:
            continue
        if resource == "memory":
            if run.state == "running":
                total += does.memory + does.leaks * max(0, now - run.started_at)
            continue
        until = now if run.state == "running" or not run.finished_at else run.finished_at
        total += does.disk + does.writes * max(0, until - run.started_at)
    return total


def is_short(machine: Machine, resource: str, now: int) -> bool:
    """Whether less is free than has to be: 100Mi of memory, 15 % of the disk."""
    status = machine.node.status
    has = status.capacity.get(resource) or status.allocatable.get(resource, 0)
    taken = sum(used(each, resource, now) for each in machine.pods.values())
    left = MEMORY_LEFT if resource == "memory" else has * 15 // 100
    return bool(has and taken) and has - taken < left


def _cached(plane: ControlPlane, node: NodeName, kind: str, key: str) -> object:
    found = plane.informers[f"{kind}@{node}"][ProcessName(KUBELET + node)].objects.get(key)
    return None if found is None else found.obj


Shortages = FrozenMap[str, int]
"""When a node was short at a heartbeat last, by its name and the condition; by its name alone when
its last heartbeat began, on its own clock; with ``version``, that of its object as it knew it."""


def _from_the_warm_up(plane: ControlPlane) -> Shortages:
    """Of what was before the run began, the kubelets' word is taken."""
    return FrozenMap(
        {
            f"{node} {name}": last.since
            for node in (plane.machines if plane.config.behaviours else ())
            for name, last in plane.processes[ProcessName(KUBELET + node)].memory.back_offs.items()
            if name in CONDITIONS
        }
    )


@ghost("kube", start=_from_the_warm_up, sees=(ReconcileBegan, Answered))
def last_shortages(
    known: Shortages, before: ControlPlane, seen: ReconcileBegan | Answered, after: ControlPlane
) -> Shortages:
    """When each node was short of something last, as its kubelet looked.

    It looks when its lease is renewed, for that is when what has gone is cleared away.
    """
    if not after.config.behaviours or seen.process[:8] != KUBELET:
        return known
    node = seen.process[8:]
    if isinstance(seen, ReconcileBegan):
        shown = seen.view.cache(Node).objects.get(node)
        begun = {node: seen.view.now, f"{node} version": shown.resource_version if shown else 0}
        return known.update(begun) if seen.key == HEARTBEAT else known
    if isinstance(seen.request, Update) and isinstance(seen.request.obj, Lease):
        for name, resource in CONDITIONS.items():
            if is_short(before.machines[node], resource, known[node]):
                known = known.set(f"{node} {name}", known[node])
    return known


@transition(
    "kube",
    source="Kubernetes documentation: Node-pressure Eviction",
    sees=(Answered, Asked, ReconcileRan),
    ghosts=(last_shortages,),
)
def a_node_says_what_it_is_short_of(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[Answered | Asked | ReconcileRan, ...],
    known: Shortages,
) -> Iterator[str]:
    """A node's pressure conditions are true while it is short, and for five minutes more."""
    if not after.config.behaviours or has_struck(after, "crash process", "crash node"):
        return
    was_refused = any(isinstance(each, Answered) and not each.response.ok for each in observed)
    for seen in observed:
        if seen.process[:8] != KUBELET or isinstance(seen, Answered):
            continue
        name = seen.process[8:]
        if isinstance(seen, Asked):
            node = seen.request.obj if isinstance(seen.request, UpdateStatus) else None
        else:
            stored = after.store.keys.get(store_key(Node.kind, name))
            if was_refused or not stored or stored.mod_revision != known.get(f"{name} version"):
                continue  # it could not tell, or did not know what is told
            node = stored.value if seen.key == HEARTBEAT else None
        if not isinstance(node, Node):
            continue
        true = {each.type for each in node.status.conditions if each.status == "True"}
        for each in CONDITIONS:
            last = known.get(f"{name} {each}")
            is_so = last is not None and known[name] < last + STAYS_SHORT
            if (each in true) != is_so:
                yield f"{seen.sentence()}: {each} is {each in true}, and should be {is_so}"


@transition(
    "kube",
    source="Kubernetes documentation: Node-pressure Eviction",
    when=machines,
    ghosts=(last_look,),
)
def who_uses_most_beyond_its_request_goes_first(
    before: ControlPlane, action: Action, after: ControlPlane, look: Look
) -> Iterator[str]:
    """Only a node that is short evicts, and of its pods the right one."""
    if not after.config.behaviours:
        return
    for node, machine in after.machines.items():
        was = before.machines.get(node)
        if was is None or machine.pods is was.pods:
            continue
        if not is_just_now(look, after, KUBELET + node, HEARTBEAT):
            continue
        now = after.now(after.processes[ProcessName(KUBELET + node)])
        for uid, sandbox in machine.pods.items():
            if not sandbox.evicted or uid not in was.pods or was.pods[uid].evicted:
                continue
            short = [each for each in CONDITIONS.values() if is_short(was, each, now)]
            if not short:
                yield f"{sandbox.key} is evicted from {node}, which is short of nothing"
                continue
            ranks = dict(_ranks(after, node, was, short[0], now))
            first = min(ranks, key=lambda each: (ranks[each], each), default=None)
            if first != uid:
                yield f"{sandbox.key} is evicted from {node}, and another pod uses more"


def _ranks(
    plane: ControlPlane, node: NodeName, machine: Machine, resource: str, now: int
) -> Iterator[tuple[str, tuple[bool, int, int]]]:
    """The pods that may have to go, by uid; the one of the lowest rank goes first."""
    for uid, sandbox in machine.pods.items():
        pod = _cached(plane, node, Pod.kind, sandbox.key)
        takes = used(sandbox, resource, now)
        if not isinstance(pod, Pod) or pod.metadata.uid != uid or has_ended(pod) or not takes:
            continue
        if sandbox.state != "running" or sandbox.evicted or pod.spec.priority >= CRITICAL:
            continue
        beyond = takes - asks_for(pod).get(resource, 0)
        yield uid, (beyond <= 0, pod.spec.priority, -beyond)


@transition(
    "kube",
    source="Kubernetes documentation: Node-pressure Eviction",
    sees=(Answered,),
    ghosts=(last_look,),
    by=(KUBELET,),
)
def a_node_that_is_short_evicts(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[Answered, ...],
    look: Look,
) -> Iterator[str]:
    """With each heartbeat somebody is on the way out where the node is short, if anybody may.

    Asked when the lease is renewed: what starts while the node's status is written comes too late.
    """
    if not after.config.behaviours:
        return
    for seen in observed:
        if not isinstance(getattr(seen.request, "obj", None), Lease) or seen.response.code == 404:
            continue
        if not is_just_now(look, after, seen.process, HEARTBEAT):
            continue
        node = NodeName(seen.process[8:])
        machine, now = after.machines[node], after.now(after.processes[seen.process])
        if machine.attaches or any(each.evicted for each in machine.pods.values()):
            continue
        short = [each for each in CONDITIONS.values() if is_short(machine, each, now)]
        for resource in short[:1]:  # one at a time, memory first
            if dict(_ranks(after, node, machine, resource, now)):
                yield f"{node} is short of {resource}, and evicts nobody"


@transition(
    "kube",
    source="pkg/kubelet/lifecycle: admission; Node-pressure Eviction [NODE-2, NODE-3]",
    sees=(PodStarted, PodRejected),
    ghosts=(without_room_at_a_start,),
)
def a_node_takes_what_it_has_room_for(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[PodStarted | PodRejected, ...],
    without_room: frozenset[str],
) -> Iterator[str]:
    """A pod is turned away if its node is short, or has no room; and only then."""
    for seen in observed:
        node, machine = seen.node, before.machines[seen.node]
        pod = _cached(after, node, Pod.kind, seen.pod)
        if not isinstance(pod, Pod) or is_static(machine, seen.pod):
            continue
        known = _cached(after, node, Node.kind, node)
        true = (
            {each.type for each in known.status.conditions if each.status == "True"}
            if isinstance(known, Node)
            else set()
        )
        taint = Taint("node.kubernetes.io/memory-pressure", effect="NoSchedule")
        asks = bool(true - {"Ready"}) and (
            any(map(asks_for(pod).get, ("cpu", "memory")))
            or any(stands(each, taint) for each in pod.spec.tolerations)
        )
        short = pod.spec.priority < CRITICAL and (
            "DiskPressure" in true or ("MemoryPressure" in true and not asks)
        )
        if isinstance(seen, PodStarted):
            if short:
                yield f"{seen.sentence()}, which is short of something"
        elif seen.reason == "Evicted":
            if not short:
                yield f"{seen.sentence()}, which is short of nothing that matters to it"
        elif seen.reason != "NodeAffinity" and not (
            seen.uid in without_room or _is_full(after, node, pod)
        ):
            yield f"{seen.sentence()}, and there is room"


def _is_full(plane: ControlPlane, node: NodeName, pod: Pod) -> bool:
    """Whether the pod finds too little of something beside those that run, or came no later."""
    machine, born = plane.machines[node], pod.metadata.creation_timestamp
    cache = plane.informers[f"Pod@{node}"][ProcessName(KUBELET + node)].objects
    ahead = [
        asks_for(other)
        for other in (cached.obj for _, cached in cache.items())
        if other.metadata.uid not in (pod.metadata.uid, *machine.pods)
        and other.metadata.creation_timestamp <= born
        and not has_ended(other)
    ]
    there = [each for each in machine.pods.values() if each.state != "stopped"]
    for resource, amount in asks_for(pod).items():
        taken = sum(1 if resource == "pods" else each.requests.get(resource, 0) for each in there)
        taken += sum(each.get(resource, 0) for each in ahead)
        if amount and taken + amount > machine.node.status.allocatable.get(resource, 0):
            return True
    return False
