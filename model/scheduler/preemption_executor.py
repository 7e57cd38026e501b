"""Preemption execution: deletes lower-priority pods for a pod that fits nowhere.

Models ``Evaluator.Preempt`` and ``prepareCandidateAsync`` (pkg/scheduler/framework/preemption) and
``handleSchedulingFailure`` (schedule_one.go). Victims are selected in ``preemption.py`` and deleted
one at a time, concurrently with the scheduling cycles. Those that already terminate get no request.
The preemptor is not retried until the last deletion is answered or in the cache, and then waits
until the victims are gone.

The nomination is recorded in memory at decision time, and written to the pod's status for a
restarted scheduler. As upstream, the deletes have no UID precondition.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from typing import Any

from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod, PodStatus
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.apiserver.requests import Delete, Response
from wavetank.model.client.effects import (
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
from wavetank.model.identity_cache import Same
from wavetank.model.program import Program, program
from wavetank.model.scheduler.memory import Memory, nominate, reserve
from wavetank.model.scheduler.preemption import PREEMPTED, Preemption, best
from wavetank.model.scheduler.profile import Profile
from wavetank.model.scheduler.snapshot import Snapshot
from wavetank.model.scheduler.unschedulable import saying, with_status


def nominated_pods(view: View, memory: Memory) -> tuple[Pod, ...]:
    """Return the nominated pods, each with ``nominatedNodeName`` set in its status."""
    pods = view.cache(Pod)
    found = ((pods[key].obj, each.node_name) for key, each in memory.nominated.items())
    return tuple(evolve(pod, status=_nominated(pod.status, node)) for pod, node in found)


def _nominated(status: PodStatus, node_name: str) -> PodStatus:
    return evolve(status, nominated_node_name=node_name)


def make_room(
    view: View, pod: Pod, snapshot: Snapshot, nominated: Sequence[Pod], profile: Profile
) -> Program[Ask, Any, str]:
    """Start preempting lower-priority pods if that helps. Return a description of the result."""
    key = key_of(pod)
    memory: Memory = yield Recall()
    if pod.spec.priority <= least_priority(Same(snapshot)) and key not in memory.nominated:
        return ""
    watches_budgets = PodDisruptionBudget.kind in view.kinds
    budgets = view.list(PodDisruptionBudget) if watches_budgets else ()
    preemption = Preemption(pod, snapshot, tuple(nominated), budgets, profile)
    if not preemption.is_eligible():
        return "Waiting for preemption victims to terminate."
    candidates = preemption.candidates()
    if not candidates:
        yield Remember(nominate(memory, key, pod, ""))
        return ""
    node = best(candidates)[0]
    victims = {each.node_name: tuple(map(key_of, each.victims)) for each in candidates}[node]
    yield Tell(MakesRoom(key, node, victims, view, memory))
    memory = reserve(memory, key, pod, node)
    victims = tuple(each for each in victims if not is_deleting(view.cache(Pod)[each].obj))
    if not victims:
        yield Remember(memory)
        return f"Waiting for terminating pods on node {node}."
    yield Remember(evolve(memory, preempting=memory.preempting.set(key, pod.metadata.uid)))
    yield Spawn(preempt, (view, key, node, victims))
    return f"Preempting pods on node {node}."


@lru_cache(maxsize=16)
def least_priority(snapshot: Same[Snapshot]) -> float:
    """Return the lowest priority of any pod on any node."""
    pods = (pod.spec.priority for info in snapshot.it.nodes for pod in info.pods)
    return min(pods, default=float("inf"))


@program
def preempt(view: View, key: str, node: str, victims: tuple[str, ...]) -> Reconciling:
    """Clear the nominations of lower-priority pods for the node, then delete the victims."""
    priority = view.cache(Pod)[key].obj.spec.priority
    for other in nominated_pods(view, (yield Recall())):
        if other.status.nominated_node_name == node and other.spec.priority < priority:
            yield from with_status(key_of(other), lambda pod: _nominated(pod.status, ""))
    failures = []
    for victim in victims[:-1]:
        failures += yield from _delete(victim)
    memory: Memory = yield Recall()
    last = view.cache(Pod)[key].obj.metadata.uid, victims[-1]
    memory = evolve(memory, last_victims=memory.last_victims.set(*last))
    yield Remember(evolve(memory, preempting=memory.preempting.discard(key)))
    if not failures:
        failures += yield from _delete(victims[-1])
    memory = yield Recall()
    yield Remember(evolve(memory, last_victims=memory.last_victims.discard(last[0])))
    return (
        try_again(", ".join(failures))
        if failures
        else Reconciled(note="deleted the preemption victims")
    )


def _delete(victim: str) -> Program[Ask, Any, list[str]]:
    """Delete one victim and return its errors. One that is already gone is no error."""
    response: Response = yield from with_status(victim, lambda pod: saying(pod.status, PREEMPTED))
    if response.ok:
        response = yield Delete(Pod.kind, victim)
    return [] if response.ok or response.code == 404 else [f"{victim}: {response.reason}"]
