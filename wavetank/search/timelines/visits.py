"""Plays one timeline of a search, and records what the search needs to know about it.

A :class:`Visit` and its :class:`VisitResult` are plain values. The result does not depend on the
step cache or on explored states, so any process can compute it, in any order.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from enum import IntEnum
from math import log2
from random import Random

from attrs import define, evolve, field, frozen

from wavetank.core.algorithms.round_robin import interleave
from wavetank.core.runs.fair_schedule import StepOrder
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.runs.step_failures import small_steps_checked
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX
from wavetank.model.interface import Action
from wavetank.model.services.proxy import KUBE_PROXY_PREFIX
from wavetank.search.assumptions.assumptions import LUCKIEST
from wavetank.search.assumptions.corners import Peer
from wavetank.search.timelines.disturbances import (
    is_unaffected_by_step,
    possible_disturbances,
    process_stopped_by,
    request_faults,
)
from wavetank.search.timelines.explored import ExploredStates
from wavetank.search.timelines.injection_points import InjectionPoints, InjectionPriority
from wavetank.search.timelines.inside_rules import CallPlaces
from wavetank.search.timelines.job_runs import JobRunPoints, RunningJob
from wavetank.search.timelines.leader_targets import leader_rank
from wavetank.search.timelines.node_order import MAX_UNRANKED_NODES, node_rank
from wavetank.search.timelines.peers import peers_in_run
from wavetank.search.timelines.playback import (
    advance_to_point,
    apply_disturbance,
    play_disturbances,
    settle_and_recover,
    settle_and_recover_briefly,
)
from wavetank.search.timelines.symmetry import without_symmetric_targets
from wavetank.search.timelines.target import ArgumentIndexes, TimelineTarget
from wavetank.search.timelines.timeline import (
    Disturbance,
    HealFaults,
    RuleChoice,
    SchedulePoint,
    Timeline,
)
from wavetank.search.timelines.timer_offsets import timer_offsets_in_run

MAX_CACHED_STEPS = 12_000
"""Most steps that are cached for the timelines that continue them."""

LENGTHS_PER_DOUBLING = 3
"""How finely the length of a timeline distinguishes it from others with the same kinds of event."""


class SearchStage(IntEnum):
    """The stages of the search, in the order of a hunt.

    ``RETRIES`` has the sequences that hit one attempt of a Job after another. ``INSIDE`` has one
    fault or interruption inside a call of a rule, and ``INSIDE_PAIRS`` adds another disturbance.
    ``REPAIRS`` ends such a fault early, which counts as no further disturbance. Nor does the time
    between a procedure's calls, in ``DELAYS``.
    """

    SINGLES = 0
    RETRIES = 1
    INSIDE = 2
    REPAIRS = 3
    VARIATIONS = 4
    PAIRS = 5
    INSIDE_PAIRS = 6
    DELAYS = 7


@frozen
class Slot:
    """A place for one more disturbance. ``actor`` and ``due`` are as in ``InjectionPoints``.

    ``is_last`` says that no timeline will add another after it. A slot with a ``job`` is at the
    start or the end of its run, and takes only own rules and the disturbances that hit that Job.
    ``is_failover`` says that a control plane's leaders have just changed.
    """

    point: SchedulePoint
    rank: InjectionPriority
    actor: str | None = None
    due: str = ""
    is_last: bool = False
    job: RunningJob | None = None
    is_failover: bool = False


@frozen
class Visit:
    """The task of playing a ``timeline``, either as it is or with a ``disturbance`` in a ``slot``.

    - ``key``: identifies it, by its task, its index and its search. The first seeds its shuffles.
    - ``disturbance``: None for the first visit of a slot, which lists those that are possible.
    """

    key: tuple[int, int, int]
    stage: SearchStage
    timeline: Timeline
    slot: Slot | None = None
    disturbance: Disturbance | None = None


@define
class VisitResult:
    """What a visit has found out. If the target raises, it holds what was known by then.

    - ``timeline``: what was played, with the slot's disturbance once that is chosen.
    - ``openings``, ``is_rejected``: further picks for the initializers, and whether these failed.
    - ``candidates``: the slot's disturbances, if the visit has listed them.
    - ``is_tried``, ``revealed``: whether it began to apply one, and the calls that this revealed.
    - ``is_played``: whether the timeline counts for the coverage.
    - ``slots``, ``variations``, ``places``: the ways to extend it.
    - ``steps``, ``actions``: its small steps, whether cached or not, and its actions.
    - ``prefix_steps``, ``prefix_actions``: those that it has in common with the one it extends.
    - ``library_work``: that of its target. No cache saves any of it.
    - ``has_repeated``, ``has_left_job_running``: whether it ended because CronJobs repeated
      themselves, or at its limit while a Job was running.
    - ``peers``: the pods and hosts that started or stopped after a single disturbance.
    - ``timer_offsets``: those on which the timeline can depend.
    - ``shown``: the situations that it has reached, in terms so coarse that few runs add one.
    """

    timeline: Timeline
    openings: Sequence[ArgumentIndexes] = ()
    is_rejected: bool = False
    candidates: list[Disturbance] | None = None
    is_tried: bool = False
    revealed: Sequence[Disturbance] = ()
    is_played: bool = False
    slots: list[Slot] = field(factory=list)
    variations: list[Timeline] = field(factory=list)
    steps: int = 0
    actions: int = 0
    prefix_steps: int = 0
    prefix_actions: int = 0
    library_work: int = 0
    has_repeated: bool = False
    has_left_job_running: bool = False
    places: CallPlaces | None = None
    peers: Sequence[Peer] = ()
    timer_offsets: tuple[str, ...] = ()
    shown: frozenset[Hashable] = frozenset()


class VisitPlayer:
    """Plays a ``visit`` on a target that uses the step cache ``known``, and fills in ``result``.

    ``random`` replaces the visit's own generator, for a search that plays every visit itself.
    """

    def __init__(
        self,
        visit: Visit,
        known: StepCache,
        random: Random | None = None,
        explored: ExploredStates | None = None,
    ) -> None:
        self.result = VisitResult(visit.timeline)
        self._visit = visit
        self._known = known
        self._random = random
        self._explored = explored or ExploredStates()
        self._first_step = self._first_action = 0

    def play(self, target: TimelineTarget) -> None:
        """Play the visit. What the target raises passes through."""
        visit = self._visit
        result = self.result
        self._first_step = self._steps()
        self._first_action = len(target.run.actions)
        # Another process may have played the prefix, so it is cached in every stage.
        self._cache_if(visit.stage is SearchStage.SINGLES or self._random is None)
        first = control_plane_of(target.run.state)
        try:
            if visit.slot is not None:
                self._play_slot(target, visit.slot)
            elif visit.stage is SearchStage.SINGLES and not visit.timeline.disturbances:
                self._play_undisturbed(target)
            else:
                self._play_as_it_is(target)
            last = control_plane_of(target.run.state)
            result.timer_offsets = tuple(timer_offsets_in_run(first, target.run.actions, last))
            if visit.stage is SearchStage.SINGLES:
                result.peers = peers_in_run(first, target.run.actions, last)
        finally:
            result.steps, result.actions = self._progress(target)
            result.library_work = target.library_work
            result.shown = target.shown_in_calls() | {_shape_of(result)}
            result.has_repeated = target.has_repeated
            result.has_left_job_running = target.schedule.has_left_job_running

    def _steps(self) -> int:
        """Return the small steps of this process so far, whether computed or cached."""
        return small_steps_checked() + self._known.replayed_steps

    def _progress(self, target: TimelineTarget) -> tuple[int, int]:
        """Return the small steps and the actions of this visit so far."""
        return self._steps() - self._first_step, len(target.run.actions) - self._first_action

    def _cache_if(self, is_wanted: bool) -> None:
        self._known.is_frozen = not is_wanted or len(self._known) > MAX_CACHED_STEPS

    def _end_prefix(self, target: TimelineTarget) -> None:
        """Record that the visit leaves the timeline that it extends."""
        self.result.prefix_steps, self.result.prefix_actions = self._progress(target)
        if self._visit.stage is not SearchStage.SINGLES:
            self._cache_if(False)

    def _play_undisturbed(self, target: TimelineTarget) -> None:
        self.result.openings = target.begin(self._visit.timeline.opening)
        self.result.is_rejected = target.is_abandoned
        if not target.is_abandoned:
            self.result.is_played = True
            self._play_and_extend(target, InjectionPriority.MAIN)

    def _play_as_it_is(self, target: TimelineTarget) -> None:
        timeline = self._visit.timeline
        self.result.is_played = True
        if play_disturbances(target, timeline):
            self._end_prefix(target)
            target.check_only_claims()
            settle_and_recover(target, timeline.order)
            target.finish(False)

    def _play_slot(self, target: TimelineTarget, slot: Slot) -> None:
        """Play up to the slot, and apply the visit's disturbance or else the first possible one."""
        visit = self._visit
        result = self.result
        if not play_disturbances(target, visit.timeline):
            return
        request = advance_to_point(target, slot.point)
        self._end_prefix(target)
        if (disturbance := visit.disturbance) is None:
            is_varied = visit.timeline.assumptions != LUCKIEST
            kinds = _candidates(target, slot, request, is_varied=is_varied)
            result.candidates = self._in_order(target, slot, kinds)
            if not result.candidates:
                return
            disturbance = result.candidates[0]
        result.timeline = visit.timeline.then(slot.point, disturbance)
        result.is_tried = True
        if isinstance(disturbance, RuleChoice) and disturbance.inside:
            self._play_inside(target, slot, disturbance)
        elif self._apply(target, slot, disturbance):
            result.is_played = True
            self._play_out(target, slot)

    def _apply(self, target: TimelineTarget, slot: Slot, disturbance: Disturbance) -> bool:
        """Apply a disturbance, and list the places inside a call. Return whether to play on."""
        lists_places = (
            isinstance(disturbance, RuleChoice)
            and slot.rank is InjectionPriority.MAIN
            and (self._visit.stage is SearchStage.PAIRS or not slot.is_last)
        )
        if lists_places:
            target.watch_next_call(lambda: None)
        if (revealed := apply_disturbance(target, disturbance)) is None:
            return False
        self.result.revealed = revealed
        if lists_places:
            self.result.places = target.places_of_last_call()
        return not target.is_abandoned

    def _play_out(self, target: TimelineTarget, slot: Slot) -> None:
        stage = self._visit.stage
        if stage is not SearchStage.SINGLES:
            target.check_only_claims()
            if target.is_decided():
                return
        if stage is SearchStage.PAIRS:
            # The steps after an explored state are skipped, but count as if they had been taken.
            steps, actions = self._explored.play_to_end(target, lambda: self._progress(target))
            self._first_step -= steps
            self._first_action -= actions
            target.count_skipped(actions)
        elif slot.job is not None:
            self._play_retries(target, slot.job)
        else:
            self._play_and_extend(target, slot.rank)

    def _play_inside(self, target: TimelineTarget, slot: Slot, call: RuleChoice) -> None:
        """Play a call with its injections. Until the last of them, it repeats an earlier visit."""

        def end_prefix() -> None:
            self._end_prefix(target)
            target.check_only_claims()
            self.result.is_played = True

        self._cache_if(True)
        target.watch_next_call(end_prefix)
        if apply_disturbance(target, call) is None or target.is_abandoned:
            return
        result = self.result
        points = None
        if self._visit.stage in (SearchStage.SINGLES, SearchStage.INSIDE):
            if slot.is_last:
                result.places = target.repairs_of_last_call()
            else:
                result.places = target.places_of_last_call()
            if target.schedule.outages.ends_in(0):
                points = InjectionPoints(target)
        if target.is_decided():
            return
        settle_and_recover_briefly(target, points)
        target.finish(False)
        if points is not None:
            result.variations = [result.timeline.then(e, HealFaults()) for e in points.while_down]

    def _in_order(
        self, target: TimelineTarget, slot: Slot, kinds: list[list[Disturbance]]
    ) -> list[Disturbance]:
        """Return the disturbances with their kinds in turn.

        Before a timer, those that stop its process are first. Within a kind, those that hit a
        control plane's leaders are.
        """
        plane = control_plane_of(target.run.state)
        if self._visit.stage is not SearchStage.SINGLES:
            random = self._random or Random(self._visit.key[0])
            random.shuffle(kinds)
            for each in kinds:
                random.shuffle(each)
        elif len(plane.nodes) > MAX_UNRANKED_NODES:
            by_nodes = node_rank(plane, target.claimed_services())
            kinds = [sorted(each, key=by_nodes) for each in kinds]
        by_leaders = leader_rank(plane)
        in_turn = interleave(iter(sorted(each, key=by_leaders)) for each in kinds)
        return sorted(in_turn, key=lambda each: process_stopped_by(each) != slot.due)

    def _play_and_extend(self, target: TimelineTarget, rank: InjectionPriority) -> None:
        """Play out a timeline of at most one disturbance, and record the ways to extend it."""
        result = self.result
        job_runs = None
        if target.follows_jobs and not result.timeline.disturbances:
            job_runs = JobRunPoints(control_plane_of(target.run.state))
        points = InjectionPoints(target, job_runs)
        may_be_disturbed = target.may_be_disturbed() and not target.is_decided()
        settle_and_recover(target, points=points)
        target.finish(rank is InjectionPriority.MAIN)
        if may_be_disturbed:
            result.slots = _slots_at(points, rank)
            if job_runs is not None:
                result.slots += _job_slots(job_runs)
        if rank is InjectionPriority.MAIN and not target.checks_only_calls:
            result.variations = list(_timeline_variations(target, result.timeline, points))

    def _play_retries(self, target: TimelineTarget, job: RunningJob) -> None:
        """Play out a timeline that has just hit a Job, and record the slots in its next attempt."""
        job_runs = JobRunPoints(control_plane_of(target.run.state), job)
        may_be_disturbed = target.may_be_disturbed()
        settle_and_recover(target, points=InjectionPoints(target, job_runs))
        target.finish(False)
        self.result.slots = _job_slots(job_runs) if may_be_disturbed else []


def _shape_of(result: VisitResult) -> Hashable:
    """Return the kinds of a timeline's events, and the rough number of actions that they caused.

    The states themselves would not do, since a worker skips those that only it has explored.
    """
    timeline = result.timeline
    events = (*(each for _, each in timeline.disturbances), *timeline.injected())
    kinds = tuple(getattr(each, "rule", type(each).__name__) for each in events)
    actions = max(result.actions - result.prefix_actions, 1)
    return kinds, round(LENGTHS_PER_DOUBLING * log2(actions))


def _candidates(
    target: TimelineTarget, slot: Slot, request: Action | None, *, is_varied: bool
) -> list[list[Disturbance]]:
    """Return the disturbances that are possible in a slot, by kind. ``request`` is next, if any."""
    state = target.run.state
    if slot.is_last and target.checks_only_calls and (target.is_disturbed or is_varied):
        actions = []  # no call would follow them
    elif slot.point.small_steps is not None:
        actions = request_faults(target.rules, state, getattr(request, "process", ""))
    else:
        actions = target.select(possible_disturbances(target.rules, state))
        if slot.job is not None:
            actions = list(filter(slot.job.is_hit_by, actions))
        is_quiet = slot.actor is None and not target.schedule.outages.held
        if slot.is_last and is_quiet and target.has_symmetric_claims():
            actions = without_symmetric_targets(state, actions)
    kinds: dict[object, list[Disturbance]] = {}
    if request is None:
        kinds = {choice.rule: [choice] for choice in target.rule_choices()}
    for action in actions:
        if slot.actor is None or not is_unaffected_by_step(action, slot.actor):
            kinds.setdefault(type(action), []).append(action)
    return list(kinds.values())


def _slots_at(points: InjectionPoints, rank: InjectionPriority) -> list[Slot]:
    """Return a slot for each point. None is tried earlier than its timeline's own ``rank``."""
    return [
        Slot(
            point,
            max(rank, own_rank),
            points.actors.get(point),
            points.due.get(point, ""),
            is_failover=point in points.failovers,
        )
        for point, own_rank in points.ranks.items()
        if point.after <= points.repeats_after or own_rank is InjectionPriority.MAIN
    ]


def _job_slots(job_runs: JobRunPoints) -> list[Slot]:
    return [Slot(point, InjectionPriority.TIMER, job=job) for point, job in job_runs.found()]


def _timeline_variations(
    target: TimelineTarget, timeline: Timeline, points: InjectionPoints
) -> Iterator[Timeline]:
    """Yield the timeline with its fault healed early, and with its work in other orders."""
    if points.has_container_steps:
        yield evolve(timeline, order=StepOrder(containers="stop first"))
    if timeline.disturbances:
        yield from (timeline.then(point, HealFaults()) for point in points.while_down)
    config = control_plane_of(target.run.state).config
    writers = list(points.writers)
    if len(writers) < 2:
        return
    proxy = next((each for each in writers if each.startswith(KUBE_PROXY_PREFIX)), None)
    if proxy and config.endpoint_lag:
        # With slow routing few orders are played, and a late proxy is likeliest to lose requests.
        writers.sort(key=lambda each: each != proxy)
    for name in writers:
        # Without timely heartbeats, a kubelet that works last looks like a lost node.
        if config.timely_heartbeats or not name.startswith(KUBELET_PREFIX):
            yield evolve(timeline, order=StepOrder(last=name))
