"""Trials for the invariants oracle: model runs that can be repeated with a mutant active."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from functools import cache, partial
from pathlib import Path
from random import Random
from typing import Any

from wavetank.drivers.pool import Pool
from wavetank.drivers.walks import walk
from wavetank.extensions import invariants_for
from wavetank.invariants.checker import Checker
from wavetank.model.evolve import evolve
from wavetank.model.world import Action
from wavetank.runs.run import Run
from wavetank.support.bundled_files import shipped
from wavetank.traces.trace_file import read_trace
from wavetank.worlds import layer_named, swarm_of, variants_of

Trial = Callable[[], str]
"""A picklable callable that runs a check and returns a failure message, or ""."""

Tried = Iterator[tuple[Trial, str]]
"""Trials with their failure messages, each yielded just after it has run."""

ROUNDS = 8
"""Number of fair rounds in a fault-free run, before its calm phase."""

DRAWN, BRIEFLY = 15, 0.4
"""Random configurations together get the time of this many variants, and each gets this many
seconds.
"""

CALM_EVERY = 8
"""One in this many runs ends with a calm phase."""

PLAIN = ""
"""The variant name that stands for the default configuration."""


@cache
def checker_of(world: str) -> Checker[Any]:
    """Return a checker with all invariants that a hunt checks in this model."""
    layer = layer_named(world)
    return Checker.of(layer, invariants_for(layer))


def _found(run: Run[Any]) -> str:
    return "".join(f"{each.invariant.name}: {each.evidence[0]}" for each in run.findings[:1])


def _followed(world: str, config: Any, actions: tuple[Action, ...], calm: bool = True) -> str:
    """Run the actions that are enabled. If one is not, the calm phase runs even without
    ``calm``.
    """
    run = Run(layer_named(world), config, checker_of(world))
    if not run.findings and not run.follow(actions) and (calm or len(run.actions) < len(actions)):
        run.settle()
    return _found(run)


def _config(world: str, which: str | int) -> Any:
    """Return the variant with this name, or the random configuration for this seed."""
    if isinstance(which, str):
        return variants_of(world)[which] if which else layer_named(world).config()
    draw = swarm_of(world)
    assert draw is not None
    return draw(Random(which))


def _walked(world: str, which: str | int, actions: tuple[Action, ...], calm: bool) -> str:
    return _followed(world, _config(world, which), actions, calm)


def _undisturbed(world: str, which: str | int) -> str:
    """Run fair rounds from the very start, because invariants are not checked during warm-up."""
    config = _config(world, which)
    config = evolve(config, warm_up=0) if hasattr(config, "warm_up") else config
    run = Run(layer_named(world), config, checker_of(world))
    for _ in range(ROUNDS):
        if run.findings or run.follow(run.layer.calm(run.world)):
            return _found(run)
    run.settle()
    return _found(run)


def walks(world: str, which: str | int, seed: int, seconds: float) -> Tried:
    """Yield the runs of a hunt in one configuration, for ``seconds`` of CPU time."""
    until, random = time.process_time() + seconds, Random(seed)
    yield partial(_undisturbed, world, which), _undisturbed(world, which)
    runs = walk(checker_of(world), _config(world, which), random, Pool(random))
    for number, run in enumerate(runs):
        trial = partial(_walked, world, which, tuple(run.actions), number % CALM_EVERY == 0)
        if not run.findings and number % CALM_EVERY == 0:
            (run := Run.resume(run)).settle()
        yield trial, _found(run)
        if time.process_time() > until:
            return


def drawn_walks(world: str, seed: int, seconds: float) -> Tried:
    """Yield the runs of short hunts in random configurations."""
    random = Random(seed)
    for _ in range(round(seconds * DRAWN / BRIEFLY) if swarm_of(world) else 0):
        which = random.getrandbits(32)
        yield from walks(world, which, which, BRIEFLY)


def _replayed(path: Path) -> str:
    trace = read_trace(path)
    return _followed(trace.layer, trace.config, trace.actions)


def saved_ways(world: str) -> Tried:
    """Yield the saved counterexamples, replayed without their defects. Each reaches a rare
    state.
    """
    for path in sorted(shipped(Path("traces")).glob(f"{world}-*.json")):
        yield partial(_replayed, path), _replayed(path)
