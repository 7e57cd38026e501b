"""A hunt: random runs of a layer within a budget, until something breaks.

Deterministic from its seed: the same seed makes the same runs in the same order; a budget in
seconds only decides where they stop, shrinking included. What was found is shrunk and returned as
traces. An interrupt (Ctrl-C) ends the hunt and keeps what it has.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from itertools import chain
from math import inf
from random import Random
from typing import Any

from attrs import field, frozen

from wavetank.defects.bank import put_back
from wavetank.defects.defect import Defect
from wavetank.drivers.corpus import Corpus, merged, shelf_of, way_of
from wavetank.drivers.random_walk import episodes
from wavetank.drivers.walks import Walks, pace_of
from wavetank.hunts import WALK
from wavetank.hunts.budget import Budget
from wavetank.hunts.causes import Cause, grouped
from wavetank.hunts.other_drivers import DRIVERS
from wavetank.invariants.checker import Checker
from wavetank.invariants.counted import counted
from wavetank.invariants.invariant import Invariant
from wavetank.model.world import Layer
from wavetank.runs.failure import HANGS_AFTER, NO_STEP_HANGS, SURELY_HANGS_AFTER, watched
from wavetank.runs.run import Run
from wavetank.runs.shrink import shrink
from wavetank.traces.record import trace_of
from wavetank.traces.trace import Trace

EARLY = 4000
"""During so many steps a hunt has twice its share of calm phases."""

POLISH_STEPS = 10_000
POLISH_STEPS_EACH = 500
POLISH_SHRINKS = 6
"""How long to look for a shorter counterexample of the same invariant, once one is shrunk: so many
steps at most, in all and for each step that it still has."""

LEARN_EVERY = 30.0
"""Seconds between two reports of what there is for the corpus."""

SHRINK_LEAST = 3.0
CANONICAL_LEAST = 1.0
"""Seconds to shrink, and to make canonical, also where the budget is spent by then."""

HANG_SHRINK_MOST = 8.0
"""Seconds to shrink a run that ends in a step that hangs: each look at it takes seconds."""


@frozen
class Progress:
    """Where a hunt stands: runs and steps made, seconds gone, and what it is doing.

    ``found``: a counterexample that is new, or ``is_raw``: yet to be shrunk; ``learned``: ways for
    the corpus, now and then. Who keeps them at once loses nothing when the process is killed.
    """

    episodes: int
    steps: int
    seconds: float
    doing: str = "hunting"
    found: Trace | None = None
    is_raw: bool = False
    learned: Corpus | None = None


@frozen
class HuntResult:
    """What a hunt did and found.

    ``traces``: one for each cause, shrunk; ``counts``: of each the variant of the world, and how
    often it was found. ``unreached``: the situations
    (``sometimes`` invariants) that no run came to. ``kinds``: steps by kind of action.
    ``found_after``: steps and seconds until the first finding, before shrinking.
    ``long``: invariants whose counterexample may be longer than need be, for the time was up.
    ``manifests``: what the world was made of, as the user named it; ``left_out``: sentences about
    what of them was not run. ``learned``: ways for the corpus, where there was one.
    ``unchanged``: fields of what users' controllers are for that no user has changed.
    """

    layer: str
    seed: int
    budget: Budget
    defect: str | None
    episodes: int
    steps: int
    seconds: float
    invariants: tuple[Invariant, ...]
    traces: tuple[Trace, ...] = ()
    unreached: tuple[str, ...] = ()
    kinds: dict[str, int] = field(factory=dict)
    found_after: tuple[int, float] | None = None
    interrupted: bool = False
    long: tuple[str, ...] = ()
    manifests: tuple[str, ...] = ()
    left_out: tuple[str, ...] = ()
    learned: Corpus = field(factory=dict)
    counts: tuple[tuple[str, int], ...] = ()
    unchanged: tuple[str, ...] = ()

    @property
    def causes(self) -> tuple[Cause, ...]:
        """The traces with their counts."""
        counts = self.counts or (("", 1),) * len(self.traces)
        return tuple(Cause(trace, *count) for trace, count in zip(self.traces, counts, strict=True))

    @property
    def is_missed(self) -> bool:
        """Whether a defect was put back, and nothing of it was found."""
        return self.defect is not None and not self.traces

    @property
    def steps_a_second(self) -> float:
        """Steps a second over the whole hunt, shrinking included."""
        return self.steps / self.seconds if self.seconds else 0.0


@frozen
class Ground:
    """Where a hunt goes besides its configuration.

    ``variants``: further configurations, to hunt in by turns; ``names``: of the first of them.
    ``swarm``: draws still others. ``first``: runs to begin with, before the random ones.
    ``corpus``: ways that earlier hunts have come; None: none are read, and none are told.
    ``driver``: who chooses; all but the random walk stay in the one configuration.
    ``polishes``: what was easy to find is looked for again, for a shorter counterexample.
    ``shrinks``: false leaves a counterexample as it was found. ``on_run``: is shown each run.
    """

    variants: Sequence[Any] = ()
    names: Sequence[str] = ()
    swarm: Callable[[Random], Any] | None = None
    first: Callable[[Checker[Any]], Iterator[Run[Any]]] = lambda checker: iter(())
    corpus: Corpus | None = None
    driver: str = WALK
    polishes: bool = True
    shrinks: bool = True
    on_run: Callable[[Run[Any]], None] = lambda run: None


def hunt(
    layer: Layer[Any],
    config: Any,
    invariants: Sequence[Invariant],
    *,
    budget: Budget,
    seed: int,
    defect: Defect | None = None,
    findings_max: int = 1,
    on_progress: Callable[[Progress], None] = lambda progress: None,
    ground: Ground | None = None,
    samples: int = 1,
) -> HuntResult:
    """Hunt until ``findings_max`` different invariants have broken or the budget is spent.

    An invariant that has broken ``samples`` times is not asked again, so that others get their
    turn; its findings are grouped by cause. A step that hangs ends the hunt: it would hang again,
    for seconds each time.
    """
    with put_back(defect), watched():
        return _Hunt(layer, ground or Ground(), budget, seed, defect, on_progress).go(
            config, Checker.of(layer, invariants), findings_max, samples
        )


class _Hunt:
    """The book-keeping of one hunt."""

    def __init__(
        self,
        layer: Layer[Any],
        ground: Ground,
        budget: Budget,
        seed: int,
        defect: Defect | None,
        on_progress: Callable[[Progress], None],
    ) -> None:
        self.layer, self.ground, self.budget = layer, ground, budget
        self.seed, self.defect, self.on_progress = seed, defect, on_progress
        self.clock = time.process_time if budget.of_cpu else time.monotonic
        self.began = self.clock()
        self.episodes = self.steps = 0
        self.kinds: Counter[str] = Counter()
        self.causes: tuple[Cause, ...] = ()
        self.learned: Corpus = {}
        self.broken: Counter[str] = Counter()
        self.reached: dict[Invariant, bool] = {}
        self.possible: dict[int, tuple[Any, tuple[Invariant, ...]]] = {}
        self.found_after: tuple[int, float] | None = None
        self.interrupted = False
        self.long: list[str] = []

    @property
    def seconds(self) -> float:
        return self.clock() - self.began

    def spent(self) -> bool:
        seconds, steps = self.budget.seconds, self.budget.steps
        return (seconds is not None and self.seconds >= seconds) or (
            steps is not None and self.steps >= steps
        )

    def left(self) -> Budget:
        seconds, steps = self.budget.seconds, self.budget.steps
        return Budget(seconds and seconds - self.seconds, steps and steps - self.steps)

    def go(self, config: Any, checker: Checker[Any], findings_max: int, samples: int) -> HuntResult:
        """Run episodes; the result says what came of them, also when interrupted."""
        asked, ground, random = checker.invariants, self.ground, Random(self.seed)
        configs = (config, *ground.variants)
        try:
            for _ in range(findings_max):
                walks = Walks(checker, configs, random, ground.swarm, ground.corpus)
                done = self._until_broken(
                    self._runs(checker, config, walks, random), walks, samples
                )
                if done is None or done is NO_STEP_HANGS or self.interrupted or self.spent():
                    break
                checker = Checker.of(self.layer, [i for i in checker.invariants if i is not done])
        except KeyboardInterrupt:
            self.interrupted = True
        return HuntResult(
            layer=self.layer.name,
            seed=self.seed,
            budget=self.budget,
            defect=None if self.defect is None else self.defect.id,
            episodes=self.episodes,
            steps=self.steps,
            seconds=self.seconds,
            invariants=asked,
            traces=tuple(cause.trace for cause in self.causes),
            counts=tuple((cause.variant, cause.times) for cause in self.causes),
            unreached=tuple(inv.name for inv, reached in self.reached.items() if not reached),
            kinds=dict(self.kinds),
            found_after=self.found_after,
            interrupted=self.interrupted,
            long=tuple(self.long),
            learned=self.learned,
        )

    def _runs(
        self, checker: Checker[Any], config: Any, walks: Walks[Any], random: Random
    ) -> Iterator[Run[Any]]:
        if self.ground.driver != WALK:
            drive = DRIVERS[self.ground.driver]
            yield from iter(lambda: drive(checker, config, random.getrandbits(32), self), None)
            return
        calmed, share = 0, pace_of(self.layer).calm
        for run in chain(self.ground.first(checker), walks):
            self.count(run)
            is_due = calmed <= share * (self.steps + min(self.steps, EARLY))
            if is_due and not run.findings and run.calm is None:
                run.settle()
                calmed += len(run.calm.actions) if run.calm else 0
            self._tick_off(run)
            yield run

    def _until_broken(
        self, runs: Iterator[Run[Any]], walks: Walks[Any], samples: int
    ) -> Invariant | None:
        """The first invariant that has broken often enough; None when the budget ends before."""
        told = self.seconds
        ways: Corpus = {}
        try:
            for run in runs:
                # What is asked of every world is asked by making the step: it breaks again.
                if (
                    run.findings
                    and self.broken[(broke := run.findings[0].invariant).name] < samples
                ):
                    self.broken[broke.name] += 1
                    if self.ground.corpus is not None:
                        way = {broke.name: [way_of(self.layer, run.actions)]}
                        ways = merged(ways, {shelf_of(self.layer, run.config): way})
                    is_easy = self.ground.driver == WALK and self.steps < POLISH_STEPS
                    self._keep(run, polished=samples == 1 and is_easy and self.ground.polishes)
                    if self.broken[broke.name] == samples or broke is NO_STEP_HANGS:
                        return broke
                if self.spent() or self.interrupted:
                    break
                if self.seconds > told + LEARN_EVERY:
                    told = self.seconds
                    self._learn(walks, ways)
            return None
        finally:
            self._learn(walks, ways)

    def _learn(self, walks: Walks[Any], ways: Corpus) -> None:
        if self.ground.corpus is not None:
            self.learned = merged(merged(self.learned, walks.learned()), ways)
            self._tell(learned=self.learned)

    def _tell(self, **news: Any) -> None:
        self.on_progress(Progress(self.episodes, self.steps, self.seconds, **news))

    def _tick_off(self, run: Run[Any]) -> None:
        """Of the situations that are possible in the run's configuration, those it has come to."""
        if id(run.config) not in self.possible:
            if len(self.possible) > len(self.ground.variants) + 1:
                self.possible.popitem()  # one that was drawn
            start = Run(self.layer, run.config, run.checker)
            self.possible[id(run.config)] = run.config, start.readings.unreached
        for situation in self.possible[id(run.config)][1]:
            if not self.reached.get(situation):
                self.reached[situation] = situation not in run.readings.unreached

    def count(self, run: Run[Any], more: int = 0) -> None:
        self.ground.on_run(run)
        self.episodes += 1
        fresh = run.actions[run.inherited :]
        self.steps += len(fresh) + more
        for action in fresh:
            self.kinds[self.layer.name_of(action)] += 1
        if self.episodes % 16 == 0 or more:
            self._tell()

    def _keep(self, run: Run[Any], *, polished: bool) -> None:
        if self.found_after is None:
            self.found_after = (self.steps, self.seconds)
        hangs = run.findings[0].invariant is NO_STEP_HANGS
        driver = "random walk" if self.ground.driver == WALK else self.ground.driver
        if self.ground.shrinks and not hangs:
            self._tell(found=trace_of(run, self.defect, driver, self.seed), is_raw=True)
        until = max(self.budget.seconds or inf, self.seconds + SHRINK_LEAST)
        if hangs:
            until = min(until, self.seconds + HANG_SHRINK_MOST)

        def enough() -> bool:
            return self.seconds >= until or not self.ground.shrinks

        def shrinking(length: int) -> None:
            self._tell(doing=f"shrinking to {counted(length, 'step')}")

        with watched(SURELY_HANGS_AFTER if hangs else HANGS_AFTER):
            shrunk = shrink(run, on_progress=shrinking, enough=enough)
            best, self.interrupted = shrunk.run, shrunk.interrupted
            if self.interrupted or (shrunk.out_of_time and len(best.actions) > 1):
                self.long.append(best.findings[0].invariant.name)
            elif not hangs:  # that would hang for seconds again
                best = self._polish(best, shrinking, enough) if polished else best
                until = max(until, self.seconds + CANONICAL_LEAST)
                if not self.interrupted:
                    shrunk = shrink(best, on_progress=shrinking, enough=enough, canonical=True)
                    best, self.interrupted = shrunk.run, shrunk.interrupted
            trace = trace_of(best, self.defect, driver, self.seed)
        named = zip(self.ground.names, self.ground.variants, strict=False)
        variant = next((name for name, config in named if config is run.config), "")
        self.causes = grouped((*self.causes, Cause(trace, variant)))
        if self.causes[-1].trace is trace:
            self._tell(found=trace)

    def _polish(
        self, best: Run[Any], shrinking: Callable[[int], None], enough: Callable[[], bool]
    ) -> Run[Any]:
        """The shortest of a few counterexamples: taking steps away cannot leave a valley.

        Bounded in steps, so that it is deterministic for a budget of steps; an interrupt ends it,
        and the end of a budget of seconds.
        """
        invariant = best.findings[0].invariant
        checker = Checker.of(self.layer, (invariant,))
        steps, left = 0, POLISH_SHRINKS
        most = min(POLISH_STEPS, POLISH_STEPS_EACH * len(best.actions))
        try:
            for run in episodes(self.layer, best.config, checker, Random(self.seed + 1)):
                steps += len(run.actions) - run.inherited
                if run.findings:
                    left -= 1
                    shorter = shrink(run, enough=enough)
                    if len(shorter.run.actions) < len(best.actions):
                        best = shorter.run
                        shrinking(len(best.actions))
                    if shorter.interrupted:
                        raise KeyboardInterrupt
                if steps >= most or not left or enough():
                    break
        except KeyboardInterrupt:
            self.interrupted = True
        return best
