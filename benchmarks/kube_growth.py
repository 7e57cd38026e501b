"""Cost of a random ``kube`` step with 11, 28, 112 and 448 objects, with all invariants.

Each cluster has N Deployments of three replicas on N nodes (at least three). Six fair rounds
precede the random steps: after three, a large cluster is still rolling out, so its steps would not
be comparable with a small one's. The exponent relates time to the number of objects, between the
smallest and largest cluster.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from random import Random
from time import process_time

from attrs import evolve
from side_by_side import SmallSteps, main

from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.cluster.config import example_node, web_deployment
from wavetank.search.walks.action_sampler import ActionSampler
from wavetank.search.walks.random_walk import run_episode

DEPLOYMENTS = {11: 1, 28: 4, 112: 16, 448: 64}
"""Number of Deployments, by the approximate number of objects that they produce."""

ROUNDS = 6
"""Number of fair rounds before timing starts."""

STEPS = 300
EPISODES = 6
COUNTED = ("per action", "per small step")
SMALL = SmallSteps()


def milliseconds_a_step(deployments: int, least_nodes: int = 3) -> tuple[float, float]:
    """Return the CPU milliseconds per random action, and per small step, at this cluster size."""
    model = model_named("kube")
    web = web_deployment()
    objects = tuple(
        evolve(web, metadata=evolve(web.metadata, name=f"web-{i}")) for i in range(deployments)
    )
    nodes = tuple(
        example_node(f"n{i}", f"zone-{i % 3}") for i in range(max(least_nodes, deployments))
    )
    config = model.config(nodes=nodes, objects=objects)
    run = Run(model, config, Checker.of(model, invariants_for(model)))
    for _ in range(ROUNDS):
        for action in model.recovery(run.state):
            run.try_step(action)
    random, choice, steps, spent = Random(0), ActionSampler(model), 0, 0.0
    SMALL.count = 0
    for _ in range(EPISODES):
        resumed = Run.resume(run)
        began = process_time()
        run_episode(resumed, choice, random, STEPS)
        spent += process_time() - began
        steps += len(resumed.actions) - resumed.inherited
    return spent / steps * 1000, spent / SMALL.count * 1000


def measure() -> Mapping[str, float]:
    """Return the time per step for each number of objects."""
    return {
        f"kube, {objects} objects, {what}": time
        for objects, deployments in DEPLOYMENTS.items()
        for what, time in zip(COUNTED, milliseconds_a_step(deployments), strict=True)
    }


def exponents(times: Mapping[str, float]) -> Mapping[str, float]:
    """Return the exponents with which the time grows in the number of objects."""
    few, *_, many = DEPLOYMENTS
    return {
        f"kube, growth exponent of time {what}": math.log(
            times[f"kube, {many} objects, {what}"] / times[f"kube, {few} objects, {what}"],
            many / few,
        )
        for what in COUNTED
    }


if __name__ == "__main__":
    main(measure, "ms", more_is_better=False, derived=exponents)
