"""What must hold of a scheduler's queue and cache: nobody is lost, passed over or turned away.

Sources: ``kubernetes_invariants`` names in brackets. Rules of this file: a scheduler is looked at
when it takes a pod and when it is done with it, and held to its own cache.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import why_not_on
from wavetank.invariants.kube.scheduling import (
    SCHEDULER,
    chosen,
    is_scheduler,
    names_of,
    placed_as_known,
    wants_a_node,
)
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Get
from wavetank.model.client.observed import Asked, MakesRoom, Notified, ReconcileBegan, Reserves
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.world import Action


def _its_pod(seen: ReconcileBegan, key: Any) -> Pod | None:
    """The pod of this key, if it is for this scheduler to find it a node."""
    pod, memory = seen.view.get(Pod, key), seen.memory
    if (
        pod is None
        or not wants_a_node(pod)
        or pod.spec.scheduler_name not in names_of([memory.config])
    ):
        return None
    return None if any(own.pre_enqueue and own.pre_enqueue(pod) for own in memory.plugins) else pod


def _taken(observed: tuple[ReconcileBegan, ...]) -> Iterator[tuple[ReconcileBegan, Pod]]:
    for seen in observed:
        pod = _its_pod(seen, seen.key) if is_scheduler(seen.process) else None
        if pod is not None:
            yield seen, pod


@transition(
    "kube",
    source="scheduling_queue.go: PrioritySort; backoffQ [SCHED-6]",
    sees=(ReconcileBegan,),
    by=(SCHEDULER,),
)
def the_most_important_pod_is_next(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ReconcileBegan, ...]
) -> Iterator[str]:
    """No pod is taken from the queue while a more important one is active."""
    for seen, pod in _taken(observed):
        for key in before.processes[seen.process].queue:
            other, failed = seen.view.get(Pod, str(key)), seen.memory.failed.get(key)
            if other is None or (failed is not None and failed.until > seen.view.now):
                continue
            if other.spec.priority > pod.spec.priority and _its_pod(seen, key):
                yield f"{seen.sentence()}, while {key} is active and more important"


@transition(
    "kube",
    source="scheduling_queue.go; schedule_one.go: FitError [SCHED-4, SCHED-5, SCHED-LIVE]",
    sees=(ReconcileBegan,),
    by=(SCHEDULER,),
)
def a_pod_gets_a_node_or_rightly_waits(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ReconcileBegan, ...]
) -> Iterator[str]:
    """After its cycle a pod is assumed, or is in a queue from which it comes back; and it is
    unschedulable only if it fits on no node, beside what the cache shows and what is assumed."""
    for seen, pod in _taken(observed):
        process, key = after.processes[seen.process], str(seen.key)
        memory = process.memory
        if key in memory.assumed or process.works_on(key):
            continue
        if key not in process.queue and all(key != each for _, each in process.later):
            yield f"{seen.process} is done with {key}, which has no node and is in no queue"
        failed = memory.failed.get(key)
        if failed is seen.memory.failed.get(key) or failed is None or _has_further_rules(seen, pod):
            continue
        nodes = {each.metadata.name: each for each in seen.view.list(Node)}
        placed = tuple(placed_as_known(seen.view, memory.assumed, key))
        for name, node in nodes.items():
            if why_not_on(pod, node, nodes, placed) is None:
                yield f"{seen.process} finds no node for {key}, though it fits on {name}"


@transition(
    "kube",
    source="schedule_one.go: skipPodSchedule [SCHED-4]",
    sees=(ReconcileBegan,),
    by=(SCHEDULER,),
)
def an_assumed_pod_has_no_further_cycle(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ReconcileBegan, ...]
) -> Iterator[str]:
    """A pod that comes out of the queue while its binding is on the way is left as it is."""
    for seen, pod in _taken(observed):
        was, now, key = seen.memory, after.processes[seen.process].memory, seen.key
        assumed = was.assumed.get(key)
        if assumed is None or assumed.uid != pod.metadata.uid or assumed.waits_for:
            continue
        asks_more = len(after.processes[seen.process].running) > len(
            before.processes[seen.process].running
        )
        if asks_more or now.failed.get(key) != was.failed.get(key):
            yield f"{seen.process} schedules {key} again, assumed on {assumed.node_name}"


@transition(
    "kube",
    source="schedule_one.go: assume, handleSchedulingFailure [SCHED-1, SCHED-5, PRE-3]",
    sees=(ReconcileBegan, Asked, Reserves, MakesRoom),
    by=(SCHEDULER,),
)
def a_cycle_tells_what_it_has_decided(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Any, ...]
) -> Iterator[str]:
    """Room is taken only by a choice that is told, and so can be judged. A new nomination is on its
    way into the pod's status; no pod stays assumed that the cache shows on a node."""
    for seen, pod in _taken(tuple(each for each in observed if isinstance(each, ReconcileBegan))):
        was, now, key = seen.memory, after.processes[seen.process].memory, seen.key
        choices = (chosen(each) for each in observed if isinstance(each, Asked | Reserves))
        if key in now.assumed and key not in was.assumed and not any(choices):
            yield f"{seen.process} assumes {key}, and neither binds it nor says so"
        if key in now.nominated and now.nominated[key] != was.nominated.get(key):
            asked = (each.request for each in observed if isinstance(each, Asked))
            is_told = now.nominated[key].node_name == pod.status.nominated_node_name
            if not any(isinstance(each, MakesRoom) for each in observed):
                yield f"{seen.process} keeps room for {key}, and does not say at whose cost"
            elif not is_told and Get(Pod.kind, str(key)) not in asked:
                yield f"{seen.process} keeps room for {key}, and does not tell the pod"
        for other in now.assumed:
            if (shown := seen.view.get(Pod, other)) is None or shown.spec.node_name:
                yield f"{seen.process} still assumes {other}, which it sees bound or gone"


@transition(
    "kube",
    source="eventhandlers.go: only pods without a node are queued [SCHED-4, SCHED-6]",
    sees=(Notified,),
    by=(SCHEDULER,),
)
def only_pods_that_wait_are_queued(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Notified, ...]
) -> Iterator[str]:
    """An event brings into the queue its own pod if that has no node, and those that wait. Who has
    a node or is gone is unschedulable no longer, and leaves no backoff to a namesake."""
    for seen in (each for each in observed if is_scheduler(each.process)):
        was, now = before.processes[seen.process], after.processes[seen.process]
        pods = {e.key: e for each in observed for e in each.events if e.kind == Pod.kind}
        for key, event in pods.items():
            failed, pod = now.memory.failed.get(key), event.obj
            if failed and (
                event.type == "DELETED" or pod.spec.node_name or failed.uid != pod.metadata.uid
            ):
                yield f"{seen.sentence()}, and goes on holding a failure against {key}"
        for key in map(str, now.queue[len(was.queue) :]):
            waits = key in was.memory.assumed and was.memory.assumed[key].waits_for
            if not (
                waits
                or key in was.memory.failed
                or (key in pods and not pods[key].obj.spec.node_name)
            ):
                yield f"{seen.sentence()}, and queues {key}, which waits for no node"


def _has_further_rules(seen: ReconcileBegan, pod: Pod) -> bool:
    """Whether more may keep the pod off a node than ``pods.py`` knows."""
    memory = seen.memory
    return bool(memory.nominated or memory.plugins or memory.config or pod.spec.rest.get("volumes"))


@eventually("kube", source="internal/cache: ForgetPod [SCHED-5]", within=rounds_to_rest)
def no_room_is_held_for_nothing(plane: ControlPlane) -> Iterator[str]:
    """A pod that is assumed on a node is bound, or waits there for a plugin."""
    for name, process in plane.processes.items():
        for key, assumed in process.memory.assumed.items() if is_scheduler(name) else ():
            pod = plane.object(Pod.kind, key)
            is_it = pod is not None and pod.metadata.uid == assumed.uid
            if is_it and not pod.spec.node_name and not assumed.waits_for:
                yield f"{name} holds room for {key} on {assumed.node_name}, and does not bind it"
