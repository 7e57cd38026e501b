"""Trials for the invariants oracle: model runs that can be repeated with a mutant active."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from functools import cache, partial
from pathlib import Path
from random import Random
from typing import Any

from wavetank.core.extensions import invariants_for
from wavetank.core.models import layer_named, swarm_of, variants_of
from wavetank.core.runs.run import Run
from wavetank.core.support.bundled_files import resolve_bundled
from wavetank.core.traces.trace_file import read_trace
from wavetank.invariants.checker import Checker
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action
from wavetank.search.walks.multi_config_walk import generate_runs
from wavetank.search.walks.pool import RunPool

Trial = Callable[[], str]
"""A picklable callable that runs a check and returns a failure message, or ""."""

TrialResults = Iterator[tuple[Trial, str]]
"""Trials with their failure messages, each yielded just after it has run."""

UNDISTURBED_ROUNDS = 8
"""Number of fair rounds in a fault-free run, before its recovery phase."""

DRAWN, BRIEFLY = 15, 0.4
"""Random configurations together get the time of this many variants, and each gets this many
seconds.
"""

CALM_EVERY = 8
"""One in this many runs ends with a recovery phase."""

DEFAULT_VARIANT = ""
"""The variant name that stands for the default configuration."""


@cache
def checker_of(world: str) -> Checker[Any]:
    """Return a checker with all invariants that a hunt checks in this model."""
    layer = layer_named(world)
    return Checker.of(layer, invariants_for(layer))


def _format_finding(run: Run[Any]) -> str:
    return "".join(f"{each.invariant.name}: {each.evidence[0]}" for each in run.findings[:1])


def _follow_actions(world: str, config: Any, actions: tuple[Action, ...], calm: bool = True) -> str:
    """Run the actions that are enabled. If one is not, the recovery phase runs even without
    ``calm``.
    """
    run = Run(layer_named(world), config, checker_of(world))
    if not run.findings and not run.follow(actions) and (calm or len(run.actions) < len(actions)):
        run.settle()
    return _format_finding(run)


def _resolve_config(world: str, which: str | int) -> Any:
    """Return the variant with this name, or the random configuration for this seed."""
    if isinstance(which, str):
        return variants_of(world)[which] if which else layer_named(world).config()
    draw = swarm_of(world)
    assert draw is not None
    return draw(Random(which))


def _replay_walk(world: str, which: str | int, actions: tuple[Action, ...], calm: bool) -> str:
    return _follow_actions(world, _resolve_config(world, which), actions, calm)


def _run_undisturbed(world: str, which: str | int) -> str:
    """Run fair rounds from the very start, because invariants are not checked during warm-up."""
    config = _resolve_config(world, which)
    config = evolve(config, warm_up=0) if hasattr(config, "warm_up") else config
    run = Run(layer_named(world), config, checker_of(world))
    for _ in range(UNDISTURBED_ROUNDS):
        if run.findings or run.follow(run.layer.calm(run.world)):
            return _format_finding(run)
    run.settle()
    return _format_finding(run)


def random_walk_trials(world: str, which: str | int, seed: int, seconds: float) -> TrialResults:
    """Yield the runs of a hunt in one configuration, for ``seconds`` of CPU time."""
    until, random = time.process_time() + seconds, Random(seed)
    yield partial(_run_undisturbed, world, which), _run_undisturbed(world, which)
    runs = generate_runs(checker_of(world), _resolve_config(world, which), random, RunPool(random))
    for number, run in enumerate(runs):
        trial = partial(_replay_walk, world, which, tuple(run.actions), number % CALM_EVERY == 0)
        if not run.findings and number % CALM_EVERY == 0:
            (run := Run.resume(run)).settle()
        yield trial, _format_finding(run)
        if time.process_time() > until:
            return


def random_config_trials(world: str, seed: int, seconds: float) -> TrialResults:
    """Yield the runs of short hunts in random configurations."""
    random = Random(seed)
    for _ in range(round(seconds * DRAWN / BRIEFLY) if swarm_of(world) else 0):
        which = random.getrandbits(32)
        yield from random_walk_trials(world, which, which, BRIEFLY)


def _replay_trace(path: Path) -> str:
    trace = read_trace(path)
    return _follow_actions(trace.layer, trace.config, trace.actions)


def saved_trace_trials(world: str) -> TrialResults:
    """Yield the saved counterexamples, replayed without their defects. Each reaches a rare
    state.
    """
    for path in sorted(resolve_bundled(Path("traces")).glob(f"{world}-*.json")):
        yield partial(_replay_trace, path), _replay_trace(path)
