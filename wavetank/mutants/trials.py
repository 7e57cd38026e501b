"""Runs of the model before the invariants, each of which can be made again with a mistake in it."""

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
"""Runs something, and says what is wrong with it, "" for nothing. It can be pickled."""

Tried = Iterator[tuple[Trial, str]]
"""Trials, each just after it has run, with what it has said."""

ROUNDS = 8
"""Of an undisturbed run, before its calm."""

DRAWN, BRIEFLY = 15, 0.4
"""Drawn configurations together get the time of so many others, each so many seconds."""

CALM_EVERY = 8
"""Every so many runs end with a calm phase."""

PLAIN = ""
"""In the place of a variant: the world as it is by default."""


@cache
def checker_of(world: str) -> Checker[Any]:
    """All that a hunt asks there."""
    layer = layer_named(world)
    return Checker.of(layer, invariants_for(layer))


def _found(run: Run[Any]) -> str:
    return "".join(f"{each.invariant.name}: {each.evidence[0]}" for each in run.findings[:1])


def _followed(world: str, config: Any, actions: tuple[Action, ...], calm: bool = True) -> str:
    """Take those of the actions that are possible. Where one is not, there is a ``calm`` anyway."""
    run = Run(layer_named(world), config, checker_of(world))
    if not run.findings and not run.follow(actions) and (calm or len(run.actions) < len(actions)):
        run.settle()
    return _found(run)


def _config(world: str, which: str | int) -> Any:
    """A variant by its name, or what the world's swarm draws from a seed."""
    if isinstance(which, str):
        return variants_of(world)[which] if which else layer_named(world).config()
    draw = swarm_of(world)
    assert draw is not None
    return draw(Random(which))


def _walked(world: str, which: str | int, actions: tuple[Action, ...], calm: bool) -> str:
    return _followed(world, _config(world, which), actions, calm)


def _undisturbed(world: str, which: str | int) -> str:
    """Fair rounds from the very start: no invariant looks while a world warms up."""
    config = _config(world, which)
    config = evolve(config, warm_up=0) if hasattr(config, "warm_up") else config
    run = Run(layer_named(world), config, checker_of(world))
    for _ in range(ROUNDS):
        if run.findings or run.follow(run.layer.calm(run.world)):
            return _found(run)
    run.settle()
    return _found(run)


def walks(world: str, which: str | int, seed: int, seconds: float) -> Tried:
    """The runs of a hunt in one configuration, for so many seconds of computing time."""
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
    """The same in configurations that are drawn, for a short time in each."""
    random = Random(seed)
    for _ in range(round(seconds * DRAWN / BRIEFLY) if swarm_of(world) else 0):
        which = random.getrandbits(32)
        yield from walks(world, which, which, BRIEFLY)


def _replayed(path: Path) -> str:
    trace = read_trace(path)
    return _followed(trace.layer, trace.config, trace.actions)


def saved_ways(world: str) -> Tried:
    """The ways of the saved counterexamples, without their defects: each to a rare situation."""
    for path in sorted(shipped(Path("traces")).glob(f"{world}-*.json")):
        yield partial(_replayed, path), _replayed(path)
