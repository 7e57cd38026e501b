"""Steps per second of the random driver for each model, with all invariants and with none.

An action may expand to many small steps, each checked against all invariants. Both are counted.
The last figure is for a sample of the seed corpus, with the start and recovery of each cluster.
"""

from __future__ import annotations

import gc
from collections.abc import Iterable, Mapping
from inspect import signature
from random import Random
from time import process_time
from typing import Any

from side_by_side import SmallSteps, main

from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named
from wavetank.core.support.garbage_collection import GC_THRESHOLD
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant
from wavetank.model.interface import Model
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import shipped_seeds
from wavetank.search.walks.random_walk import generate_episodes

STEPS = {"raft": 6_000, "etcd": 3_000, "kube": 2_000, "full": 800}
SEEDS = 4
SCENARIOS = 80
SMALL = SmallSteps()


def steps_a_second(
    model: Model[Any], invariants: Iterable[Invariant], steps: int
) -> tuple[float, float]:
    """Return actions and small steps per CPU second in the default configuration, over some
    seeds.
    """
    checker = Checker.of(model, invariants)
    done, began, read = 0, process_time(), SMALL.count
    for number in range(SEEDS):
        # Older checkouts take the seed itself.
        seed: Any = (
            Random(number) if "random" in signature(generate_episodes).parameters else number
        )
        for run in generate_episodes(model, model.config(), checker, seed):
            done += len(run.actions) - run.inherited
            if done >= steps * (number + 1) / SEEDS:
                break
    spent = process_time() - began
    return done / spent, (SMALL.count - read) / spent


def scenario_steps_a_second() -> float:
    """Return small steps per CPU second over evenly spaced scenarios of the seed corpus."""
    model, corpus = model_named("kube"), shipped_seeds()
    search = ScenarioSearch(Checker.of(model, invariants_for(model)), Random(0))
    gc.set_threshold(GC_THRESHOLD)  # as in a hunt
    began, read = process_time(), SMALL.count
    for scenario in corpus[:: len(corpus) // SCENARIOS]:
        search.play(scenario)
    return (SMALL.count - read) / (process_time() - began)


def measure() -> Mapping[str, float]:
    """Return the steps per second for each model."""
    figures = {}
    for name, steps in STEPS.items():
        model = model_named(name)
        actions, small = steps_a_second(model, invariants_for(model), steps)
        figures[f"{name}, all invariants, actions"] = actions
        figures[f"{name}, all invariants, small steps"] = small
        figures[f"{name}, no invariants, actions"] = steps_a_second(model, (), steps)[0]
    figures["kube, seed corpus, small steps"] = scenario_steps_a_second()
    return figures


if __name__ == "__main__":
    main(measure, "steps/s", more_is_better=True)
