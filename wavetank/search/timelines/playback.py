"""Plays a timeline on a target.

A *timeline* is a run of the fair schedule with disturbances (faults or user operations) at given
points. After the last one, its effects play out, the faults are healed, and the cluster recovers.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice

from wavetank.core.runs.fair_schedule import DEFAULT_STEP_ORDER, MIN_SECONDS, StepOrder
from wavetank.core.runs.job_progress import CronPeriods
from wavetank.core.runs.request_sites import request_site_of
from wavetank.core.runs.run import why_not_enabled
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.process_actions import Receive, Reconcile, Send
from wavetank.model.cluster.programs import OfProgram
from wavetank.model.cluster.servers import ServerReceives
from wavetank.model.fault_impact import impact_of
from wavetank.model.interface import Action
from wavetank.model.kubelet.kubelet import HEARTBEAT_SECONDS
from wavetank.search.timelines.injection_points import InjectionPoints
from wavetank.search.timelines.target import TimelineTarget
from wavetank.search.timelines.timeline import (
    Disturbance,
    HealFaults,
    RuleChoice,
    SchedulePoint,
    Timeline,
)

MAX_RETRY_STEPS = 12
"""Most requests, and most events of one watch, around the retry of a lost request."""


def play_timeline(target: TimelineTarget, timeline: Timeline) -> None:
    """Play a whole timeline. It stops early if a disturbance is not possible."""
    if play_disturbances(target, timeline):
        settle_and_recover(target, timeline.order)
        target.finish(True)


def play_disturbances(target: TimelineTarget, timeline: Timeline) -> bool:
    """Play a timeline up to its last disturbance. Return whether all were possible."""
    target.begin(timeline.opening)
    target.plan_order(timeline.order)
    if target.is_abandoned:
        return False
    for point, disturbance in timeline.disturbances:
        advance_to_point(target, point)
        if apply_disturbance(target, disturbance) is None or target.is_abandoned:
            return False
    return True


def advance_to_point(target: TimelineTarget, point: SchedulePoint) -> Action | None:
    """Follow the fair schedule to a point. Return the request that is next there, if it is one."""
    steps = settle_and_recovery_steps(target)
    target.take_all(islice(steps, point.after))
    if not point.is_early and point.small_steps is None:
        return None
    # The point is inside the next step.
    action = next(steps, None)
    if isinstance(action, PassTime):
        if point.is_early and action.seconds > 1:
            target.take(PassTime(action.seconds - 1))
            target.take_all(target.schedule.work())
    elif action is not None and point.small_steps is not None:
        transitions = target.run.model.transitions(target.run.state, action)
        *before, request = (small for small, _ in islice(transitions, point.small_steps + 1))
        target.take_all(before)
        return request
    return None


def apply_disturbance(
    target: TimelineTarget, disturbance: Disturbance
) -> Sequence[Disturbance] | None:
    """Apply a disturbance. Return others that it has revealed, or None if it is not possible."""
    target.is_disturbed = True
    if isinstance(disturbance, RuleChoice):
        return target.call(disturbance)
    if isinstance(disturbance, HealFaults):
        target.take_all(target.schedule.heal())
        return ()
    if why_not_enabled(target.run.model, target.run.state, disturbance) is not None:
        return None
    before = control_plane_of(target.run.state)
    target.take(disturbance)
    if isinstance(disturbance, OfProgram) and impact_of(disturbance).loses_response:
        _retry_with_stale_cache(target, before, Send(disturbance.process, disturbance.key))
    return ()


def _retry_with_stale_cache(target: TimelineTarget, before: ControlPlane, lost: Send) -> None:
    """Let a process retry while its cache of that kind does not show the lost request's effect."""
    process = lost.process
    kind = request_site_of(before, lost).rpartition(":")[2]
    events_of_other_kinds = (
        Receive(informer)
        for informer in before.streams
        if informer.startswith(f"{process}/") and not informer.startswith(f"{process}/{kind}")
    )
    sending = Send(process)
    for action in (sending, ServerReceives(before.connections[process]), *events_of_other_kinds):
        _repeat_while_enabled(target, action, MAX_RETRY_STEPS)
    _repeat_while_enabled(target, Reconcile(process), 1)
    _repeat_while_enabled(target, sending, MAX_RETRY_STEPS)


def _repeat_while_enabled(target: TimelineTarget, action: Action, times: int) -> None:
    for _ in range(times):
        if target.run.model.why_not(target.run.state, action) is not None:
            return
        target.take(action)


def settle_and_recover(
    target: TimelineTarget,
    order: StepOrder = DEFAULT_STEP_ORDER,
    points: InjectionPoints | None = None,
) -> None:
    """Let the effects play out, heal the faults, and let the recovery play out."""
    target.schedule.order = order
    take = target.take if points is None else points.take
    for action in settle_and_recovery_steps(target, points):
        take(action)


def settle_and_recover_briefly(
    target: TimelineTarget, points: InjectionPoints | None = None
) -> None:
    """Like :func:`settle_and_recover`, but keep the recovery brief unless a deadline is pending."""
    take = target.take if points is None else points.take
    for action in settle_and_recovery_steps(target, points, is_brief=True):
        take(action)


def settle_and_recovery_steps(
    target: TimelineTarget, points: InjectionPoints | None = None, is_brief: bool = False
) -> Iterator[Action]:
    """Yield the fair schedule's steps until the effects have played out, and then the recovery."""
    yield from settle_steps(target)
    if points is not None:
        points.begin_recovery()
    yield from recovery_steps(target, is_brief=is_brief)


def settle_steps(target: TimelineTarget) -> Iterator[Action]:
    """Yield the fair schedule's steps until the effects have played out, or CronJobs repeat.

    The undisturbed run goes on, so that it also reaches states with several finished Jobs.
    """
    steps = target.schedule.play_out(target.waits_until)
    plane = control_plane_of(target.run.state)
    if not (target.is_disturbed and target.follows_jobs and plane.objects("CronJob")):
        yield from steps
        return
    periods = CronPeriods(plane.clock + MIN_SECONDS)
    for action in steps:
        plane = control_plane_of(target.run.state)
        repeats = isinstance(action, PassTime) and periods.repeats(plane, action.seconds)
        if repeats and plane.clock >= target.waits_until():
            target.schedule.was_cut_short = True
            target.has_repeated = True
            return
        yield action


def recovery_steps(target: TimelineTarget, *, is_brief: bool) -> Iterator[Action]:
    """Yield the steps that heal the faults, and let the recovery play out.

    With ``is_brief``, it runs for ``HEARTBEAT_SECONDS`` only, unless a deadline is pending.
    """
    schedule = target.schedule
    if schedule.outages.held:
        yield from schedule.heal()
        if is_brief:
            yield from schedule.run_for(HEARTBEAT_SECONDS)
        if not is_brief or target.waits_until():
            yield from settle_steps(target)
