"""Enumerates timelines: no disturbance, each single one, its variations, and then pairs.

Timelines are found by playing them. Each one that has played out offers *slots*: places for one
more disturbance. The search visits the slots of a stage in turn and tries one disturbance per
visit, so a search that stops at its limit has sampled all of them evenly. It is deterministic.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Iterable, Iterator
from enum import IntEnum
from heapq import heappop, heappush
from math import inf
from random import Random

from attrs import define, evolve, field

from wavetank.core.runs.fair_schedule import Order
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.runs.step_failures import small_steps_checked
from wavetank.core.support.round_robin import interleave
from wavetank.invariants.deadlines.repairs import plane_of
from wavetank.invariants.plurals import format_count
from wavetank.model.cluster.controller_registry import KUBELET
from wavetank.model.interface import Action
from wavetank.search.timelines.disturbances import (
    is_as_before,
    possible_disturbances,
    request_faults,
    stopped_by,
)
from wavetank.search.timelines.playback import (
    Places,
    Rank,
    advance_to,
    disturb,
    play_disturbances,
    play_out,
    play_out_pair,
)
from wavetank.search.timelines.target import Subject, Unfinished
from wavetank.search.timelines.timeline import Disturbance, Heal, Point, RuleChoice, Timeline

MAX_OPENINGS = 4
"""Most combinations of arguments with which a machine's initializers are called."""

MAX_CALLS_PER_RULE = 24
"""Most combinations of arguments with which one rule is called at one place."""

MAX_KEPT_STEPS = 12_000
"""Most steps that are cached for the timelines that continue them."""

REPLAYED_STEP_COST = 0.25
"""The cost of an action, besides the small steps that it executes if it is not cached."""


class Stage(IntEnum):
    """The parts of the search, in order. Each has its own step limit."""

    SINGLES = 0
    VARIATIONS = 1
    PAIRS = 2


STAGE_SHARES = {Stage.SINGLES: 6.0, Stage.VARIATIONS: 1.5, Stage.PAIRS: 2.0}
"""Each stage's step limit, as a multiple of the search's ``steps``."""


@define(eq=False)
class _Slot:
    """A ``point`` of a ``timeline``, with the disturbances that are left once they are listed.

    ``actor`` and ``due`` are as in :class:`Places`.
    """

    timeline: Timeline
    point: Point
    rank: Rank
    stage: Stage
    actor: str | None = None
    due: str = ""
    left: deque[Disturbance] | None = None
    calls: Counter[str] = field(factory=Counter)
    visits: int = 0

    @property
    def shape(self) -> tuple[Stage, bool, bool]:
        """What slots with a similar number of disturbances have in common."""
        return self.stage, self.actor is None, self.point.small_steps is None


@define
class TimelineCoverage:
    """How many timelines of each stage were ``played``, and how many were ``left``.

    - ``singles``: the distinct disturbances that were played alone.
    - ``is_estimate``: the stages for which ``left`` is extrapolated.
    """

    played: Counter[Stage] = field(factory=Counter)
    left: Counter[Stage] = field(factory=Counter)
    singles: set[Disturbance] = field(factory=set)
    is_estimate: set[Stage] = field(factory=set)

    @property
    def is_complete(self) -> bool:
        """Whether the search played every timeline."""
        return not +self.left

    def describe(self) -> str:
        """Return a phrase such as ``all 6 single disturbances and 212 of 212 pairs``."""
        count = len(self.singles)
        if not self.played[Stage.SINGLES]:
            is_cut_short = self.left[Stage.SINGLES]
            return "none was completed within the limit" if is_cut_short else "none could be played"
        if not count and not self.left[Stage.SINGLES]:
            return "the undisturbed run; no disturbance is possible"
        if self.left[Stage.SINGLES]:
            singles = f"{self._share(Stage.SINGLES, count)} single disturbances"
        else:
            singles = f"all {count:,} single disturbances" if count > 1 else "the one disturbance"
        if self.played[Stage.VARIATIONS] or self.left[Stage.VARIATIONS]:
            singles += f" (and {self._share(Stage.VARIATIONS)} other timings)"
        if not self.played[Stage.PAIRS] and not self.left[Stage.PAIRS]:
            return singles
        return f"{singles} and {self._share(Stage.PAIRS)} pairs"

    def _share(self, stage: Stage, played: int | None = None) -> str:
        played = self.played[stage] if played is None else played
        total = played + self.left[stage]
        if stage in self.is_estimate:
            return f"{played:,} of about {max(int(float(f'{total:.2g}')), played + 1):,}"
        return f"{played:,} of {total:,}"

    def __str__(self) -> str:
        return f"{format_count(self.played.total(), 'timeline')}: {self.describe()}"


class TimelineSearch:
    """The search of one test or hunt.

    - ``steps``: the unit of the stages' limits, in small steps (``STAGE_SHARES``).
    - ``max_disturbances``: 1 leaves out the pairs.
    - ``known``: the step cache that all subjects must use.
    - ``timeline``: the one that is being played, or was played last.
    """

    def __init__(self, steps: int, max_disturbances: int = 2) -> None:
        self.known, self.timeline = StepCache(), Timeline()
        self._limits = {stage: share * steps for stage, share in STAGE_SHARES.items()}
        self._max_disturbances, self._random = max_disturbances, Random(0)
        self._queue: list[tuple[tuple[float, ...], int, _Slot | Timeline]] = []
        self._skipped: list[tuple[tuple[float, ...], int, _Slot | Timeline]] = []
        self._unfinished: Counter[Stage] = Counter()
        self._coverage = TimelineCoverage()
        self._listed: dict[tuple[Stage, bool, bool], list[int]] = {}
        self._serial = self._openings = self._rejected_openings = 0
        self._spare_openings: deque[tuple[int, ...]] = deque()
        self._add_openings([()])

    def __iter__(self) -> Iterator[Callable[[Subject], None]]:
        """Yield functions that each play the next timeline on a new subject.

        What the subject raises passes through them, and ``timeline`` then says what was played.
        """
        while self._queue:
            (number, *_), _, task = entry = heappop(self._queue)
            stage = Stage(int(number))
            if self._limits[stage] <= 0:
                self._skipped.append(entry)
                continue
            yield lambda subject, stage=stage, task=task: self._play(subject, stage, task)  # type: ignore[misc]

    @property
    def stage(self) -> Stage | None:
        """The stage of the next timeline, or None if the search has ended or reached its limits."""
        return Stage(int(self._queue[0][0][0])) if self._queue else None

    def lift_limit(self, stage: Stage) -> None:
        """Let a stage run to its end, for a caller that stops the search itself."""
        self._limits[stage] = inf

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
        for key, _, task in (*self._skipped, *self._queue):
            stage = Stage(int(key[0]))
            if isinstance(task, Timeline):
                left[stage] += 1
            elif task.left is not None:
                left[stage] += len(task.left)
            else:
                sizes = self._listed.get(task.shape) or [self._guess_size(task)]
                left[stage] += max(round(sum(sizes) / len(sizes)), 1)
                is_estimate.add(stage)
        if left[Stage.SINGLES]:
            is_estimate |= {stage for stage in Stage if stage and left[stage]}
        return evolve(self._coverage, left=left, is_estimate=is_estimate)

    def _guess_size(self, slot: _Slot) -> int:
        """Return the likely number of disturbances in a slot of a shape that was never listed."""
        singles = max(len(self._coverage.singles), 1)
        return 1 if slot.point.small_steps is not None else singles // (2 if slot.actor else 1)

    def _play(self, subject: Subject, stage: Stage, task: _Slot | Timeline) -> None:
        steps, actions = small_steps_checked(), len(subject.run.actions)
        played, singles = self._coverage.played[stage], len(self._coverage.singles)
        self.known.is_frozen = stage is not Stage.SINGLES or len(self.known) > MAX_KEPT_STEPS
        try:
            if isinstance(task, _Slot):
                self._visit(subject, task)
            elif stage is Stage.SINGLES:
                self._play_undisturbed(subject, task)
            else:
                self.timeline = task
                self._coverage.played[stage] += 1
                if play_disturbances(subject, task):
                    subject.check_only_claims()
                    play_out(subject, task.order)
                    subject.finish(False)
        except (Unfinished, KeyboardInterrupt):
            self._coverage.played[stage] = played
            if len(self._coverage.singles) > singles:
                self._coverage.singles.remove(self.timeline.disturbances[-1][1])
            self._unfinished[stage] += 1
            raise
        finally:
            replayed = REPLAYED_STEP_COST * (1 + len(subject.run.actions) - actions)
            self._limits[stage] -= small_steps_checked() - steps + replayed

    def _play_undisturbed(self, subject: Subject, timeline: Timeline) -> None:
        self.timeline = timeline
        others = subject.begin(timeline.opening)
        self._rejected_openings += subject.is_abandoned
        self._add_openings(others)
        if not subject.is_abandoned:
            self._coverage.played[Stage.SINGLES] += 1
            self._play_and_offer(subject, Rank.MAIN)

    def _visit(self, subject: Subject, slot: _Slot) -> None:
        """Play the slot's next disturbance."""
        self.timeline = slot.timeline
        if not play_disturbances(subject, slot.timeline):
            return
        request = advance_to(subject, slot.point)
        if slot.left is None:
            slot.left = deque(self._candidates(subject, slot, request))
        if not slot.left:
            return
        disturbance = slot.left.popleft()
        self.timeline = slot.timeline.then(slot.point, disturbance)
        try:
            revealed = disturb(subject, disturbance)
            for each in revealed or ():
                assert isinstance(each, RuleChoice)
                slot.calls[each.rule] += 1
                if slot.calls[each.rule] < MAX_CALLS_PER_RULE:
                    slot.left.append(each)
        finally:
            slot.visits += 1
            if slot.left:
                self._add_slot(slot)
        if revealed is None or subject.is_abandoned:
            return
        self._coverage.played[slot.stage] += 1
        if slot.stage is not Stage.SINGLES:
            subject.check_only_claims()
        if slot.stage is Stage.PAIRS:
            play_out_pair(subject)
            subject.finish(False)
        else:
            self._coverage.singles.add(disturbance)
            self._play_and_offer(subject, slot.rank)

    def _candidates(
        self, subject: Subject, slot: _Slot, request: Action | None
    ) -> Iterable[Disturbance]:
        """Return the disturbances that are possible here, with their kinds in turn.

        Before a timer, those that stop its process are first.
        """
        run = subject.run
        if slot.point.small_steps is not None:
            actions = request_faults(subject.rules, run.world, getattr(request, "process", ""))
        else:
            actions = possible_disturbances(subject.rules, run.world)
        kinds: dict[object, list[Disturbance]] = {}
        for choice in subject.rule_choices() if request is None else ():
            kinds[choice.rule] = [choice]
        for action in actions:
            if slot.actor is None or not is_as_before(action, slot.actor):
                kinds.setdefault(type(action), []).append(action)
        groups = list(kinds.values())
        self._listed.setdefault(slot.shape, []).append(sum(map(len, groups)))
        if slot.stage is not Stage.SINGLES:
            self._random.shuffle(groups)
            for each in groups:
                self._random.shuffle(each)
        return sorted(interleave(map(iter, groups)), key=lambda e: stopped_by(e) != slot.due)

    def _play_and_offer(self, subject: Subject, rank: Rank) -> None:
        """Play out a timeline of at most one disturbance, and queue those that extend it."""
        timeline, places = self.timeline, Places(subject)
        play_out(subject, places=places)
        subject.finish(rank is Rank.MAIN)
        is_undisturbed = not timeline.disturbances
        for point, own_rank in places.ranks.items():
            where = places.actors.get(point), places.due.get(point, "")
            if is_undisturbed:
                stage = Stage.SINGLES if own_rank is Rank.MAIN else Stage.VARIATIONS
                self._add_slot(_Slot(timeline, point, own_rank, stage, *where))
            elif self._max_disturbances > 1:
                self._add_slot(_Slot(timeline, point, max(rank, own_rank), Stage.PAIRS, *where))
        if rank is Rank.MAIN:
            for number, each in enumerate(_variations(subject, timeline, places)):
                self._add((Stage.VARIATIONS, Rank.TIMER, number), each)

    def _add_openings(self, picks: Iterable[tuple[int, ...]]) -> None:
        """Queue openings up to the limit, and keep the rest to replace those that are rejected."""
        self._spare_openings.extend(picks)
        limit = min(MAX_OPENINGS + self._rejected_openings, MAX_CALLS_PER_RULE)
        while self._spare_openings and self._openings < limit:
            self._openings += 1
            self._add((Stage.SINGLES, Rank.MAIN, -1), Timeline(self._spare_openings.popleft()))

    def _add_slot(self, slot: _Slot) -> None:
        draw = 0.0 if slot.stage is Stage.SINGLES else self._random.random()
        self._add((slot.stage, slot.rank, slot.visits + draw - bool(slot.due)), slot)

    def _add(self, key: tuple[float, ...], task: _Slot | Timeline) -> None:
        self._serial += 1
        heappush(self._queue, (key, self._serial, task))


def _variations(subject: Subject, timeline: Timeline, places: Places) -> Iterator[Timeline]:
    """Yield the timeline with its fault healed early, and with its work in other orders."""
    if places.has_container_steps:
        yield evolve(timeline, order=Order(containers="stop first"))
    if timeline.disturbances:
        yield from (timeline.then(point, Heal()) for point in places.while_down)
    # Without timely heartbeats, a kubelet that works last looks like a lost node.
    is_timely = plane_of(subject.run.world).config.timely_heartbeats
    for name in places.writers if len(places.writers) > 1 else ():
        if is_timely or not name.startswith(KUBELET):
            yield evolve(timeline, order=Order(last=name))
