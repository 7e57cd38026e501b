"""Enumerates timelines: no disturbance, each single one, its variations, and then pairs.

Timelines are found by playing them. Each one that has played out offers *slots*: places for one
more disturbance. The search visits the slots of a stage in turn and tries one disturbance per
visit, so a search that stops at its limit has sampled all of them evenly. It is deterministic.

A step of the search takes the first task of the queue (``tasks.py``), plays one visit of it
(``visits.py``), charges the stage for the steps, and queues the tasks that extend the timeline.

Other processes may play the :meth:`~TimelineSearch.upcoming` visits ahead of time. The search takes
their results in its own order, so it is the same with any number of processes.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from math import inf
from random import Random
from typing import Self

from attrs import evolve

from wavetank.core.output.brief import briefly
from wavetank.core.runs.step_cache import StepCache
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.search.timelines.coverage import STAGE_TITLES, TimelineCoverage
from wavetank.search.timelines.explored import ExploredStates
from wavetank.search.timelines.injection_points import InjectionPriority
from wavetank.search.timelines.inside_rules import CallPlaces, Tier
from wavetank.search.timelines.target import TimelineTarget, Unfinished
from wavetank.search.timelines.tasks import Task, TaskQueue
from wavetank.search.timelines.timeline import RuleChoice, Timeline
from wavetank.search.timelines.visits import MAX_CACHED_STEPS as MAX_CACHED_STEPS
from wavetank.search.timelines.visits import SearchStage as SearchStage
from wavetank.search.timelines.visits import Slot, Visit, VisitPlayer, VisitResult

MAX_INITIALIZER_COMBINATIONS = 4
"""Most combinations of arguments with which a machine's initializers are called."""

MAX_CALLS_PER_RULE = 24
"""Most combinations of arguments with which one rule is called at one place."""

REPLAYED_STEP_COST = 0.25
"""The cost of an action, besides the small steps that it executes if it is not cached."""

STAGE_SHARES = {
    SearchStage.SINGLES: 6.0,
    SearchStage.RETRIES: 0.2,
    SearchStage.INSIDE: 0.0,
    SearchStage.REPAIRS: 0.0,
    SearchStage.VARIATIONS: 1.5,
    SearchStage.PAIRS: 2.0,
    SearchStage.INSIDE_PAIRS: 0.0,
    SearchStage.DELAYS: 0.0,
}
"""Each stage's step limit, as a multiple of the search's ``steps``.

The stages inside rules have a budget of their own (:meth:`TimelineSearch.set_limit`).
"""


class TimelineSearch:
    """The search of one test or hunt.

    - ``steps``: the unit of the stages' limits, in small steps (``STAGE_SHARES``).
    - ``max_disturbances``: 1 leaves out the pairs. It also limits the sequences of Job retries.
    - ``assumptions``: those of the targets, which each timeline records.
    - ``later_share``: the share of their usual limits that other timings and pairs get. With 0,
      only singles are played.
    - ``is_shareable``: whether other processes may play its visits. Each slot then has its own
      random numbers, and a visit's cost does not depend on what ``known`` really holds.
    - ``has_early_pairs``: whether the pairs at the main places come before the other timings.
    - ``known``: the step cache that all targets must use.
    - ``timeline``: the one that is being played, or was played last.
    - ``spent``: the steps that have been charged to the limits.
    - ``assured``: for a tier, the number of injections up to which it ignores the step limit.
    """

    def __init__(
        self,
        steps: float,
        max_disturbances: int = 2,
        assumptions: Assumptions = LUCKIEST,
        later_share: float = 1.0,
        *,
        is_shareable: bool = False,
        has_early_pairs: bool = False,
    ) -> None:
        self.known = StepCache()
        self.timeline = Timeline(assumptions=assumptions)
        self.is_shareable = is_shareable
        self.spent = 0.0
        self.assured: dict[Tier, float] = {}
        self._max_disturbances = max_disturbances
        self._has_only_singles = not later_share
        self._random = None if is_shareable else Random(0)
        self._queue = TaskQueue(self._random, has_early_pairs=has_early_pairs)
        self._explored = ExploredStates()

        # The steps that each stage has left, what it has used, and where iteration pauses.
        self._limits = {
            stage: share * steps * (1 if stage is SearchStage.SINGLES else later_share)
            for stage, share in STAGE_SHARES.items()
        }
        if later_share:  # a Job has its longest run under the assumptions with a small share
            self._limits[SearchStage.RETRIES] /= later_share
        self._spent_in = dict.fromkeys(SearchStage, 0.0)
        self._visits_in: Counter[SearchStage] = Counter()
        self._charges: Counter[SearchStage] = Counter()
        self._pause_at = inf
        self._last_stage: float = max(SearchStage)

        # What has been played.
        self._coverage = TimelineCoverage()
        self._played_stage = SearchStage.SINGLES
        self._unfinished: Counter[SearchStage] = Counter()
        self._slot_sizes: dict[Hashable, list[int]] = {}
        self._cached_actions = 0

        # What has been queued.
        self._opened_calls: set[Hashable] = set()
        self._delayed_rules: set[str] = set()
        self._openings = self._rejected_openings = 0
        self._spare_openings: deque[tuple[int, ...]] = deque()
        self._add_openings([()])

    def play_only(self, singles: Iterable[Timeline]) -> None:
        """Repeat single disturbances of another search, in place of enumerating all."""
        self._queue.waiting.clear()
        for each in singles:
            timeline = evolve(each, assumptions=self.timeline.assumptions)
            self._queue.add_timeline(Task(SearchStage.SINGLES, timeline), InjectionPriority.MAIN, 0)

    def continue_until(self, last_stage: float, steps: float = inf) -> Self:
        """Let iteration pause after a stage or ``MAIN_PAIRS``, or after this many further steps."""
        self._last_stage = last_stage
        self._pause_at = self.spent + steps
        return self

    def __iter__(self) -> Iterator[Callable[[TimelineTarget], None]]:
        """Yield functions that each play the next timeline on a new target.

        What the target raises passes through them, and ``timeline`` then says what was played.
        """
        while self._has_next():
            yield partial(self._play, self._queue.pop())

    def _has_next(self) -> bool:
        """Set aside the tasks of a stage that has reached its limit. Return whether any is left."""
        while (first := self._queue.first()) is not None:
            if self._may_play(first.task, self._limits):
                return first.position <= self._last_stage and self.spent < self._pause_at
            self._queue.skip_first()
        return False

    def _may_play(self, task: Task, limits: dict[SearchStage, float]) -> bool:
        group = task.ordered_group
        assured = self.assured.get(group.tier, 0) if group else 0
        return limits[task.stage] > 0 or self._visits_in[task.stage] < assured

    def upcoming(self) -> Iterator[Visit]:
        """Yield the next visit, and then those that will probably follow within the limits.

        The search must not advance while this iterator is in use.
        """
        if not self._has_next():
            return
        assert self.stage is not None
        limits = dict(self._limits)
        limits[self.stage] = min(limits[self.stage], self._pause_at - self.spent)
        for entry, ahead in self._queue.upcoming():
            task = entry.task
            if not self._may_play(task, limits) or entry.position > self._last_stage:
                return
            yield task.visit(ahead)
            limits[task.stage] -= self._spent_in[task.stage] / max(self._visits_in[task.stage], 1)

    def accept(self, result: VisitResult) -> None:
        """Advance by the first of the :meth:`upcoming` visits, which was played elsewhere."""
        self._record(self._queue.pop(), result)

    @property
    def stage(self) -> SearchStage | None:
        """The stage of the next timeline, or None if the search has ended or reached its limits."""
        first = self._queue.first()
        return None if first is None else first.task.stage

    def describe_stage(self) -> str:
        """Return a phrase such as ``pairs`` for the timeline that was played last."""
        return briefly([STAGE_TITLES[self._played_stage]])[0]

    def count_timelines(self) -> Counter[str]:
        """Return the numbers of timelines ``played`` and ``left``; none before it has begun."""
        coverage = self.coverage() if self.spent else TimelineCoverage()
        return Counter(played=coverage.played.total(), left=coverage.left.total())

    def lift_limit(self, stage: SearchStage) -> None:
        """Let a stage run to its end, for a caller that stops the search itself."""
        self._limits[stage] = inf

    def set_limit(self, stage: SearchStage, steps: float) -> None:
        """Give a stage this many steps, in place of its share."""
        self._limits[stage] = steps

    def lower_limit(self, stage: SearchStage, steps: float) -> None:
        """Take steps from a stage, for a caller that spends them itself."""
        self._limits[stage] -= steps

    def add_charge(self, stage: SearchStage, steps: int) -> None:
        """Charge each timeline of a stage for this many further steps."""
        self._charges[stage] += steps

    @contextmanager
    def postponing_singles(self, after: float) -> Iterator[None]:
        """Within the block, go on to the next stages ``after`` this many steps of singles."""
        withheld = max(self._limits[SearchStage.SINGLES] - after, 0)
        self._limits[SearchStage.SINGLES] -= withheld
        yield
        self._limits[SearchStage.SINGLES] += withheld
        self.extend(0)

    def extend(self, steps: int) -> bool:
        """Give each stage more steps, for another iteration. Return whether anything is left."""
        self._limits = {stage: max(left, 0) + steps for stage, left in self._limits.items()}
        self._queue.restore_skipped()
        return bool(self._queue.waiting)

    def coverage(self) -> TimelineCoverage:
        """Return what has been played so far, and what has not."""
        left = self._unfinished.copy()
        is_estimate: set[SearchStage] = set()
        means = {shape: round(sum(sizes) / len(sizes)) for shape, sizes in self._slot_sizes.items()}
        for _, _, task in (*self._queue.skipped, *self._queue.waiting):
            if task.slot is None:
                left[task.stage] += 1
            elif task.choices is not None:
                left[task.stage] += task.left
            else:
                size = means[task.shape] if task.shape in means else self._guess_size(task.slot)
                left[task.stage] += max(size, 1)
                is_estimate.add(task.stage)
        if left[SearchStage.SINGLES]:  # each of them would add slots to the later stages
            is_estimate |= (+left).keys() - {SearchStage.SINGLES}
        return evolve(self._coverage, left=left, is_estimate=is_estimate)

    def _guess_size(self, slot: Slot) -> int:
        """Return the likely number of disturbances in a slot of a shape that was never listed."""
        if slot.point.small_steps is not None or slot.job is not None:
            return 1
        return max(len(self._coverage.singles), 1) // (2 if slot.actor else 1)

    # One visit.

    def _play(self, task: Task, target: TimelineTarget) -> None:
        player = VisitPlayer(task.visit(), self.known, self._random, self._explored)
        replayed = self.known.replayed_steps
        try:
            player.play(target)
        except (Unfinished, KeyboardInterrupt):
            player.result.is_played = False
            self._unfinished[task.stage] += 1
            raise
        finally:
            cached = None if self.is_shareable else self.known.replayed_steps - replayed
            self._record(task, player.result, cached)

    def _record(self, task: Task, result: VisitResult, cached_steps: float | None = None) -> None:
        """Charge for a visit and count it, and queue what follows from it.

        By default, its prefix counts as cached if one process would have had room for it.
        """
        self.timeline = result.timeline
        self._played_stage = task.stage
        if cached_steps is None:
            cached_steps = min(result.prefix_steps, task.cached_steps)
        cost = result.steps - cached_steps + REPLAYED_STEP_COST * (1 + result.actions)
        cost += self._charges[task.stage] + result.library_work
        self.spent += cost
        self._limits[task.stage] -= cost
        self._spent_in[task.stage] += cost
        self._visits_in[task.stage] += 1
        self._rejected_openings += result.is_rejected
        self._add_openings(result.openings)
        self._advance_slot(task, result)
        if result.is_played:
            self._coverage.count(task, result)
        self._add_extensions(task, result)

    def _advance_slot(self, task: Task, result: VisitResult) -> None:
        """Queue the task again if its slot has further disturbances."""
        if result.candidates is not None:
            task.choices = list(result.candidates)
            self._slot_sizes.setdefault(task.shape, []).append(task.left)
        if not result.is_tried:
            return
        assert task.choices is not None
        task.visits += 1
        for each in result.revealed:
            assert isinstance(each, RuleChoice)
            task.calls[each.rule] += 1
            if task.calls[each.rule] < MAX_CALLS_PER_RULE:
                task.choices.append(each)
        if task.left:
            self._queue.put_back(task)

    # The tasks that follow from a visit.

    def _add_extensions(self, parent: Task, result: VisitResult) -> None:
        timeline = result.timeline
        cached_steps = float(result.prefix_steps)
        if parent.stage is SearchStage.SINGLES and self._cached_actions <= MAX_CACHED_STEPS:
            self._cached_actions += result.actions - result.prefix_actions
            cached_steps = inf
        if len(timeline.disturbances) < max(self._max_disturbances, 1):
            for slot in result.slots:
                stage = _stage_of(slot, timeline)
                is_last = stage is SearchStage.PAIRS or self._has_only_singles
                slot = evolve(slot, is_last=is_last)
                self._queue.add_slot(Task(stage, timeline, slot, cached_steps))
        if result.places is not None:
            self._open_call(parent, timeline, result.places, cached_steps)
        has_injection = bool(timeline.injected())
        stage = SearchStage.REPAIRS if has_injection else SearchStage.VARIATIONS
        rank = InjectionPriority.BUSY if has_injection else InjectionPriority.TIMER
        for order, each in enumerate(result.variations):
            self._queue.add_timeline(Task(stage, each, cached_steps=cached_steps), rank, order)

    def _open_call(
        self, parent: Task, timeline: Timeline, places: CallPlaces, cached_steps: float
    ) -> None:
        """Queue the injections, early repairs and delays inside the last call of a timeline.

        After another disturbance, a call is opened only at the first moment that has its path.
        """
        *before, (point, call) = timeline.disturbances
        assert isinstance(call, RuleChoice)
        is_alone = parent.stage is SearchStage.SINGLES
        key = timeline.opening, tuple(each for _, each in before), call, places.path
        if key in self._opened_calls and not is_alone:
            return
        self._opened_calls.add(key)
        prefix = evolve(timeline, disturbances=tuple(before))

        size = len(timeline.disturbances) + len(timeline.injected())
        if places.is_procedure:  # its call counts as no disturbance
            size -= 1
        if size < self._max_disturbances:
            stage = SearchStage.INSIDE if is_alone else SearchStage.INSIDE_PAIRS
            rank = InjectionPriority.TIMER
            # A rule that needs an earlier disturbance has had no injection yet, so it is first.
            if is_alone or call.rule not in self._coverage.opened_rules:
                rank = InjectionPriority.MAIN
                self._coverage.injections.expect(places.groups)
            slot = Slot(point, rank, is_last=size + 1 == self._max_disturbances)
            for group in places.groups:
                self._queue.add_slot(Task(stage, prefix, slot, choices=[call], group=group))

        if places.repairs:
            rank = InjectionPriority.MAIN if places.has_failed_call else InjectionPriority.TIMER
            task = Task(SearchStage.REPAIRS, prefix, Slot(point, rank), cached_steps)
            task.choices = [call.with_injection(each) for each in places.repairs]
            self._queue.add_slot(task)

        if is_alone or call.rule not in self._delayed_rules:
            delays = places.delays if timeline.assumptions == LUCKIEST else places.delays[-1:]
            for each in delays:
                self._delayed_rules.add(call.rule)
                self._queue.add_delayed(prefix.then(point, call.with_injection(each)))

    def _add_openings(self, picks: Iterable[tuple[int, ...]]) -> None:
        """Queue openings up to the limit, and keep the rest to replace those that are rejected.

        An *opening* is a combination of arguments for a machine's initializers.
        """
        self._spare_openings.extend(picks)
        limit = min(MAX_INITIALIZER_COMBINATIONS + self._rejected_openings, MAX_CALLS_PER_RULE)
        while self._spare_openings and self._openings < limit:
            self._openings += 1
            opening = self._spare_openings.popleft()
            timeline = Timeline(opening, assumptions=self.timeline.assumptions)
            task = Task(SearchStage.SINGLES, timeline)
            self._queue.add_timeline(task, InjectionPriority.MAIN, order=-1)  # before any slot


def _stage_of(slot: Slot, timeline: Timeline) -> SearchStage:
    """Return the stage in which a timeline gets a further disturbance in this slot."""
    if timeline.disturbances:
        return SearchStage.PAIRS if slot.job is None else SearchStage.RETRIES
    if slot.job is not None or slot.rank is InjectionPriority.MAIN:
        return SearchStage.SINGLES
    return SearchStage.VARIATIONS
