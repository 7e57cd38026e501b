"""The scenario search as a part of a ``kube`` hunt: first the shipped seeds, then new scenarios.

The seeds follow a short opening walk. Scenarios take about three quarters of the CPU time, and
random walks get a tenth of the steps.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack
from functools import cache
from random import Random
from typing import Any

from attrs import frozen

from wavetank.conditions.recording import Probes, record_conditions
from wavetank.invariants.checker import Checker
from wavetank.runs.run import Run, forget_initial_states
from wavetank.scenarios.search import FEEDBACK_PACKAGES, Outcome, ScenarioSearch
from wavetank.scenarios.seed_corpus import Scenario, shipped_seeds, shuffled_seeds
from wavetank.scenarios.shrink import shrink_scenario

SLICE_STEPS = 2500
"""Steps of seeds in one task of a parallel hunt."""

SLICE_MARGIN = 1.1
"""Factor on a task's step budget, because seeds take other steps once the model has changed."""


@frozen
class ScenarioPlan:
    """How a hunt searches scenarios.

    - ``adapt``: applies the user's settings to a generated configuration; None skips it.
    - ``walk_share``: the fraction of steps that go to random walks instead.
    - ``part``: the number of this task in a parallel hunt, which selects its share of the seeds.
    """

    adapt: Callable[[Any], Any]
    walk_share: float
    part: int | None = None


@cache
def seed_slices() -> tuple[tuple[Scenario, ...], ...]:
    """Return the shipped seeds, divided among the first tasks of a parallel hunt."""
    slices: dict[int, list[Scenario]] = {}
    steps = 0
    for seed in shipped_seeds():
        slices.setdefault(steps // SLICE_STEPS, []).append(seed)
        steps += seed.steps
    return tuple(map(tuple, slices.values()))


def slice_budget(plan: ScenarioPlan, part: int) -> int | None:
    """Return the steps that a task needs for its seeds, or None if no seeds are left for it."""
    if part >= len(seed_slices()):
        return None
    steps = sum(seed.steps for seed in seed_slices()[part])
    return round(steps * SLICE_MARGIN / (1 - plan.walk_share))


class ScenarioRuns:
    """An iterable of the runs of one search.

    Conditions are recorded only once the seeds are played, and until ``stack`` closes. ``probes``
    are those of a recording that the hunt has already begun.
    """

    def __init__(self, plan: ScenarioPlan, stack: ExitStack, probes: Probes | None) -> None:
        self._plan, self._stack, self._probes = plan, stack, probes
        self._last: Outcome | None = None
        self._seeds: Iterator[Scenario] | None = None

    def runs(self, checker: Checker[Any], random: Random) -> Iterator[Run[Any]]:
        """Yield runs. A later call, with fewer invariants, continues with the remaining seeds."""
        if self._seeds is None:
            self._seeds = iter(self._ordered_seeds(random))
        search = ScenarioSearch(checker, random, adapt=self._plan.adapt)
        yield from self._noted(filter(None, map(search.play, self._seeds)))
        if self._probes is None:
            self._probes = self._stack.enter_context(record_conditions(packages=FEEDBACK_PACKAGES))
        self._probes.clear_caches()  # so that the feedback does not depend on earlier work
        forget_initial_states()
        search = ScenarioSearch(checker, random, self._probes.take, self._plan.adapt)
        search.offer(shipped_seeds())
        yield from self._noted(search.explore())

    def simplified(self, run: Run[Any], enough: Callable[[], bool]) -> Run[Any]:
        """Return a failing run with a simpler cluster and script, if it is the last scenario's."""
        if self._last is None or self._last.run is not run:
            return run
        return shrink_scenario(self._last, self._plan.adapt, enough)

    def _noted(self, outcomes: Iterable[Outcome]) -> Iterator[Run[Any]]:
        for self._last in outcomes:
            yield self._last.run

    def _ordered_seeds(self, random: Random) -> Sequence[Scenario]:
        if (part := self._plan.part) is not None:
            return seed_slices()[part] if part < len(seed_slices()) else ()
        return shuffled_seeds(random)
