"""Enumerates timelines: no disturbance, each single one, its variations, and then pairs.

Timelines are found by playing them. Each one that has played out offers *slots*: places for one
more disturbance. The search visits the slots of a stage in turn and tries one disturbance per
visit, so a search that stops at its limit has sampled all of them evenly. It is deterministic.

Other processes may play the :meth:`~TimelineSearch.upcoming` visits ahead of time. The search takes
their results in its own order, so it is the same with any number of processes.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import contextmanager
from heapq import heappop, heappush
from math import inf
from random import Random
from typing import Self, TypeAlias

from attrs import define, evolve, field

from wavetank.core.runs.step_cache import StepCache
from wavetank.core.support.brief import briefly, joined, with_brief
from wavetank.invariants.plurals import format_count
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.search.assumptions.corners import Peer
from wavetank.search.timelines.explored import ExploredStates
from wavetank.search.timelines.inside_rules import (
    CallPlaces,
    InjectionCounts,
    InjectionGroup,
    Tier,
    kind_of,
)
from wavetank.search.timelines.peers import among_several
from wavetank.search.timelines.playback import InjectionPriority
from wavetank.search.timelines.target import TimelineTarget, Unfinished
from wavetank.search.timelines.timeline import Disturbance, RuleChoice, Timeline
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

SINGLES_NOUN = with_brief("single disturbances", "single faults or operations")

_STAGE_TITLES = {
    SearchStage.SINGLES: with_brief("singles", "single events"),
    SearchStage.RETRIES: "Job retries",
    SearchStage.INSIDE: "inside rules",
    SearchStage.REPAIRS: "early repairs",
    SearchStage.VARIATIONS: "other timings",
    SearchStage.PAIRS: "pairs",
    SearchStage.INSIDE_PAIRS: "pairs inside rules",
    SearchStage.DELAYS: "time between calls",
}

KEY_INJECTIONS = SearchStage.INSIDE - 0.5
"""The position among the stages of the injections that cover each line and each role."""

_DELAYS_POSITION = SearchStage.INSIDE + 0.5

MAIN_PAIRS = SearchStage.VARIATIONS - 0.5
"""The position among the stages of the pairs at the main places, if they are played early."""


@define(eq=False)
class _Task:
    """A ``timeline`` to play, or one of its slots with the ``choices`` of disturbance there.

    - ``number``: its position among all tasks of the search.
    - ``cached_steps``: the most small steps of its prefix that count as cached.
    - ``choices``: None until a visit has listed them.
    - ``group``: if given, the only choice is a call, which gets each of these injections.
    """

    number: int
    stage: SearchStage
    timeline: Timeline
    slot: Slot | None = None
    cached_steps: float = inf
    choices: list[Disturbance] | None = None
    group: InjectionGroup | None = None
    calls: Counter[str] = field(factory=Counter)
    visits: int = 0

    @property
    def left(self) -> int:
        """The number of listed disturbances that have not been tried."""
        return len(self.group.events if self.group else self.choices or ()) - self.visits

    @property
    def ordered_group(self) -> InjectionGroup | None:
        """Its group, if that has the first injections of a rule. Others are sampled at random."""
        return self.group if self.slot and self.slot.rank is InjectionPriority.MAIN else None

    @property
    def shape(self) -> tuple[object, ...]:
        """What slots with a similar number of disturbances have in common."""
        assert self.slot is not None
        slot = self.slot
        return self.stage, slot.actor is None, slot.point.small_steps is None, slot.job is None

    def visit(self, ahead: int = 0) -> Visit:
        """Return its next visit, or the one that many after it."""
        index = self.visits + ahead
        disturbance = self.choices[0 if self.group else index] if self.choices else None
        if self.group and isinstance(disturbance, RuleChoice):
            disturbance = disturbance.with_injection(self.group.injection(index))
        return Visit((self.number, index), self.stage, self.timeline, self.slot, disturbance)


_Entry: TypeAlias = tuple[tuple[float, ...], int, _Task]


@define
class TimelineCoverage:
    """How many timelines of each stage were ``played``, and how many were ``left``.

    - ``singles``: the distinct disturbances that were played alone.
    - ``is_estimate``: the stages for which ``left`` is extrapolated.
    - ``jobs``: the keys of the Jobs and CronJobs that were disturbed at an end of their run.
    - ``most_attempts``: the most attempts of one Job that a timeline has disturbed.
    - ``has_repeated``, ``has_left_job_running``: whether that is so of any :class:`VisitResult`.
    - ``injections``: those of the stage ``INSIDE``.
    - ``opened_rules``: the rules that got an injection in any stage.
    - ``injected_kinds``: each rule with each kind of event that it got.
    - ``singles_of``: for each pod and host, the timelines in which it started or stopped.
    - ``peers``: the same without the timelines in which no other one did.
    - ``peers_of_rules``: those of the visits that called a rule, in order.
    """

    played: Counter[SearchStage] = field(factory=Counter)
    left: Counter[SearchStage] = field(factory=Counter)
    singles: set[Disturbance] = field(factory=set)
    is_estimate: set[SearchStage] = field(factory=set)
    jobs: set[str] = field(factory=set)
    most_attempts: int = 0
    has_repeated: bool = False
    has_left_job_running: bool = False
    injections: InjectionCounts = field(factory=InjectionCounts)
    opened_rules: set[str] = field(factory=set)
    injected_kinds: set[tuple[str, str]] = field(factory=set)
    peers: dict[Peer, list[Timeline]] = field(factory=dict)
    peers_of_rules: dict[Peer, None] = field(factory=dict)
    singles_of: dict[Peer, list[Timeline]] = field(factory=dict)

    @property
    def is_complete(self) -> bool:
        """Whether the search played every timeline."""
        # Unary plus drops the counts that are not positive.
        return not +self.left

    def describe(self) -> str:
        """Return a phrase such as ``all 6 single disturbances and 212 of 212 pairs``."""
        singles = self.describe_singles()
        if not self.played[SearchStage.SINGLES] or not (
            self.singles or self.left[SearchStage.SINGLES]
        ):
            return singles
        if self.played[SearchStage.RETRIES] or self.left[SearchStage.RETRIES]:
            singles = joined(
                singles, f", {self.format_progress(SearchStage.RETRIES)} sequences of Job retries"
            )
        if self.played[SearchStage.VARIATIONS] or self.left[SearchStage.VARIATIONS]:
            singles = joined(
                singles, f" (and {self.format_progress(SearchStage.VARIATIONS)} other timings)"
            )
        if not self.played[SearchStage.PAIRS] and not self.left[SearchStage.PAIRS]:
            return singles
        return joined(singles, f" and {self.format_progress(SearchStage.PAIRS)} pairs")

    def describe_singles(self) -> str:
        """Return a phrase such as ``all 6 single disturbances``."""
        count, is_cut_short = len(self.singles), self.left[SearchStage.SINGLES]
        if not self.played[SearchStage.SINGLES]:
            return "none was completed within the limit" if is_cut_short else "none could be played"
        if is_cut_short:
            return joined(f"{self.format_progress(SearchStage.SINGLES, count)} ", SINGLES_NOUN)
        if not count:
            return with_brief(
                "the undisturbed run; no disturbance is possible", "the undisturbed run"
            )
        if count == 1:
            return with_brief("the one disturbance", "the one fault or operation")
        return joined(f"all {count:,} ", SINGLES_NOUN)

    def describe_progress(self) -> str:
        """Return a phrase such as ``singles 12 of 12, pairs 4 of 9``, in timelines."""
        titles = _STAGE_TITLES.items()
        begun = (
            (stage, title) for stage, title in titles if self.played[stage] or self.left[stage]
        )
        phrases = (joined(title, f" {self.format_progress(stage)}") for stage, title in begun)
        return joined(*phrases, separator=", ")

    def format_progress(self, stage: SearchStage, played: int | None = None) -> str:
        """Return a phrase such as ``40 of about 900``."""
        played = self.played[stage] if played is None else played
        total = played + self.left[stage]
        if stage in self.is_estimate:
            # An estimate is rounded to two significant digits.
            return f"{played:,} of about {max(int(float(f'{total:.2g}')), played + 1):,}"
        return f"{played:,} of {total:,}"

    def __str__(self) -> str:
        return f"{format_count(self.played.total(), 'timeline')}: {self.describe()}"


class TimelineSearch:
    """The search of one test or hunt.

    - ``steps``: the unit of the stages' limits, in small steps (``STAGE_SHARES``).
    - ``max_disturbances``: 1 leaves out the pairs. It also limits the sequences of Job retries.
    - ``assumptions``: those of the subjects, which each timeline records.
    - ``later_share``: the share of their usual limits that other timings and pairs get. With 0,
      only singles are played.
    - ``is_shareable``: whether other processes may play its visits. Each slot then has its own
      random numbers, and a visit's cost does not depend on what ``known`` really holds.
    - ``has_early_pairs``: whether the pairs at the main places come before the other timings.
    - ``known``: the step cache that all subjects must use.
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
        self._has_early_pairs = has_early_pairs
        self.known, self.timeline = StepCache(), Timeline(assumptions=assumptions)
        self._explored = ExploredStates()
        self._limits = {
            stage: share * steps * (later_share if stage else 1)
            for stage, share in STAGE_SHARES.items()
        }
        if later_share:  # a Job has its longest run under the assumptions with a small share
            self._limits[SearchStage.RETRIES] /= later_share
        self._has_only_singles = not later_share
        self.is_shareable, self._max_disturbances = is_shareable, max_disturbances
        self._random = None if is_shareable else Random(0)
        self._queue: list[_Entry] = []
        self._skipped: list[_Entry] = []
        self._unfinished: Counter[SearchStage] = Counter()
        self._coverage = TimelineCoverage()
        self._slot_sizes: dict[tuple[object, ...], list[int]] = {}
        self._costs: dict[SearchStage, tuple[float, int]] = {}
        self._serial = self._openings = self._rejected_openings = self._cached_actions = 0
        self._opened_calls: set[Hashable] = set()
        self._delayed_rules: Counter[str] = Counter()
        self._spare_openings: deque[tuple[int, ...]] = deque()
        self.spent = 0.0
        self.assured: dict[Tier, float] = {}
        self._pause_at = inf
        self._played_stage = SearchStage.SINGLES
        self._last_stage: float = max(SearchStage)
        self._add_openings([()])

    def play_only(self, singles: Iterable[Timeline]) -> None:
        """Repeat single disturbances of another search, in place of enumerating all."""
        self._queue.clear()
        for each in singles:
            timeline = evolve(each, assumptions=self.timeline.assumptions)
            task = _Task(self._serial, SearchStage.SINGLES, timeline)
            self._enqueue((task.stage, InjectionPriority.MAIN, 0), task)

    def continue_until(self, last_stage: float, steps: float = inf) -> Self:
        """Let iteration pause after a stage or ``MAIN_PAIRS``, or after this many further steps."""
        self._last_stage, self._pause_at = last_stage, self.spent + steps
        return self

    def __iter__(self) -> Iterator[Callable[[TimelineTarget], None]]:
        """Yield functions that each play the next timeline on a new subject.

        What the subject raises passes through them, and ``timeline`` then says what was played.
        """
        while self._has_next():
            task = heappop(self._queue)[2]
            yield lambda subject, task=task: self._play(subject, task.stage, task)  # type: ignore[misc]

    def _has_next(self) -> bool:
        """Set aside the tasks of a stage that has reached its limit. Return whether any is left."""
        while self._queue and not self._may_play(self._queue[0][2], self._limits):
            self._skipped.append(heappop(self._queue))
        is_due = bool(self._queue) and self._queue[0][0][0] <= self._last_stage
        return is_due and self.spent < self._pause_at

    def _may_play(self, task: _Task, limits: dict[SearchStage, float]) -> bool:
        group = task.ordered_group
        assured = self.assured.get(group.tier, 0) if group else 0
        return limits[task.stage] > 0 or self._costs.get(task.stage, (0.0, 0))[1] < assured

    def upcoming(self) -> Iterator[Visit]:
        """Yield the next visit, and then those that will probably follow within the limits.

        The search must not advance while this iterator is in use.
        """
        if not self._has_next():
            return
        queue, limits = self._queue, dict(self._limits)
        limits[queue[0][2].stage] = min(limits[queue[0][2].stage], self._pause_at - self.spent)
        # Walks the heap in order. Each item has an entry's index, and the visits of it so far.
        frontier = [(*queue[0][:2], 0, 0)]
        while frontier:
            key, serial, index, ahead = heappop(frontier)
            task = queue[index][2]
            if not self._may_play(task, limits) or key[0] > self._last_stage:
                return
            yield task.visit(ahead)
            cost, count = self._costs.get(task.stage, (0.0, 1))
            limits[task.stage] -= cost / count
            for child in () if ahead else range(2 * index + 1, min(2 * index + 3, len(queue))):
                heappush(frontier, (*queue[child][:2], child, 0))
            if ahead + 1 < task.left:
                key = self._priority(task, task.visits + ahead + 1)
                heappush(frontier, (key, serial + self._serial, index, ahead + 1))

    def accept(self, result: VisitResult) -> None:
        """Advance by the first of the :meth:`upcoming` visits, which was played elsewhere."""
        self._record(heappop(self._queue)[2], result)

    @property
    def stage(self) -> SearchStage | None:
        """The stage of the next timeline, or None if the search has ended or reached its limits."""
        return self._queue[0][2].stage if self._queue else None

    def describe_stage(self) -> str:
        """Return a phrase such as ``pairs`` for the timeline that was played last."""
        return briefly([_STAGE_TITLES[self._played_stage]])[0]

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
        while self._skipped:
            heappush(self._queue, self._skipped.pop())
        return bool(self._queue)

    def coverage(self) -> TimelineCoverage:
        """Return what has been played so far, and what has not."""
        left = self._unfinished.copy()
        is_estimate = set()
        means = {shape: round(sum(sizes) / len(sizes)) for shape, sizes in self._slot_sizes.items()}
        for _, _, task in (*self._skipped, *self._queue):
            if task.slot is None:
                left[task.stage] += 1
            elif task.choices is not None:
                left[task.stage] += task.left
            else:
                size = means[task.shape] if task.shape in means else self._guess_size(task.slot)
                left[task.stage] += max(size, 1)
                is_estimate.add(task.stage)
        if left[SearchStage.SINGLES]:
            is_estimate |= {stage for stage in SearchStage if stage and left[stage]}
        return evolve(self._coverage, left=left, is_estimate=is_estimate)

    def _guess_size(self, slot: Slot) -> int:
        """Return the likely number of disturbances in a slot of a shape that was never listed."""
        if slot.point.small_steps is not None or slot.job is not None:
            return 1
        return max(len(self._coverage.singles), 1) // (2 if slot.actor else 1)

    def _play(self, subject: TimelineTarget, stage: SearchStage, task: _Task) -> None:
        player = VisitPlayer(task.visit(), self.known, self._random, self._explored)
        replayed = self.known.replayed_steps
        try:
            player.play(subject)
        except (Unfinished, KeyboardInterrupt):
            player.result.is_played = False
            self._unfinished[stage] += 1
            raise
        finally:
            cached = None if self.is_shareable else self.known.replayed_steps - replayed
            self._record(task, player.result, cached)

    def _record(self, task: _Task, result: VisitResult, cached_steps: float | None = None) -> None:
        """Charge for a visit and count it, and queue what follows from it.

        By default, its prefix counts as cached if one process would have had room for it.
        """
        self.timeline = result.timeline
        self._played_stage = task.stage
        if cached_steps is None:
            cached_steps = min(result.prefix_steps, task.cached_steps)
        cost = result.steps - cached_steps + REPLAYED_STEP_COST * (1 + result.actions)
        self._limits[task.stage] -= cost
        self.spent += cost
        total, count = self._costs.get(task.stage, (0.0, 0))
        self._costs[task.stage] = total + cost, count + 1
        self._rejected_openings += result.is_rejected
        self._add_openings(result.openings)
        self._advance_slot(task, result)
        if result.is_played:
            self._count(task, result)
        self._add_extensions(task, result)

    def _count(self, task: _Task, result: VisitResult) -> None:
        coverage, disturbances = self._coverage, result.timeline.disturbances
        coverage.played[task.stage] += 1
        coverage.has_repeated |= result.has_repeated
        coverage.has_left_job_running |= result.has_left_job_running
        last = disturbances[-1][1] if disturbances else None
        for peer in result.peers:
            coverage.singles_of.setdefault(peer, []).append(result.timeline)
        peers = among_several(result.peers)
        for peer in peers:
            coverage.peers.setdefault(peer, []).append(result.timeline)
        if isinstance(last, RuleChoice):
            coverage.peers_of_rules |= dict.fromkeys(peers)
        if isinstance(last, RuleChoice) and last.inside:
            if task.stage not in (SearchStage.REPAIRS, SearchStage.DELAYS):
                coverage.opened_rules.add(last.rule)
            coverage.injected_kinds.add((last.rule, kind_of(last.inside[-1])))
            if task.ordered_group:
                coverage.injections.cover(task.ordered_group)
            if task.stage is SearchStage.INSIDE:
                coverage.injections.add(last.rule, last.inside[-1])
        elif task.slot is not None and len(disturbances) == 1:
            coverage.singles.add(disturbances[0][1])
        if task.slot is not None and task.slot.job is not None:
            coverage.jobs.add(task.slot.job.workload)
            coverage.most_attempts = max(coverage.most_attempts, len(disturbances))

    def _advance_slot(self, task: _Task, result: VisitResult) -> None:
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
        if task.left and task.stage is SearchStage.PAIRS:
            # It takes no new number, so the early pairs do not change the samples of later tasks.
            heappush(self._queue, (self._priority(task, task.visits), task.number, task))
        elif task.left:
            self._enqueue(self._priority(task, task.visits), task)

    def _add_extensions(self, parent: _Task, result: VisitResult) -> None:
        timeline, cached_steps = result.timeline, float(result.prefix_steps)
        if parent.stage is SearchStage.SINGLES and self._cached_actions <= MAX_CACHED_STEPS:
            self._cached_actions += result.actions - result.prefix_actions
            cached_steps = inf
        is_full = len(timeline.disturbances) >= max(self._max_disturbances, 1)
        for slot in () if is_full else result.slots:
            if slot.job is not None:
                stage = SearchStage.RETRIES if timeline.disturbances else SearchStage.SINGLES
            elif timeline.disturbances:
                stage = SearchStage.PAIRS
            else:
                is_main = slot.rank is InjectionPriority.MAIN
                stage = SearchStage.SINGLES if is_main else SearchStage.VARIATIONS
            is_last = stage is SearchStage.PAIRS or self._has_only_singles
            task = _Task(self._serial, stage, timeline, evolve(slot, is_last=is_last), cached_steps)
            self._enqueue(self._priority(task, 0), task)
        if result.places is not None:
            self._open_call(parent, timeline, result.places, cached_steps)
        stage = SearchStage.REPAIRS if timeline.injected() else SearchStage.VARIATIONS
        rank = InjectionPriority.BUSY if timeline.injected() else InjectionPriority.TIMER
        for number, each in enumerate(result.variations):
            task = _Task(self._serial, stage, each, None, cached_steps)
            self._enqueue((stage, rank, number), task)

    def _open_call(
        self, parent: _Task, timeline: Timeline, places: CallPlaces, cached_steps: float
    ) -> None:
        """Queue the injections inside the last call of a timeline.

        After another disturbance, a call is opened only at the first moment that has its path.
        """
        *before, (point, call) = timeline.disturbances
        size = len(timeline.disturbances) + len(timeline.injected()) - places.is_procedure
        key = timeline.opening, tuple(each for _, each in before), call, places.path
        is_alone = parent.stage is SearchStage.SINGLES
        if key in self._opened_calls and not is_alone:
            return
        self._opened_calls.add(key)
        stage = SearchStage.INSIDE if is_alone else SearchStage.INSIDE_PAIRS
        assert isinstance(call, RuleChoice)
        # A rule that needs an earlier disturbance has had no injection yet, so it is first.
        is_new = is_alone or call.rule not in self._coverage.opened_rules
        prefix = evolve(timeline, disturbances=tuple(before))
        if size < self._max_disturbances:
            rank = InjectionPriority.MAIN if is_new else InjectionPriority.TIMER
            slot = Slot(point, rank, is_last=size + 1 == self._max_disturbances)
            self._coverage.injections.expect(places.groups if is_new else ())
            for group in places.groups:
                task = _Task(self._serial, stage, prefix, slot, choices=[call], group=group)
                self._enqueue(self._priority(task, 0), task)
        if places.repairs:
            rank = InjectionPriority.MAIN if places.has_failed_call else InjectionPriority.TIMER
            task = _Task(self._serial, SearchStage.REPAIRS, prefix, Slot(point, rank), cached_steps)
            task.choices = [call.with_injection(each) for each in places.repairs]
            self._enqueue(self._priority(task, 0), task)
        if is_alone or call.rule not in self._delayed_rules:
            delays = places.delays if timeline.assumptions == LUCKIEST else places.delays[-1:]
            for each in delays:
                delayed = prefix.then(point, call.with_injection(each))
                self._add_delayed(call.rule, delayed)

    def _add_delayed(self, rule: str, timeline: Timeline) -> None:
        """Queue a timeline with delays. Its number is negative, so other samples stay the same."""
        self._delayed_rules[rule] += 1
        count = self._delayed_rules.total()
        task = _Task(-count, SearchStage.DELAYS, timeline, cached_steps=0)
        heappush(self._queue, ((_DELAYS_POSITION, count), task.number, task))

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
            task = _Task(self._serial, SearchStage.SINGLES, timeline)
            self._enqueue((task.stage, InjectionPriority.MAIN, -1), task)

    def _priority(self, task: _Task, visits: int) -> tuple[float, ...]:
        """Within a stage and rank, the least visited slots come first.

        One before a timer or after a failover is a visit ahead of the others.
        """
        assert task.slot is not None
        if group := task.ordered_group:
            is_key = task.stage is SearchStage.INSIDE and group.tier is not Tier.SAMPLE
            return KEY_INJECTIONS if is_key else task.stage, task.slot.rank, *group.priority(visits)
        draw = 0.0
        if task.stage is not SearchStage.SINGLES:
            draw = (self._random or Random(task.number << 32 | visits)).random()
        slot = task.slot
        is_main_pair = task.stage is SearchStage.PAIRS and slot.rank is InjectionPriority.MAIN
        position = MAIN_PAIRS if is_main_pair and self._has_early_pairs else task.stage
        return position, slot.rank, visits + draw - bool(slot.due or slot.is_failover)

    def _enqueue(self, key: tuple[float, ...], task: _Task) -> None:
        self._serial += 1
        heappush(self._queue, (key, self._serial, task))
