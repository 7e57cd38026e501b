"""Runs of the model before the invariants, each of which can be made again with a mistake in it."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from functools import cache, partial
from pathlib import Path
from random import Random
from typing import Any

from wavetank.drivers.random_walk import episodes
from wavetank.extensions import invariants_for
from wavetank.invariants.checker import Checker
from wavetank.model.evolve import evolve
from wavetank.model.world import Action
from wavetank.runs.run import Run
from wavetank.shipped import shipped
from wavetank.traces.trace_file import read_trace
from wavetank.worlds import layer_named, variants_of

Trial = Callable[[], str]
"""Runs something, and says what is wrong with it, "" for nothing. It can be pickled."""

Tried = Iterator[tuple[Trial, str]]
"""Trials, each just after it has run, with what it has said."""

CALM_EVERY = 3
"""Every so many runs end with a calm phase, as in a hunt."""

PLAIN = ""
"""In the place of a variant: the world as it is by default."""


@cache
def checker_of(world: str) -> Checker[Any]:
    """All that a hunt asks there."""
    layer = layer_named(world)
    return Checker.of(layer, invariants_for(layer))


def _config(world: str, variant: str) -> Any:
    return variants_of(world)[variant] if variant else layer_named(world).config()


def _found(run: Run[Any]) -> str:
    return "".join(f"{each.invariant.name}: {each.evidence[0]}" for each in run.findings[:1])


def _followed(world: str, config: Any, actions: tuple[Action, ...], calm: bool = True) -> str:
    """Take those of the actions that are possible."""
    run = Run(layer_named(world), config, checker_of(world))
    if not run.findings and not run.follow(actions) and calm:
        run.settle()
    return _found(run)


def _walked(world: str, variant: str, actions: tuple[Action, ...]) -> str:
    return _followed(world, _config(world, variant), actions)


def _warmed_up(world: str, variant: str) -> str:
    """The fair rounds with which the world begins, at which no invariant looks otherwise."""
    config = _config(world, variant)
    return _followed(world, evolve(config, warm_up=0) if hasattr(config, "warm_up") else config, ())


def walks(world: str, variant: str, seed: int, seconds: float) -> Tried:
    """Random runs in one configuration, for so many seconds of computing time."""
    until = time.process_time() + seconds
    yield partial(_warmed_up, world, variant), _warmed_up(world, variant)
    runs = episodes(layer_named(world), _config(world, variant), checker_of(world), Random(seed))
    for number, run in enumerate(runs, 1):
        trial = partial(_walked, world, variant, tuple(run.actions))
        if not run.findings and number % CALM_EVERY == 0:
            run.settle()
        yield trial, _found(run)
        if time.process_time() > until:
            return


def _replayed(path: Path) -> str:
    trace = read_trace(path)
    return _followed(trace.layer, trace.config, trace.actions)


def saved_ways(world: str) -> Tried:
    """The ways of the saved counterexamples, without their defects: each to a rare situation."""
    for path in sorted(shipped(Path("traces")).glob(f"{world}-*.json")):
        yield partial(_replayed, path), _replayed(path)
