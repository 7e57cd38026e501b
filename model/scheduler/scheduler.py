"""Scheduler main loop: filters, scores, assumes and binds one pod at a time.

Models ``pkg/scheduler/schedule_one.go``. Each decision uses the scheduler's own snapshot. The pod
is assumed on its node immediately and the binding is sent later; binding cycles run concurrently
with the scheduling cycle. Multiple schedulers are independent processes.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.devices import DEVICE_KINDS
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.client.controller import Controller
from wavetank.model.client.effects import Enqueue, Recall, Reconciled, Reconciling, Remember, Tell
from wavetank.model.client.observed import NodesEvaluated
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.identity_cache import Same
from wavetank.model.program import program
from wavetank.model.scheduler import queue
from wavetank.model.scheduler.binding import assume, forget, go_on
from wavetank.model.scheduler.cache import current, snapshot_of
from wavetank.model.scheduler.memory import Memory, follow
from wavetank.model.scheduler.node_selection import decide, nodes_to_find
from wavetank.model.scheduler.plugin import Plugin
from wavetank.model.scheduler.preemption_executor import make_room, nominated_pods
from wavetank.model.scheduler.profile import Profile
from wavetank.model.scheduler.rejection import explain
from wavetank.model.scheduler.unschedulable import UNSCHEDULABLE, report
from wavetank.model.semantic_types import ProcessName

NAMES = tuple(map(ProcessName, ("scheduler", "scheduler-2", "scheduler-3")))
"""Process names of the schedulers, in the order of their configurations."""

OF_SPREADING = ("Service", "ReplicaSet", "StatefulSet")
"""Kinds whose selectors group pods for the default topology spread constraints."""


@program
def schedule(view: View, key: str) -> Reconciling:
    """Process one pod from the queue, running a scheduling cycle if it is due for one."""
    memory, pod = current(view, (yield Recall()), view.now), view.get(Pod, key)
    profile = None if pod is None else queue.profile_for(memory, pod)
    if profile is None and key in queue.waiting_pods(memory):
        assert pod is not None
        yield Enqueue(
            queue.woken_by_room(forget(memory, key), view, pod, memory.assumed[key].node_name)
        )
        memory = forget(memory, key)
    yield Remember(memory)
    if pod is None or profile is None or queue.is_held_back(profile, pod):
        return None
    if key in memory.assumed:
        if memory.assumed[key].waits_for:
            return (yield from go_on(view, memory, profile, pod))
        return Reconciled(note="binding is in progress")
    if queue.is_preempting(memory, pod) or queue.awaits_last_victim(memory, view, pod):
        return Reconciled(queue.FLUSH_SECONDS, "waiting for the preemption victims to be deleted")
    backoff = queue.backoff_left(memory, key, view.now)
    if backoff and (memory.failed[key].is_error or profile.is_1_20):
        return Reconciled(backoff, "in backoff")
    return (yield from _cycle(view, memory, profile, pod))


def _cycle(view: View, memory: Memory, profile: Profile, pod: Pod) -> Reconciling:
    snapshot = snapshot_of(view, memory)
    nominated = nominated_pods(view, memory)
    nodes, first = snapshot.nodes, memory.next_node
    enough = nodes_to_find(len(nodes), profile.config.percentage_of_nodes_to_score)
    enough = enough if profile.at["score"] else 1
    among = nodes[first:] + nodes[:first]
    decision = decide(pod, snapshot, nominated, profile, among=among, enough=enough)
    yield Tell(NodesEvaluated(key_of(pod), decision.refusals, decision.scores, view, memory))
    if nodes:
        memory = evolve(memory, next_node=(first + decision.looked_at) % len(nodes))
    if decision.node:
        return (yield from assume(view, memory, profile, pod, decision.node))
    yield Remember(queue.with_failure(memory, pod, view.now, decision.plugins))
    outcome = ""
    if profile.preempts:
        outcome = yield from make_room(view, pod, snapshot, nominated, profile)
    for _, post_filter in profile.at["post_filter"]:
        if not outcome:
            outcome = yield from post_filter(view, pod, snapshot)
    yield from report(view, pod, UNSCHEDULABLE, explain(decision.refusals))
    return Reconciled(queue.FLUSH_SECONDS, f"{explain(decision.refusals)} {outcome or ''}".strip())


def scheduler(
    number: int = 0, plugins: tuple[Plugin, ...] = (), *, tells: bool = False
) -> Controller:
    """Build the scheduler that uses configuration ``number``, with these custom plugins.

    With ``tells``, it writes the ``PodScheduled=False`` condition to pods.
    """
    start = Memory(plugins=plugins, tells=tells)

    def configured(world: Any) -> Memory:
        if not world.schedulers[number:]:
            if number:
                raise ValueError(
                    f"{NAMES[number]} requires at least {number + 1} configurations in `schedulers`"
                )
            return start
        # fail early on an invalid configuration
        queue.profiles(world.schedulers[number], Same(plugins))
        config = world.schedulers[number]
        return evolve(start, config=config, tells=tells or config.reports_failures)

    return Controller(
        name=NAMES[number],
        watches=("Pod", "Node"),
        reconcile=schedule,
        keys=lambda *seen: queue.own_key(*seen),
        start=start,
        observe=lambda *seen: follow(*seen),
        may_watch=(
            *("PodDisruptionBudget", "PersistentVolumeClaim", "PersistentVolume", "StorageClass"),
            *("CSINode", "Namespace", *OF_SPREADING, *DEVICE_KINDS),
        ),
        configured=configured,
        wakes=lambda *seen: queue.woken(*seen),
        pop=lambda *seen: queue.pop(*seen),
    )


SCHEDULER = scheduler()
SCHEDULER_IN_FULL = scheduler(tells=True)
