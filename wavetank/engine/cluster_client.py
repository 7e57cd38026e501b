"""The plain client of the engine: a cluster, disturbances, invariants as claims, and a budget."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from typing import Any

from attrs import frozen

from wavetank.core.errors import BadInput
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.variants.restrictions import Restrictions
from wavetank.core.variants.warm_ups import WarmUps
from wavetank.engine.client import SAMPLE_STEPS, PassedElsewhere, Play, SearchBudget
from wavetank.engine.setup import Setup
from wavetank.engine.setups import Setups
from wavetank.engine.turns import Engine
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant
from wavetank.manifests.inventory.startup_times import ObservedStartup
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Model
from wavetank.search.assumptions.assumptions import LUCKIEST, VARIABLE, Assumptions, AssumptionSpace
from wavetank.search.timelines.target import TimelineTarget, Violated


@frozen
class RunFailure:
    """A failure of a :class:`ClusterClient`: the ``target`` on which a claim was violated."""

    target: TimelineTarget

    @property
    def run(self) -> Run[Any]:
        return self.target.run

    def is_like(self, other: RunFailure) -> bool:
        first, second = ([f.invariant for f in each.run.findings[:1]] for each in (self, other))
        return first == second


def cluster_setup(
    model: Model[Any],
    config: Any,
    disturbances: Restrictions,
    claims: Iterable[Invariant] = (),
    startups: Mapping[str, ObservedStartup] = FrozenMap(),
) -> Setup:
    """Return the set-up of a cluster with the default durations. Raises ``NotConverged``.

    ``startups`` are the longest that a dump shows, by the workload's key.
    """
    warm_ups = WarmUps(model)
    checker = Checker.of(model, claims)
    restrict = partial(disturbances.apply, model, warm_ups=warm_ups)
    space = AssumptionSpace(model, config, restrict, {}, VARIABLE, warm_ups, startups=startups)
    return Setup(Run(model, space.config_under(LUCKIEST), checker), StepCache(), checker, space)


class ClusterClient:
    """Plays timelines on plain runs from ``setup``. ``new_target`` makes the target of each."""

    input_errors: tuple[type[Exception], ...] = (BadInput,)
    has_patterns = False

    def __init__(
        self,
        setup: Setup,
        budget: SearchBudget,
        new_target: Callable[[Run[Any], StepCache], TimelineTarget] = TimelineTarget,
    ) -> None:
        self.setups = Setups(lambda: setup)
        self.budget = budget
        self.new_target = new_target
        self.engine = Engine(SAMPLE_STEPS * budget.steps)

    def play(
        self, play: Play, known: StepCache, assumptions: Assumptions, is_counted: bool = False
    ) -> RunFailure | None:
        start = self.setups.under(assumptions).start
        target = self.new_target(start, known)
        try:
            play(target)
        except Violated:
            return RunFailure(target)
        return None

    def workers(self, is_counted: bool) -> AbstractContextManager[PassedElsewhere]:
        return nullcontext(lambda visit, known: None)
