"""A pod that fits nowhere makes room for itself: less important pods are deleted.

Models ``Evaluator.Preempt`` and ``prepareCandidateAsync`` (pkg/scheduler/framework/preemption) and
``handleSchedulingFailure`` (schedule_one.go). Rules of this file: who has to go is told by
``preemption.py``. The victims are deleted beside the scheduling cycles, one after the other, and
until the turn of the last the pod is not scheduled; then it waits until they are gone. Its room is
kept in memory from the moment of the decision, and told in its status for a scheduler that starts
anew. As with the real one, deletions name no uid.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from typing import Any

from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod, PodStatus
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.apiserver.requests import Delete, Response
from wavetank.model.client.asks import (
    Ask,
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
from wavetank.model.scheduler.memory import Memory, nominate, reserve
from wavetank.model.scheduler.preemption import PREEMPTED, Preemption, best
from wavetank.model.scheduler.profile import Profile
from wavetank.model.scheduler.snapshot import Snapshot
from wavetank.model.scheduler.unschedulable import saying, with_status


def nominated_pods(view: View, memory: Memory) -> tuple[Pod, ...]:
    """Those for which room is being made, each with its node in its status."""
    pods = view.cache(Pod)
    found = ((pods[key].obj, each.node_name) for key, each in memory.nominated.items())
    return tuple(evolve(pod, status=_nominated(pod.status, node)) for pod, node in found)


def _nominated(status: PodStatus, node_name: str) -> PodStatus:
    return evolve(status, nominated_node_name=node_name)


def make_room(
    view: View, pod: Pod, snapshot: Snapshot, nominated: Sequence[Pod], profile: Profile
) -> Program[Ask, Any, str]:
    """Have less important pods deleted where that helps. Gives what came of it, in words."""
    key = key_of(pod)
    memory: Memory = yield Recall()
    if pod.spec.priority <= least_priority(Same(snapshot)) and key not in memory.nominated:
        return ""
    known = PodDisruptionBudget.kind in view.kinds
    budgets = view.list(PodDisruptionBudget) if known else ()
    asked = Preemption(pod, snapshot, tuple(nominated), budgets, profile)
    if not asked.is_eligible():
        return "it waits for its room"
    found = asked.candidates()
    if not found:
        yield Remember(nominate(memory, key, pod, ""))
        return ""
    node = best(found)[0]
    victims = {each.node_name: tuple(map(key_of, each.victims)) for each in found}[node]
    yield Tell(MakesRoom(key, node, victims, view, memory))
    memory = reserve(memory, key, pod, node)
    yield Remember(evolve(memory, preempting=memory.preempting.set(key, pod.metadata.uid)))
    yield Spawn(preempt, (view, key, node, victims))
    return f"room is made for it on {node}"


@lru_cache(maxsize=16)
def least_priority(snapshot: Same[Snapshot]) -> float:
    """That of the least important pod that runs anywhere."""
    pods = (pod.spec.priority for info in snapshot.it.nodes for pod in info.pods)
    return min(pods, default=float("inf"))


@program
def preempt(view: View, key: str, node: str, victims: tuple[str, ...]) -> Reconciling:
    """Delete the victims. Less important pods that wait for room on the node look elsewhere."""
    priority = view.cache(Pod)[key].obj.spec.priority
    for other in nominated_pods(view, (yield Recall())):
        if other.status.nominated_node_name == node and other.spec.priority < priority:
            yield from with_status(key_of(other), lambda pod: _nominated(pod.status, ""))
    failures = []
    for victim in victims[:-1]:
        failures += yield from _delete(victim)
    memory: Memory = yield Recall()
    yield Remember(evolve(memory, preempting=memory.preempting.discard(key)))
    for victim in victims[-1:]:
        failures += yield from _delete(victim)
    return (
        try_again(", ".join(failures)) if failures else Reconciled(note="its victims are deleted")
    )


def _delete(victim: str) -> Program[Ask, Any, list[str]]:
    """Gives what went wrong. One that is gone already counts: no event will tell of its room."""
    answer: Response = yield from with_status(victim, lambda pod: saying(pod.status, PREEMPTED))
    if answer.ok:
        answer = yield Delete(Pod.kind, victim)
    return [] if answer.ok else [f"{victim}: {answer.reason}"]
