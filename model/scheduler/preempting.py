"""A pod that fits nowhere makes room for itself: less important pods are deleted.

Models ``Evaluator.Preempt`` and ``prepareCandidateAsync`` (pkg/scheduler/framework/preemption) and
``handleSchedulingFailure`` (schedule_one.go). Rules of this file: who has to go is told by
``preemption.py``. The victims are deleted beside the scheduling cycles, one after the other, and
meanwhile the pod is not scheduled; then it waits until they are gone. Its room is kept in memory
from the moment of the decision, and told in its status for a scheduler that starts anew: no cycle
waits for that (``SchedulerAsyncAPICalls``). As with the real one, deletions name no uid.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import Any

from wavetank.model.api.meta import condition, is_deleting, key_of
from wavetank.model.api.pod import Pod, PodStatus
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.apiserver.requests import Delete, Get, Response, UpdateStatus
from wavetank.model.client.asks import (
    Ask,
    Enqueue,
    Recall,
    Reconciled,
    Reconciling,
    Remember,
    Spawn,
    Tell,
    try_again,
)
from wavetank.model.client.observed import MakesRoom
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import Program, program
from wavetank.model.same import Same
from wavetank.model.scheduler.memory import Memory, Preempting, nominate, reserve
from wavetank.model.scheduler.preemption import PREEMPTED, Preemption, best
from wavetank.model.scheduler.profile import Profile
from wavetank.model.scheduler.queue import woken_by_room
from wavetank.model.scheduler.snapshot import Snapshot
from wavetank.model.sorts import Uid

TRIES = 8
"""How often a change of a pod's status is tried when others are faster."""


def nominated_beside(view: View, memory: Memory, pod: Pod) -> tuple[Pod, ...]:
    """The other pods for which room is being made, each with its node in its status."""
    found = []
    for key, each in memory.nominated.items():
        other = view.get(Pod, key)
        if other is None or other.metadata.uid in (pod.metadata.uid, ""):
            continue
        if other.metadata.uid == each.uid and not other.spec.node_name:
            found.append(evolve(other, status=_nominated(other.status, each.node_name)))
    return tuple(found)


def _nominated(status: PodStatus, node_name: str) -> PodStatus:
    return evolve(status, nominated_node_name=node_name)


def make_room(
    view: View, pod: Pod, snapshot: Snapshot, nominated: Sequence[Pod], profile: Profile
) -> Program[Ask, Any, str]:
    """Have less important pods deleted where that helps. Gives what came of it, in words."""
    key, said = key_of(pod), pod.status.nominated_node_name
    if pod.spec.priority <= least_priority(Same(snapshot)) and not said:
        return ""
    known = PodDisruptionBudget.kind in view.kinds
    budgets = view.list(PodDisruptionBudget) if known else ()
    asked = Preemption(pod, snapshot, tuple(nominated), budgets, profile)
    if not asked.is_eligible():
        return "it waits for its room"
    found = asked.candidates()
    memory: Memory = yield Recall()
    if key in memory.nominated and memory.nominated[key].node_name not in best(found)[:1]:
        yield Enqueue(woken_by_room(memory, view, pod))
    if not found:
        yield Remember(nominate(memory, key, pod, ""))
        if said:
            yield Spawn(tell, (view, key, pod.metadata.uid, ""))
        return ""
    node = best(found)[0]
    victims = next(each.victims for each in found if each.node_name == node)
    yield Tell(MakesRoom(key, node, tuple(map(key_of, victims)), view, memory))
    memory = reserve(memory, key, pod, node)
    leaving = tuple(key_of(each) for each in victims if not is_deleting(each))
    if leaving:
        under_way = memory.preempting.set(key, Preempting(pod.metadata.uid))
        memory = evolve(memory, preempting=under_way)
        yield Spawn(preempt, (view, key, node, leaving))
    yield Remember(memory)
    if said != node:
        yield Spawn(tell, (view, key, pod.metadata.uid, node))
    return f"room is made for it on {node}"


@lru_cache(maxsize=16)
def least_priority(snapshot: Same[Snapshot]) -> float:
    """That of the least important pod that runs anywhere."""
    pods = (pod.spec.priority for info in snapshot.it.nodes for pod in info.pods)
    return min(pods, default=float("inf"))


def is_preempting(view: View, memory: Memory, pod: Pod) -> bool:
    """Whether the pod's victims are still being deleted, so that it is not scheduled yet.

    When only the last of them is left it is looked whether that one is on its way already.
    """
    under_way = memory.preempting.get(key_of(pod))
    if under_way is None or under_way.uid != pod.metadata.uid:
        return False
    last = view.get(Pod, under_way.last) if under_way.last else None
    return not under_way.last or (last is not None and not is_deleting(last))


@program
def tell(view: View, key: str, uid: Uid, node: str) -> Reconciling:
    """Write into the pod's status where room is made for it, unless it has a node by now."""

    def told(pod: Pod) -> PodStatus:
        waits = pod.metadata.uid == uid and not pod.spec.node_name
        return _nominated(pod.status, node) if waits else pod.status

    answer: Response = yield from with_status(key, told)
    return Reconciled(note=f"told of its room: {answer.reason or 'done'}")


@program
def preempt(view: View, key: str, node: str, victims: tuple[str, ...]) -> Reconciling:
    """Delete the victims. Less important pods that wait for room on the node look elsewhere."""
    pod = view.get(Pod, key)
    memory: Memory = yield Recall()
    for other, each in memory.nominated.items():
        waiting = view.get(Pod, other)
        if pod is None or waiting is None or each.node_name != node:
            continue
        if waiting.spec.priority < pod.spec.priority and waiting.status.nominated_node_name:
            yield from with_status(other, lambda pod: _nominated(pod.status, ""))
    failed = ""
    for victim in victims:
        if victim == victims[-1]:
            memory = yield Recall()
            yield Remember(_under_way(memory, key, victim))
        answer: Response = yield from with_status(victim, _preempted)
        if answer.ok:
            answer = yield Delete(Pod.kind, victim)
        if not answer.ok and answer.code != 404:
            failed = f"{victim}: {answer.reason}"
            break
    memory = yield Recall()
    yield Remember(evolve(memory, preempting=memory.preempting.discard(key)))
    return try_again(failed) if failed else Reconciled(note="its victims are deleted")


def _under_way(memory: Memory, key: str, last: str) -> Memory:
    known = memory.preempting.get(key)
    if known is None:
        return memory
    return evolve(memory, preempting=memory.preempting.set(key, evolve(known, last=last)))


def _preempted(pod: Pod) -> PodStatus:
    status = pod.status
    told = condition(status.conditions, PREEMPTED.type)
    if told is not None and told.reason == PREEMPTED.reason:
        return status
    others = tuple(each for each in status.conditions if each.type != PREEMPTED.type)
    return evolve(status, conditions=(*others, PREEMPTED))


def with_status(key: str, change: Callable[[Pod], PodStatus]) -> Program[Ask, Any, Response]:
    """A patch of a pod's status: what others write at the same time stays."""
    found: Response = yield Get(Pod.kind, key)
    for _ in range(TRIES):
        if not found.ok or change(found.obj) == found.obj.status:
            break
        wanted = evolve(found.obj, status=change(found.obj))
        answer: Response = yield UpdateStatus(wanted, found.resource_version)
        if answer.code != 409:
            return answer
        found = yield Get(Pod.kind, key)
    return found
