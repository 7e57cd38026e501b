"""Plays a timeline on a target, and finds the points for a further disturbance.

A *timeline* is a run of the fair schedule with disturbances (faults or user operations) at given
points. ``subject`` is the :class:`TimelineTarget` that it is played on.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from enum import IntEnum
from itertools import islice
from math import inf
from typing import Any

from wavetank.core.runs.fair_schedule import DEFAULT_STEP_ORDER, MIN_SECONDS, StepOrder
from wavetank.core.runs.job_progress import CronPeriods
from wavetank.core.runs.request_sites import request_site_of
from wavetank.core.runs.run import why_not_enabled
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.deadlines.timers import has_cluster_changed
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.containers import OfPod
from wavetank.model.cluster.leadership import leaders
from wavetank.model.cluster.process_actions import Receive, Reconcile, Send
from wavetank.model.cluster.programs import OfProgram
from wavetank.model.cluster.routes import keeps_connection
from wavetank.model.cluster.servers import ServerReceives
from wavetank.model.fault_impact import impact_of
from wavetank.model.interface import Action
from wavetank.model.kubelet.kubelet import HEARTBEAT_SECONDS, kubelet_process_name
from wavetank.search.timelines.disturbances import request_fault_rules
from wavetank.search.timelines.job_runs import JobRunPoints
from wavetank.search.timelines.leader_targets import current_leaders
from wavetank.search.timelines.target import TimelineTarget
from wavetank.search.timelines.timeline import (
    Disturbance,
    HealFaults,
    RuleChoice,
    SchedulePoint,
    Timeline,
)

MAX_FAULTS_PER_REQUEST_SITE = 2
"""Number of a timeline's requests of one kind by one component before which a fault is placed."""


MAX_RETRY_STEPS = 12
"""Most requests, and most events of one watch, around the retry of a lost request."""


class InjectionPriority(IntEnum):
    """How early a place is tried."""

    MAIN = 0
    """At once, when the cluster is first idle, and when the effects have played out.

    After a disturbance, so is each moment at which a control plane's leaders have changed.
    """

    TIMER = 1
    """Just before a timer that changes something, and when the cluster is idle after it."""

    BUSY = 2
    """After any other change, before any request, and during recovery."""


class InjectionPoints:
    """What follows the last disturbance of a timeline.

    - ``ranks``: the places at which the state differs from the one before.
    - ``actors``: for a place in the midst of work, the process whose step it follows.
    - ``due``: for a place just before a timer, the process that acts on that timer.
    - ``while_down``: those of them at which a fault is in place and time has passed or will pass.
    - ``failovers``: the places at which etcd's leader or a holder of a Lease has just changed.
    - ``writers``: the processes that changed something.
    - ``has_container_steps``: whether a container started or stopped.
    - ``job_runs``: the places in the runs of Jobs, if they are wanted.
    - ``repeats_after``: the steps after which the undisturbed run only repeats its CronJobs' runs.
    """

    def __init__(self, subject: TimelineTarget, job_runs: JobRunPoints | None = None) -> None:
        self.job_runs = job_runs
        self.repeats_after = inf
        self._periods = CronPeriods(control_plane_of(subject.run.state).clock + MIN_SECONDS)
        self.ranks: dict[SchedulePoint, InjectionPriority] = {
            SchedulePoint(): InjectionPriority.MAIN
        }
        self.actors: dict[SchedulePoint, str] = {}
        self.due: dict[SchedulePoint, str] = {}
        self.while_down: list[SchedulePoint] = []
        self.failovers: set[SchedulePoint] = set()
        self._leaders = current_leaders(control_plane_of(subject.run.state))
        self.writers: dict[str, None] = {}
        self.has_container_steps = False
        self._subject, run = subject, subject.run
        rules = request_fault_rules(subject.rules, run.state)
        self._has_request_faults = bool(rules)
        self._fails_requests = any(issubclass(rule.action, OfProgram) for rule in rules)
        self._sites: Counter[str] = Counter()
        self._steps_taken = 0
        # The place after the last change, until time passes.
        self._last_change: SchedulePoint | None = None
        self._timer: SchedulePoint | None = None  # the last step of time, until it has an effect
        self._last_idle: SchedulePoint | None = None
        self._is_recovering = self._has_waited = False
        self._idle_roles = self._roles_in(control_plane_of(run.state))

    def take(self, action: Action) -> None:
        """Take the next step of the fair schedule, and record the places around it."""
        subject, here = self._subject, SchedulePoint(self._steps_taken)
        before, is_down = subject.run.state, bool(subject.schedule.outages.held)
        if isinstance(action, PassTime):
            self._note_roles(control_plane_of(before), here)
            self._record_idle(here, is_down)
            self._note_failover(control_plane_of(before), here)
            self._note_jobs(control_plane_of(before), here, action.seconds)
            # A schedule that observes listening splits the last second off a longer wait.
            is_last_second = subject.schedule.observes_listening and here not in self.ranks
            is_new_place = action.seconds > 1 or is_last_second
            self._timer = SchedulePoint(self._steps_taken, is_early=True) if is_new_place else None
        subject.take(action)
        self._steps_taken += 1
        process = getattr(action, "process", None)
        if not has_cluster_changed(control_plane_of(before), control_plane_of(subject.run.state)):
            if process and self._fails_requests and not self._sites:
                self._add_requests(before, action, here)  # a heartbeat
            return
        if self._timer is not None:
            self._add(self._timer, InjectionPriority.TIMER, is_down)
            self.due[self._timer] = process or ""
        self._timer, self._last_change = None, SchedulePoint(self._steps_taken)
        self.ranks[self._last_change] = InjectionPriority.BUSY
        if isinstance(action, OfPod):
            self.has_container_steps = True
            pod = control_plane_of(before).object("Pod", action.pod)
            self.actors[self._last_change] = kubelet_process_name(pod.spec.node_name) if pod else ""
        if process:
            self.writers[process], self.actors[self._last_change] = None, process
            if self._has_request_faults:
                self._add_requests(before, action, here)

    def begin_recovery(self) -> None:
        """Record that the effects have played out."""
        if self._last_idle is not None:
            self.ranks[self._last_idle] = InjectionPriority.MAIN
        self._is_recovering, self._timer = True, None

    def _note_jobs(self, plane: ControlPlane, here: SchedulePoint, seconds: int) -> None:
        if self.job_runs is None:
            return
        self.job_runs.note(plane, here.after, seconds)
        if not self._subject.is_disturbed and self._periods.repeats(plane, seconds):
            self.repeats_after = min(self.repeats_after, here.after)

    def _roles_in(self, plane: ControlPlane) -> object:
        return control_plane_roles(plane), self._subject.schedule.outages.ends_in(0)

    def _note_roles(self, plane: ControlPlane, here: SchedulePoint) -> None:
        """Count a failover, a change of etcd or the end of a timed fault as a change, once idle."""
        roles = self._roles_in(plane)
        if roles != self._idle_roles and self._last_change is None:
            self._last_change = here
            self.ranks[here] = InjectionPriority.BUSY
        self._idle_roles = roles

    def _note_failover(self, plane: ControlPlane, here: SchedulePoint) -> None:
        now = current_leaders(plane)
        if now != self._leaders and self._subject.is_disturbed and not self._is_recovering:
            self.failovers.add(here)
            self.ranks[here] = InjectionPriority.MAIN
        self._leaders = now

    def _record_idle(self, here: SchedulePoint, is_down: bool) -> None:
        if self._last_change is not None:
            del self.ranks[self._last_change]
            self.actors.pop(here, None)
            self._add(
                here,
                InjectionPriority.TIMER if self._has_waited else InjectionPriority.MAIN,
                is_down,
            )
            self._last_change, self._last_idle = None, here
        elif is_down and not self._has_waited:
            self.while_down.append(here)
        self._has_waited = True

    def _add(self, point: SchedulePoint, rank: InjectionPriority, is_down: bool) -> None:
        self.ranks[point] = InjectionPriority.BUSY if self._is_recovering else rank
        if is_down:
            self.while_down.append(point)

    def _add_requests(self, state: Any, action: Action, here: SchedulePoint) -> None:
        has_sent = False
        for count, (small, after) in enumerate(self._subject.run.small_steps(state, action)):
            if type(small) is Send:
                site = request_site_of(control_plane_of(state), small)
                self._sites[site] += 1
                if self._sites[site] <= MAX_FAULTS_PER_REQUEST_SITE and (
                    has_sent or self._fails_requests
                ):
                    point = SchedulePoint(here.after, small_steps=count)
                    self.ranks[point] = InjectionPriority.BUSY
                    self.actors[point] = small.process if has_sent else ""
                has_sent = True
            state = after


def control_plane_roles(plane: ControlPlane) -> object:
    """Return what matters to a further disturbance of a timed control plane, and is in no object.

    That includes whether a restore of the last snapshot would lose anything.
    """
    if plane.infrastructure is None:
        return None
    snapshots, store = plane.etcd_snapshots, plane.store
    return (
        plane.etcd and plane.etcd.leader(),
        [each.name for each in leaders(plane)],
        plane.infrastructure.dropped,
        [server for name, server in plane.connections.items() if keeps_connection(plane, name)],
        store.membership,
        store.alarms,
        store.compact_revision if plane.etcd else 0,
        bool(snapshots) and store.revision > snapshots[-1].revision,
    )


def play_timeline(subject: TimelineTarget, timeline: Timeline) -> None:
    """Play a whole timeline. It stops early if a disturbance is not possible."""
    if play_disturbances(subject, timeline):
        settle_and_recover(subject, timeline.order)
        subject.finish(True)


def play_disturbances(subject: TimelineTarget, timeline: Timeline) -> bool:
    """Play a timeline up to its last disturbance. Return whether all were possible."""
    subject.begin(timeline.opening)
    if subject.is_abandoned:
        return False
    for point, disturbance in timeline.disturbances:
        advance_to_point(subject, point)
        if apply_disturbance(subject, disturbance) is None or subject.is_abandoned:
            return False
    return True


def advance_to_point(subject: TimelineTarget, point: SchedulePoint) -> Action | None:
    """Follow the fair schedule to a place. Return the request that is next there, if it is one."""
    steps = settle_and_recovery_steps(subject)
    subject.take_all(islice(steps, point.after))
    next_action = next(steps, None) if point.is_early or point.small_steps is not None else None
    if isinstance(next_action, PassTime):
        if point.is_early and next_action.seconds > 1:
            subject.take(PassTime(next_action.seconds - 1))
            subject.take_all(subject.schedule.work())
    elif next_action is not None and point.small_steps is not None:
        transitions = subject.run.model.transitions(subject.run.state, next_action)
        *before, request = (small for small, _ in islice(transitions, point.small_steps + 1))
        subject.take_all(before)
        return request
    return None


def apply_disturbance(
    subject: TimelineTarget, disturbance: Disturbance
) -> Sequence[Disturbance] | None:
    """Apply a disturbance. Return others that it has revealed, or None if it is not possible."""
    subject.is_disturbed = True
    if isinstance(disturbance, RuleChoice):
        return subject.call(disturbance)
    if isinstance(disturbance, HealFaults):
        subject.take_all(subject.schedule.heal())
    elif why_not_enabled(subject.run.model, subject.run.state, disturbance) is None:
        before = control_plane_of(subject.run.state)
        subject.take(disturbance)
        if isinstance(disturbance, OfProgram) and impact_of(disturbance).loses_response:
            _retry_with_stale_cache(subject, before, Send(disturbance.process, disturbance.key))
    else:
        return None
    return ()


def _retry_with_stale_cache(subject: TimelineTarget, before: ControlPlane, lost: Send) -> None:
    """Let a process retry while its cache of that kind does not show the lost request's effect."""
    process, kind = lost.process, request_site_of(before, lost).rpartition(":")[2]
    others = (
        Receive(informer)
        for informer in before.streams
        if informer.startswith(f"{process}/") and not informer.startswith(f"{process}/{kind}")
    )
    sending = Send(process)
    for action in (sending, ServerReceives(before.connections[process]), *others):
        _repeat_while_enabled(subject, action, MAX_RETRY_STEPS)
    _repeat_while_enabled(subject, Reconcile(process), 1)
    _repeat_while_enabled(subject, sending, MAX_RETRY_STEPS)


def _repeat_while_enabled(subject: TimelineTarget, action: Action, times: int) -> None:
    for _ in range(times):
        if subject.run.model.why_not(subject.run.state, action) is not None:
            return
        subject.take(action)


def settle_and_recover(
    subject: TimelineTarget,
    order: StepOrder = DEFAULT_STEP_ORDER,
    places: InjectionPoints | None = None,
) -> None:
    """Let the effects play out, heal the faults, and let the recovery play out."""
    subject.schedule.order = order
    take = subject.take if places is None else places.take
    for action in settle_and_recovery_steps(subject, places):
        take(action)


def settle_and_recover_briefly(
    subject: TimelineTarget, places: InjectionPoints | None = None
) -> None:
    """Like :func:`settle_and_recover`, but keep the recovery brief unless a deadline is pending."""
    take = subject.take if places is None else places.take
    for action in settle_and_recovery_steps(subject, places, is_brief=True):
        take(action)


def settle_and_recovery_steps(
    subject: TimelineTarget, places: InjectionPoints | None = None, is_brief: bool = False
) -> Iterator[Action]:
    """Yield the fair schedule's steps until the effects have played out, and then the recovery."""
    yield from settle_steps(subject)
    if places is not None:
        places.begin_recovery()
    yield from recovery_steps(subject, is_brief=is_brief)


def settle_steps(subject: TimelineTarget) -> Iterator[Action]:
    """Yield the fair schedule's steps until the effects have played out, or CronJobs repeat.

    The undisturbed run goes on, so that it also reaches states with several finished Jobs.
    """
    steps = subject.schedule.play_out(subject.waits_until)
    plane = control_plane_of(subject.run.state)
    if not (subject.is_disturbed and subject.follows_jobs and plane.objects("CronJob")):
        yield from steps
        return
    periods = CronPeriods(plane.clock + MIN_SECONDS)
    for action in steps:
        plane = control_plane_of(subject.run.state)
        repeats = isinstance(action, PassTime) and periods.repeats(plane, action.seconds)
        if repeats and plane.clock >= subject.waits_until():
            subject.schedule.was_cut_short = True
            subject.has_repeated = True
            return
        yield action


def recovery_steps(subject: TimelineTarget, *, is_brief: bool) -> Iterator[Action]:
    """Yield the steps that heal the faults, and let the recovery play out.

    With ``is_brief``, it runs for ``HEARTBEAT_SECONDS`` only, unless a deadline is pending.
    """
    schedule = subject.schedule
    if schedule.outages.held:
        yield from schedule.heal()
        if is_brief:
            yield from schedule.run_for(HEARTBEAT_SECONDS)
        if not is_brief or subject.waits_until():
            yield from settle_steps(subject)
