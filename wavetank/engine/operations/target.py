"""Plays routine operations on one workload, and chooses the moments for a second operation.

A second operation begins only while the control plane is idle, and waits for a container or a
timer. That window lasts seconds or minutes in a real cluster; a race between controllers does not.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import Any

from attrs import define, field

from wavetank.core.runs.fair_schedule import QUIESCENCE_SECONDS, FairSchedule
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_cache import StepCache
from wavetank.engine.operations.subjects import Neighbourhood, Subject
from wavetank.engine.question_runs import is_settled
from wavetank.invariants.deadlines.timers import has_cluster_changed, seconds_until_timers
from wavetank.invariants.operations.diagnosis import RejectionsByWorkload
from wavetank.invariants.operations.rollouts_and_drains import workload_reaches_desired_ready_pods
from wavetank.manifests.inventory.workloads import Workload
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import matches
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.containers import OfPod
from wavetank.model.cluster.users import Drain, RollOut, Scale
from wavetank.model.controllers.replica_set import REPLICA_SET_CONTROLLER
from wavetank.model.controllers.resource_quota import RESOURCE_QUOTA_CONTROLLER
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action
from wavetank.model.semantic_types import NodeName
from wavetank.search.timelines.disturbances import rollout_action
from wavetank.search.timelines.target import TimelineTarget, Violated

PATIENCE_SECONDS = 600
"""How long a workload may lack pods: the default ``progressDeadlineSeconds`` of a Deployment."""

_RESYNCING_PROCESSES = (RESOURCE_QUOTA_CONTROLLER.name, REPLICA_SET_CONTROLLER.name)


def lacks_pods(plane: ControlPlane) -> bool:
    """Return whether a workload has fewer ready, up-to-date pods than it wants."""
    return any(workload_reaches_desired_ready_pods(plane, RejectionsByWorkload()))


def _pending_min_ready_seconds(plane: ControlPlane) -> int:
    """Return the longest ``minReadySeconds`` that a ready pod has not yet reached, or 0."""
    sets = (*plane.objects("ReplicaSet"), *plane.objects("StatefulSet"))
    waiting = [e for e in sets if e.status.available_replicas < e.status.ready_replicas]
    daemons = plane.objects("DaemonSet")
    waiting += (e for e in daemons if e.status.number_available < e.status.number_ready)
    return max((int(each.spec.min_ready_seconds) for each in waiting), default=0)


class _ScheduleUntilSettled(FairSchedule):
    """A fair schedule that ends when the operations are complete, or have stalled."""

    def play_out(self, waits_until: Callable[[], int] = int) -> Iterator[Action]:
        for action in self.run_for(PATIENCE_SECONDS):
            if isinstance(action, PassTime) and is_settled(self._current()):
                return
            yield action

    def _timer_delays(self) -> tuple[int, ...]:
        """Skip resyncs once they have had no effect, so that days pass in a few steps."""
        waits = super()._timer_delays()
        plane = self._plane
        if plane.clock < self._changed_at + QUIESCENCE_SECONDS or not is_settled(plane):
            return waits
        resyncing = (each for each in plane.processes.values() if each.name in _RESYNCING_PROCESSES)
        processes = {each.name: evolve(each, later=()) for each in resyncing}
        return seconds_until_timers(evolve(plane, processes=plane.processes.update(processes)))


@define
class OperationChooser:
    """Chooses the operations in the timelines of one subject.

    - ``is_after_jobs``: CronJobs have run before the first operation, so there is no second one.
    - ``idle_points``: each first operation with the lengths of its run at which it is idle.
    - ``_tried``: the pairs so far, each with what distinguishes the moment of its second operation.
    """

    subject: Subject
    neighbourhood: Neighbourhood
    is_after_jobs: bool = False
    idle_points: set[tuple[Action, int]] = field(factory=set)
    _tried: set[Hashable] = field(factory=set)

    def first(self, plane: ControlPlane) -> list[Action]:
        """Return the operations to play alone."""
        pods = _ready_pods(plane, [self.subject.workload])
        nodes = _busiest_node(pods)
        if self.subject.workload.kind == "StatefulSet":
            # A rollout begins at the highest ordinal, so it matters which pod is evicted.
            nodes += [NodeName(each.spec.node_name) for each in (*pods[:1], *pods[-1:])]
        drains = map(Drain, dict.fromkeys(nodes) if len(plane.nodes) > 1 else ())
        if self.is_after_jobs:
            return [*self._rollouts()[:1], *drains]
        return [*drains, *self.neighbourhood.peaks.values(), *self._rollouts()]

    def second(self, plane: ControlPlane, first: Action) -> list[Action]:
        """Return the operations to begin now, unless they were tried at an equivalent moment."""
        pods = _ready_pods(plane, self.subject.peers)
        # Two drains are a routine operation, and so are not played as a pair.
        may_drain = len(plane.nodes) > 1 and not isinstance(first, Drain)
        drains = [Drain(node) for node in _busiest_node(pods) if may_drain]
        has_ended = is_settled(plane)
        options = self._after(first, drains) if has_ended else self._during(first, drains)
        chosen = []
        for second in options:
            pair = first, _effect_of(second, pods), len(pods), has_ended
            if second != first and pair not in self._tried:
                self._tried.add(pair)
                chosen.append(second)
        return chosen

    def _after(self, first: Action, drains: list[Drain]) -> list[Action]:
        """Return the operations that may lack room once ``first`` has ended."""
        # A drain or a scale-up leaves less room for good. A rollout leaves as much as before.
        if not self.neighbourhood.is_limited or isinstance(first, RollOut):
            return []
        peak = self.neighbourhood.peaks.get(self.subject.name)
        return [*self._rollouts()[:1], *([peak] if peak else ()), *drains]

    def _during(self, first: Action, drains: list[Drain]) -> list[Action]:
        """Return the operations that may take a Service's last pod while ``first`` goes on."""
        if not self.subject.services or isinstance(first, Scale):
            return []
        # That two pods need a PodDisruptionBudget is a finding of the two drains.
        is_guarded = self.subject.has_budget or self.subject.replicas > 2
        return [*self._rollouts(), *(drains if is_guarded else ())]

    def _rollouts(self) -> list[Action]:
        return [rollout_action(each.template_of) for each in self.subject.peers]


def _effect_of(operation: Action, pods: Iterable[Pod]) -> Hashable:
    """Return what equivalent operations share. For drains, that is the number of evicted pods."""
    if isinstance(operation, Drain):
        return sum(pod.spec.node_name == operation.node for pod in pods)
    return operation


def _ready_pods(plane: ControlPlane, workloads: Iterable[Workload]) -> list[Pod]:
    return [
        pod
        for each in workloads
        for pod in plane.objects(Pod.kind)
        if pod.metadata.namespace == each.namespace
        and pod.status.ready
        and not is_deleting(pod)
        and matches(each.selector, pod.metadata.labels)
    ]


def _busiest_node(pods: Iterable[Pod]) -> list[NodeName]:
    counts = Counter(NodeName(each.spec.node_name) for each in pods)
    return [node for node, _ in counts.most_common(1)]


class OperationsTarget(TimelineTarget):
    """A timeline of routine operations. Without a ``chooser`` it only lets the cluster run.

    ``operations`` are those played so far, and ``overlaps`` says whether the last one began before
    the first was complete. ``is_stalled`` is set if a workload lacks pods in the end.
    """

    follows_jobs = False  # the chooser picks the moments, and the schedule has its own end

    def __init__(
        self,
        start: Run[Any],
        known: StepCache,
        is_too_long: Callable[[int], bool],
        chooser: OperationChooser | None = None,
    ) -> None:
        super().__init__(start, known, is_too_long=is_too_long)
        self.rules = ()  # no faults; ``select`` names the operations
        self.schedule = _ScheduleUntilSettled(start.model, lambda: self.run.state)
        self.schedule.share_memos(known.memo_of)
        self.operations: list[Action] = []
        self.overlaps = self.is_stalled = False
        self._chooser = chooser
        self._last_change = 0

    def take(self, action: Action) -> None:
        before = self.run.state
        if isinstance(action, Drain | RollOut | Scale):
            self.overlaps = bool(self.operations) and not is_settled(before)
            self.operations.append(action)
        elif isinstance(action, OfPod | PassTime):
            self._mark_idle()
        super().take(action)
        if len(self.operations) == 1 and has_cluster_changed(before, self.run.state):
            self._last_change = len(self.run.actions)

    def wait_until_available(self) -> None:
        """Let ``minReadySeconds`` pass. A rollout may delete all unavailable pods at once."""
        if seconds := _pending_min_ready_seconds(self.run.state):
            for action in self.schedule.run_for(seconds + PATIENCE_SECONDS):
                if isinstance(action, PassTime) and not _pending_min_ready_seconds(self.run.state):
                    return
                self.take(action)

    def _mark_idle(self) -> None:
        if self._chooser is not None and len(self.operations) == 1:
            lengths = self._last_change, len(self.run.actions)
            self._chooser.idle_points.update((self.operations[0], each) for each in lengths)

    def select(self, actions: list[Action]) -> list[Action]:
        chooser = self._chooser
        plane = self.run.state
        assert chooser is not None
        if not self.operations:
            return chooser.first(plane)
        is_idle = (self.operations[0], len(self.run.actions)) in chooser.idle_points
        return chooser.second(plane, self.operations[0]) if is_idle else []

    def finish(self, is_single: bool) -> None:
        self._mark_idle()
        if lacks_pods(self.run.state):
            self.is_stalled = True
            raise Violated
