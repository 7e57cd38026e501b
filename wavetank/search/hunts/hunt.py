"""Random search (a hunt): runs a model until an invariant is violated or the budget ends.

On a fixed cluster it also plays timelines (``timeline_runs.py``).

A hunt is deterministic: the same seed produces the same runs in the same order. A time budget only
decides where the runs, and shrinking, stop. Counterexamples are shrunk and returned as traces. An
interrupt (Ctrl-C) ends the hunt and keeps the results so far.
"""

from __future__ import annotations

import gc
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from functools import lru_cache, partial
from itertools import chain
from math import inf
from random import Random
from typing import TYPE_CHECKING, Any

from attrs import field

from wavetank.core.defects.bank import put_back
from wavetank.core.defects.defect import Defect
from wavetank.core.proofs.refinement import (
    RefinementCoverage,
    count_run_coverage,
    is_refinement,
    pop_refinement_coverage,
)
from wavetank.core.runs.run import Run
from wavetank.core.runs.shrink import shrink
from wavetank.core.runs.step_failures import (
    HANG_TIMEOUT,
    KNOWN_HANG_TIMEOUT,
    NO_STEP_HANGS,
    hang_watchdog,
    small_steps_checked,
)
from wavetank.core.traces.record import build_trace
from wavetank.core.traces.trace import Trace
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.invariants.plurals import format_count
from wavetank.model.identity_cache import IdentityKey
from wavetank.model.interface import Model
from wavetank.model.keyword_aliases import keyword_aliases
from wavetank.model.values import frozen
from wavetank.search.hunts import RANDOM_WALK_DRIVER
from wavetank.search.hunts.budget import Budget
from wavetank.search.hunts.causes import FindingGroup, group_by_cause
from wavetank.search.hunts.coverage import ReachedCoverageGoals, ScenarioCoverage, record_coverage
from wavetank.search.hunts.other_drivers import DRIVERS, MACHINE_DRIVERS, ScenarioInterleaver
from wavetank.search.walks.corpus import Corpus, corpus_key, encode_actions, merge_corpora
from wavetank.search.walks.multi_config_walk import MultiConfigWalk, strategy_mix_of
from wavetank.search.walks.random_walk import generate_episodes

if TYPE_CHECKING:
    from wavetank.core.conditions.recording import CoverageRecording
    from wavetank.search.hunts.scenario_runs import ScenarioPlan, ScenarioRuns
    from wavetank.search.hunts.timeline_runs import TimelineRuns
    from wavetank.search.timelines.search import TimelineCoverage

INITIAL_WALK_STEPS = 250
"""Steps of random walks in the main configuration before a hunt turns to scenarios."""

MAX_WALK_STATES_WITH_SCENARIOS = 1000
"""Limit on the states that random walks store when most steps go to scenarios.

Such walks resume from few of their states, and would keep growing for a long time.
"""

STEPS_PER_FULL_GC = 50_000
"""Steps between full garbage collections.

The command line raises the collector's threshold so far that it never examines old objects, such as
the rules of clusters that are no longer in use.
"""

MAX_EMPTY_RUNS = 200
"""Runs after which a hunt that has not taken any step ends, whatever its budget."""

EXTRA_RECOVERY_PHASE_STEPS = 4000
"""Number of initial steps during which a hunt runs twice the usual share of recovery phases."""

MAX_SHORTENING_STEPS = 10_000
SHORTENING_STEPS_PER_ACTION = 500
MAX_SHORTENING_SHRINKS = 6
"""Limits on the search for a shorter counterexample of the same invariant after shrinking: total
steps, steps per action of the shrunk trace, and further counterexamples to shrink.
"""

CORPUS_REPORT_SECONDS = 30.0
"""Seconds between reports of new corpus entries."""

MIN_SHRINK_SECONDS = 3.0
MIN_CANONICALIZE_SECONDS = 1.0
"""Minimum seconds for shrinking and for canonicalizing, even if the budget is already spent."""

MAX_HANG_SHRINK_SECONDS = 8.0
"""Maximum seconds to shrink a run that ends in a hanging step; each attempt takes seconds."""


@frozen
class HuntProgress:
    """A progress report of a hunt.

    - ``episodes``, ``steps``, ``seconds``: runs, steps and elapsed time so far.
    - ``doing``: the current activity.
    - ``found``: a new counterexample; ``is_raw`` if it has not been shrunk yet.
    - ``learned``: action sequences for the corpus, reported periodically.

    A caller that saves these immediately loses nothing if the process is killed.
    """

    episodes: int
    steps: int
    seconds: float
    doing: str = "searching"
    found: Trace | None = None
    is_raw: bool = False
    learned: Corpus | None = None


@frozen
class HuntResult:
    """Statistics and findings of a hunt.

    - ``traces``: one shrunk counterexample per cause.
    - ``counts``: for each trace, its variant and how often it was found.
    - ``unreached``: coverage targets (``sometimes`` invariants) that no run reached.
    - ``kinds``: step counts by action type.
    - ``found_after``: steps and seconds until the first finding, before shrinking.
    - ``long``: invariants whose counterexample may not be minimal because time ran out.
    - ``manifests``: the manifest paths, as the user gave them.
    - ``left_out``: messages about the parts of the manifests that were not simulated.
    - ``learned``: action sequences for the corpus, if the hunt had one.
    - ``unchanged``: spec fields of the user controllers' resources that no user operation changed.
    - ``refinement``: the steps and runs that refinement checks covered, and those they did not.
    - ``is_applicable``: whether some invariant applied to the configuration of some run.
    - ``timelines``: what the systematic search covered, if the hunt had one.
    - ``scenarios``: the seeds and combinations that it played, if it searched scenarios.
    - ``reached``: coverage targets that some run reached. Those in neither list were impossible.
    """

    model: str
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
    refinement: RefinementCoverage = field(factory=Counter)
    small_steps: int = 0
    conditions: ReachedCoverageGoals | None = None
    is_applicable: bool = True
    timelines: TimelineCoverage | None = None
    scenarios: ScenarioCoverage | None = None
    reached: tuple[str, ...] = ()

    @property
    def why_untested(self) -> str:
        """Why a hunt without a counterexample checked nothing, or "" if it checked something."""
        checked = [inv for inv in self.invariants if inv.kind is not Kind.SOMETIMES]
        if self.traces or not self.episodes:
            return ""
        if not checked:
            only = "; a coverage target cannot be violated" if self.invariants else ""
            return f"no invariant applies to the {self.model} model{only}"
        if not self.is_applicable:
            which = f"{checked[0].name} does not apply" if len(checked) == 1 else "none applies"
            return f"{which} to the configuration of any run (see needs=)"
        if not self.steps:
            return "no step was possible"
        covered = (
            n for (unit, _, gap), n in self.refinement.items() if unit == "steps" and not gap
        )
        if all(map(is_refinement, checked)) and not any(covered):
            return "the refinement check covered no step"
        return ""

    @property
    def causes(self) -> tuple[FindingGroup, ...]:
        """The traces with their variants and counts."""
        counts = self.counts or (("", 1),) * len(self.traces)
        return tuple(
            FindingGroup(trace, *count) for trace, count in zip(self.traces, counts, strict=True)
        )

    @property
    def is_missed(self) -> bool:
        """Whether a defect was injected but no counterexample was found."""
        return self.defect is not None and not self.traces

    @property
    def steps_a_second(self) -> float:
        """Steps per second over the whole hunt, including shrinking."""
        return self.steps / self.seconds if self.seconds else 0.0


@frozen
class HuntOptions:
    """Options of a hunt, in addition to its main configuration.

    - ``variants``: more configurations to alternate between; ``names`` names the leading ones.
    - ``swarm``: generates random configurations in addition.
    - ``first``: yields runs to execute before the random ones.
    - ``corpus``: action sequences from earlier hunts. With None, none are read or reported.
    - ``driver``: chooses the steps. Only the random walk uses ``variants`` and ``swarm``.
    - ``polishes``: if a counterexample was found quickly, search again for a shorter one.
    - ``shrinks``: if False, counterexamples are left as found.
    - ``on_run``: called with each run.
    - ``keeps_config``: shrinking does not change the configuration, because the user chose it.
    - ``scenarios``: search scenarios on generated clusters, between the walks or machine runs.
    - ``coverage``: record the conditions of the model that the hunt reaches.
    - ``timelines``: search the main configuration systematically, before and between the walks.
    """

    variants: Sequence[Any] = ()
    names: Sequence[str] = ()
    swarm: Callable[[Random], Any] | None = None
    first: Callable[[Checker[Any]], Iterator[Run[Any]]] = lambda checker: iter(())
    corpus: Corpus | None = None
    driver: str = RANDOM_WALK_DRIVER
    polishes: bool = True
    shrinks: bool = True
    on_run: Callable[[Run[Any]], None] = lambda run: None
    keeps_config: bool = False
    scenarios: ScenarioPlan | None = None
    coverage: bool = False
    timelines: TimelineRuns | None = None


@keyword_aliases(layer="model")
def hunt(
    model: Model[Any],
    config: Any,
    invariants: Sequence[Invariant],
    *,
    budget: Budget,
    seed: int,
    defect: Defect | None = None,
    findings_max: int = 1,
    on_progress: Callable[[HuntProgress], None] = lambda progress: None,
    ground: HuntOptions | None = None,
    samples: int = 1,
) -> HuntResult:
    """Search until ``findings_max`` different invariants are violated or the budget is spent.

    An invariant that has been violated ``samples`` times is no longer checked, so that others can
    be found; its findings are grouped by cause. A hanging step ends the hunt, because it would hang
    again for seconds each time.
    """
    options = ground or HuntOptions()
    with put_back(defect), hang_watchdog(), ExitStack() as stack:
        search = _HuntState(model, options, budget, seed, defect, on_progress)
        if options.coverage:
            search.probes = stack.enter_context(record_coverage(model))
        if options.scenarios is not None:
            from wavetank.search.hunts.scenario_runs import ScenarioRuns

            search.scenarios = ScenarioRuns(options.scenarios, stack, search.probes)
            checker = _shared_checker(IdentityKey(model), tuple(map(IdentityKey, invariants)))
        else:
            checker = Checker.of(model, invariants)
        return search.go(config, checker, findings_max, samples)


@lru_cache(1)
def _shared_checker(
    model: IdentityKey[Model[Any]], invariants: tuple[IdentityKey[Invariant], ...]
) -> Checker[Any]:
    """Return one checker for successive short tasks, because its index grows with use."""
    return Checker.of(model.it, [each.it for each in invariants])


class _HuntState:
    """Mutable state of one hunt."""

    def __init__(
        self,
        model: Model[Any],
        ground: HuntOptions,
        budget: Budget,
        seed: int,
        defect: Defect | None,
        on_progress: Callable[[HuntProgress], None],
    ) -> None:
        self.model, self.ground, self.budget = model, ground, budget
        self.seed, self.defect, self.on_progress = seed, defect, on_progress
        self.clock = time.process_time if budget.of_cpu else time.monotonic
        self.began = self.clock()
        self.episodes = self.steps = 0
        self.kinds: Counter[str] = Counter()
        self.causes: tuple[FindingGroup, ...] = ()
        self.learned: Corpus = {}
        self.broken: Counter[str] = Counter()
        self.reached: dict[Invariant, bool] = {}
        self.possible: dict[int, tuple[Any, tuple[Invariant, ...]]] = {}
        self.found_after: tuple[int, float] | None = None
        self.interrupted = self.is_applicable = False
        self.long: list[str] = []
        self.probes: CoverageRecording | None = None
        self.scenarios: ScenarioRuns | None = None
        self.timeline: Run[Any] | None = None

    @property
    def seconds(self) -> float:
        return self.clock() - self.began

    def spent(self) -> bool:
        seconds, steps = self.budget.seconds, self.budget.steps
        if not self.steps and self.episodes >= MAX_EMPTY_RUNS:
            return True
        return (seconds is not None and self.seconds >= seconds) or (
            steps is not None and self.steps >= steps
        )

    def left(self) -> Budget:
        seconds, steps = self.budget.seconds, self.budget.steps
        return Budget(seconds and seconds - self.seconds, steps and steps - self.steps)

    def go(self, config: Any, checker: Checker[Any], findings_max: int, samples: int) -> HuntResult:
        """Run episodes and return the result, even after an interrupt."""
        invariants, ground, random = checker.invariants, self.ground, Random(self.seed)
        configs = (config, *ground.variants)
        small_steps = small_steps_checked()
        kept = None if ground.scenarios is None else MAX_WALK_STATES_WITH_SCENARIOS
        pop_refinement_coverage()  # discard the counts of earlier work in this process
        try:
            for _ in range(findings_max):
                walks = MultiConfigWalk(checker, configs, random, ground.swarm, ground.corpus, kept)
                violated = self._until_broken(
                    self._runs(checker, config, walks, random), walks, samples
                )
                if (
                    violated is None
                    or violated is NO_STEP_HANGS
                    or self.interrupted
                    or self.spent()
                ):
                    break
                checker = Checker.of(
                    self.model, [i for i in checker.invariants if i is not violated]
                )
        except KeyboardInterrupt:
            self.interrupted = True
        return HuntResult(
            model=self.model.name,
            seed=self.seed,
            budget=self.budget,
            defect=None if self.defect is None else self.defect.id,
            episodes=self.episodes,
            steps=self.steps,
            seconds=self.seconds,
            invariants=invariants,
            traces=tuple(cause.trace for cause in self.causes),
            counts=tuple((cause.variant, cause.times) for cause in self.causes),
            unreached=tuple(inv.name for inv, reached in self.reached.items() if not reached),
            reached=tuple(inv.name for inv, reached in self.reached.items() if reached),
            kinds=dict(self.kinds),
            found_after=self.found_after,
            interrupted=self.interrupted,
            long=tuple(self.long),
            learned=self.learned,
            refinement=pop_refinement_coverage(),
            small_steps=small_steps_checked() - small_steps,
            conditions=None if self.probes is None else ReachedCoverageGoals.of(self.probes),
            is_applicable=self.is_applicable,
            timelines=None if ground.timelines is None else ground.timelines.coverage(),
            scenarios=None if self.scenarios is None else self.scenarios.coverage(),
        )

    def _runs(
        self, checker: Checker[Any], config: Any, walks: MultiConfigWalk[Any], random: Random
    ) -> Iterator[Run[Any]]:
        plan, driver = self.ground.scenarios, self.ground.driver
        if driver != RANDOM_WALK_DRIVER:
            drive = DRIVERS[driver]
            if driver in MACHINE_DRIVERS and plan is not None and self.scenarios is not None:
                runs = self.scenarios.runs(checker, random)
                drive = partial(
                    MACHINE_DRIVERS[driver], turns=ScenarioInterleaver(runs, plan.walk_share)
                )
            yield from iter(lambda: drive(checker, config, random.getrandbits(32), self), None)
            return
        if self.ground.timelines is not None:
            yield from self._walks(self.ground.first(checker), self.steps)
            walk_runs = self._walks(iter(walks), 0)
            yield from self._timelines(self.ground.timelines, checker, config, walk_runs)
            return
        if plan is None or self.scenarios is None:
            yield from self._walks(chain(self.ground.first(checker), walks), self.steps)
            return
        if not plan.part:
            opening = MultiConfigWalk(checker, (config,), random)
            until = self.steps + INITIAL_WALK_STEPS
            for run in self._walks(iter(opening), 0):
                yield run
                if self.steps >= until:
                    break
        walk_runs, owed = self._walks(iter(walks), 0), 0.0
        for run in self.scenarios.runs(checker, random, self.reached.get):
            before = self.steps
            self.count(run)
            self._tick_off(run)
            yield run
            share = self.scenarios.walk_share
            owed += (self.steps - before) * share / (1 - share)
            while owed > 0:
                before = self.steps
                yield next(walk_runs)
                owed -= max(self.steps - before, 1)
        if self.budget.steps is not None or not plan.has_slice:
            yield from walk_runs

    def _timelines(
        self, search: TimelineRuns, checker: Checker[Any], config: Any, walks: Iterator[Run[Any]]
    ) -> Iterator[Run[Any]]:
        """Yield timelines, and the walks that are due after each. Steps decide, not the clock."""
        from wavetank.search.hunts.timeline_runs import (
            INITIAL_TIMELINE_STEPS,
            MAX_TIMELINE_STEP_SHARE,
        )

        most_steps = MAX_TIMELINE_STEP_SHARE * (self.budget.steps or inf)
        most_seconds, began = MAX_TIMELINE_STEP_SHARE * (self.budget.seconds or inf), self.seconds

        def is_too_long(steps: int) -> bool:
            now = self.seconds
            return steps >= most_steps or now - began >= most_seconds or self.spent()

        owed = 0.0
        self._tick_off(Run(self.model, config, checker))
        for run in search.runs(checker, config, is_too_long):
            before, self.timeline = self.steps, run
            self.count(run)
            self._tick_off(run)
            yield run
            owed += (self.steps - before) * (
                1 / MAX_TIMELINE_STEP_SHARE - 1 if search.is_at_singles else 1
            )
            is_opening = search.is_at_singles and search.steps < min(
                INITIAL_TIMELINE_STEPS, most_steps
            )
            while owed > 0 and not is_opening:
                before = self.steps
                yield next(walks)
                owed -= max(self.steps - before, 1)
            began = self.seconds
        yield from walks

    def _walks(self, runs: Iterator[Run[Any]], steps: int) -> Iterator[Run[Any]]:
        """Count the runs of walks that have taken ``steps`` so far, and give some a recovery."""
        recovery_steps, share = 0, strategy_mix_of(self.model).recovery_share
        for run in runs:
            self.count(run)
            steps += len(run.actions) - run.inherited
            is_due = recovery_steps <= share * (steps + min(steps, EXTRA_RECOVERY_PHASE_STEPS))
            if is_due and not run.findings and run.recovery is None:
                run.settle()
                recovery_steps += len(run.recovery.actions) if run.recovery else 0
            self._tick_off(run)
            yield run

    def _until_broken(
        self, runs: Iterator[Run[Any]], walks: MultiConfigWalk[Any], samples: int
    ) -> Invariant | None:
        """Return the first invariant violated ``samples`` times, or None if the budget ends
        first.
        """
        last_report = self.seconds
        corpus: Corpus = {}
        try:
            for run in runs:
                # Built-in checks run with every step and cannot be removed, so they can recur.
                if (
                    run.findings
                    and self.broken[(violated := run.findings[0].invariant).name] < samples
                ):
                    self.broken[violated.name] += 1
                    if self.ground.corpus is not None:
                        entry = {violated.name: [encode_actions(self.model, run.actions)]}
                        corpus = merge_corpora(corpus, {corpus_key(self.model, run.config): entry})
                    is_walk = self.ground.driver == RANDOM_WALK_DRIVER and run is not self.timeline
                    is_easy = is_walk and self.steps < MAX_SHORTENING_STEPS
                    self._keep(run, polished=samples == 1 and is_easy and self.ground.polishes)
                    if self.broken[violated.name] == samples or violated is NO_STEP_HANGS:
                        return violated
                if self.spent() or self.interrupted:
                    break
                if self.seconds > last_report + CORPUS_REPORT_SECONDS:
                    last_report = self.seconds
                    self._learn(walks, corpus)
            return None
        finally:
            self._learn(walks, corpus)

    def _learn(self, walks: MultiConfigWalk[Any], corpus: Corpus) -> None:
        if self.ground.corpus is not None:
            self.learned = merge_corpora(merge_corpora(self.learned, walks.learned()), corpus)
            self._tell(learned=self.learned)

    def _tell(self, **updates: Any) -> None:
        self.on_progress(HuntProgress(self.episodes, self.steps, self.seconds, **updates))

    def _tick_off(self, run: Run[Any]) -> None:
        """Record which of the coverage targets possible in the run's configuration it reached."""
        if id(run.config) not in self.possible:
            if len(self.possible) > len(self.ground.variants) + 1:
                self.possible.popitem()  # evict a randomly generated configuration
            start = Run(self.model, run.config, run.checker)
            self.possible[id(run.config)] = run.config, start.readings.unreached
        checked = run.checker.invariants  # a timeline may check only the user's
        for target in self.possible[id(run.config)][1]:
            if not self.reached.get(target):
                self.reached[target] = target not in run.readings.unreached and target in checked

    def count(self, run: Run[Any], more: int = 0) -> None:
        self.ground.on_run(run)
        count_run_coverage(run.readings.ghosts)
        self.is_applicable = self.is_applicable or run.checker.applies_to(run.state)
        self.episodes += 1
        fresh = run.actions[run.inherited :]
        collections = self.steps // STEPS_PER_FULL_GC
        self.steps += len(fresh) + more
        if self.steps // STEPS_PER_FULL_GC > collections:
            gc.collect()
        for action in fresh:
            self.kinds[self.model.name_of(action)] += 1
        if self.episodes % 16 == 0 or more:
            self._tell()

    def _keep(self, run: Run[Any], *, polished: bool) -> None:
        """Add a violation to the causes: shrunk, or as found if an interrupt aborts that."""
        if self.found_after is None:
            self.found_after = (self.steps, self.seconds)
        invariant, raw = run.findings[0].invariant, None
        hangs = invariant is NO_STEP_HANGS
        driver = "random walk" if self.ground.driver == RANDOM_WALK_DRIVER else self.ground.driver
        driver = "timeline" if run is self.timeline else driver
        with hang_watchdog(KNOWN_HANG_TIMEOUT if hangs else HANG_TIMEOUT):
            try:
                if self.ground.shrinks and not hangs:
                    raw = build_trace(run, self.defect, driver, self.seed)
                    self._tell(found=raw, is_raw=True)
                best = self._shrink(run, polished=polished, hangs=hangs)
                trace = build_trace(best, self.defect, driver, self.seed)
            except KeyboardInterrupt:
                self.interrupted = True
                if invariant.name not in self.long:
                    self.long.append(invariant.name)
                trace = raw or build_trace(run, self.defect, driver, self.seed)
        named = zip(self.ground.names, self.ground.variants, strict=False)
        variant = next((name for name, config in named if config is run.config), "")
        self.causes = group_by_cause((*self.causes, FindingGroup(trace, variant)))
        if self.causes[-1].trace is trace:
            self._tell(found=trace)

    def _shrink(self, run: Run[Any], *, polished: bool, hangs: bool) -> Run[Any]:
        """Return the simplest run with the same violation that is found in the time left."""
        until = max(self.budget.seconds or inf, self.seconds + MIN_SHRINK_SECONDS)
        if hangs:
            until = min(until, self.seconds + MAX_HANG_SHRINK_SECONDS)

        def enough() -> bool:
            return self.seconds >= until or not self.ground.shrinks

        def shrinking(length: int) -> None:
            self._tell(doing=f"shrinking to {format_count(length, 'step')}")

        simple = run
        if self.scenarios is not None and not hangs:
            try:
                simple = self.scenarios.simplified(run, enough)
            except KeyboardInterrupt:
                self.interrupted, until = True, 0
        polished = polished and simple is run
        shrunk = shrink(simple, on_progress=shrinking, enough=enough)
        best, self.interrupted = shrunk.run, self.interrupted or shrunk.interrupted
        if self.interrupted or (shrunk.out_of_time and len(best.actions) > 1):
            self.long.append(best.findings[0].invariant.name)
        elif not hangs:  # these passes would hang for seconds again
            best = self._polish(best, shrinking, enough) if polished else best
            until = max(until, self.seconds + MIN_CANONICALIZE_SECONDS)
            if not self.interrupted and not self.ground.keeps_config:
                shrunk = shrink(best, on_progress=shrinking, enough=enough, canonical=True)
                best, self.interrupted = shrunk.run, shrunk.interrupted
        return best

    def _polish(
        self, best: Run[Any], shrinking: Callable[[int], None], enough: Callable[[], bool]
    ) -> Run[Any]:
        """Return the shortest of a few counterexamples; shrinking cannot escape a local minimum.

        The search is bounded in steps, so it is deterministic under a step budget. An interrupt or
        the end of a time budget also stops it.
        """
        invariant = best.findings[0].invariant
        checker = Checker.of(self.model, (invariant,))
        steps, shrinks_left = 0, MAX_SHORTENING_SHRINKS
        max_steps = min(MAX_SHORTENING_STEPS, SHORTENING_STEPS_PER_ACTION * len(best.actions))
        try:
            for run in generate_episodes(self.model, best.config, checker, Random(self.seed + 1)):
                steps += len(run.actions) - run.inherited
                if run.findings:
                    shrinks_left -= 1
                    shorter = shrink(run, enough=enough)
                    if len(shorter.run.actions) < len(best.actions):
                        best = shorter.run
                        shrinking(len(best.actions))
                    if shorter.interrupted:
                        raise KeyboardInterrupt
                if steps >= max_steps or not shrinks_left or enough():
                    break
        except KeyboardInterrupt:
            self.interrupted = True
        return best
