"""Checked small steps per CPU second in ``kube`` hunts, including set-up and recovery phases.

- *one cluster*: ``wavetank hunt --model kube --plain``, without the start of the process.
- *many clusters*: each run has a new small cluster, a few disturbances and fair rounds.
- *imports*: how often per second a process could import the model and its invariants.
"""

from __future__ import annotations

import gc
from collections.abc import Callable, Mapping
from contextlib import chdir
from random import Random
from tempfile import TemporaryDirectory
from time import process_time

from side_by_side import SmallSteps, main

HUNT_STEPS = 3000
CLUSTERS = 40
ROUNDS = 4


def one_cluster() -> None:
    """Hunt in the default configuration, with options that older releases also accept."""
    from wavetank.cli import main as command

    with TemporaryDirectory() as folder, chdir(folder):
        command(["hunt", "--model", "kube", "--plain", "--seed", "1", "--budget", str(HUNT_STEPS)])


def many_clusters() -> None:
    """Run each of several random configurations once."""
    from wavetank.core.extensions import invariants_for
    from wavetank.core.models import config_sampler_of, model_named
    from wavetank.core.runs.run import Run
    from wavetank.invariants.checker import Checker

    model, draw, random = model_named("kube"), config_sampler_of("kube"), Random(1)
    assert draw is not None
    checker = Checker.of(model, invariants_for(model))
    for number in range(CLUSTERS):
        run = Run(model, draw(Random(number)), checker)
        for _ in range(ROUNDS):
            if run.findings or run.follow(model.recovery(run.state)):
                break
            row = random.choice([row for row in model.rules if row.allowed(run.state)])
            if actions := list(row.enabled(run.state)):
                run.take(row, random.choice(actions))
        if not run.findings:
            run.settle()


def measure() -> Mapping[str, float]:
    """Return the rate of each kind of work."""
    gc.set_threshold(200_000)  # as in a command
    began = process_time()
    from wavetank.core.extensions import invariants_for
    from wavetank.core.models import model_named

    invariants_for(model_named("kube"))
    figures, steps = {"imports": 1 / (process_time() - began)}, SmallSteps()
    hunts: dict[str, Callable[[], None]] = {
        "one cluster, small steps": one_cluster,
        "many clusters, small steps": many_clusters,
    }
    for name, work in hunts.items():
        began, before = process_time(), steps.count
        work()
        figures[name] = (steps.count - before) / (process_time() - began)
    return figures


if __name__ == "__main__":
    main(measure, "per second", more_is_better=True)
