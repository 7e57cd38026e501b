"""The plain random driver: many short episodes, each with its own mix of actions (swarm).

Always choosing among everything hides bugs that need one kind of fault to be rare or absent
(Groce et al., "Swarm testing", ISSTA 2012). Each episode therefore switches some kinds off and
gives the others weights of their own; in some, single actions are slow (one link, one disk, one
watch). Most go on from where an earlier one came to a rare situation.
Everything comes from one seed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from random import Random
from typing import Any, TypeVar

from wavetank.drivers.choice import Choice
from wavetank.drivers.pool import Pool
from wavetank.invariants.checker import Checker
from wavetank.model.world import Action, Layer
from wavetank.runs.run import Run

W = TypeVar("W")

LENGTHS = (20, 40, 80, 160)
"""Steps of an episode, one of these. Short ones shrink well, long ones reach far."""

FURTHER = (10, 20, 40, 80)
"""The same for one that goes on from a situation, which is soon over."""

SLOW = (0.0, 0.3)
SLOWER = 0.05
"""The share of the actions that are slow in an episode, one of these; how often such a one is taken
when it is drawn."""

RARE = 2
"""Kinds of at most this weight are switched off as often as faults are."""

FRESH = 0.3
"""How many of the episodes begin at the start."""

STAYING = 0.6
"""How many of the others stay in their situation, until they come to a further one."""

MISSES_MAX = 40
"""An episode ends when a blind choice would have been refused so often, for each of its steps."""


def swarm(layer: Layer[W], random: Random, start: W) -> dict[str, int]:
    """Weights for one episode: kinds of normal operation stay on, most of them; faults may not.

    Kinds that are not allowed in a run from ``start`` are off.
    """
    weights = {}
    rules = [rule for rule in layer.rules if rule.weight and rule.allowed(start)]
    for rule in rules:
        keep = 0.5 if rule.fault or rule.weight <= RARE else 0.95
        scale = random.choice((1, 1, 2, 4))
        weights[rule.name] = rule.weight * scale if random.random() < keep else 0
    if not any(weights.values()):
        return {rule.name: rule.weight for rule in rules}
    return weights


def episode(
    run: Run[W],
    choice: Choice[W],
    random: Random,
    length: int,
    pool: Pool[W] | None = None,
    *,
    slow: float = 0.0,
    stays: Callable[[Run[W]], bool] | None = None,
) -> Run[W]:
    """Take up to ``length`` random steps; stop at the first finding.

    ``slow``: the share of the actions that are mostly passed over, the same ones throughout.
    ``stays``: a step after which this is false is taken back, unless it has come to something new.
    """
    misses_left: float = MISSES_MAX * length
    is_slow: dict[Action, bool] = {}
    chance = random.random
    choice.begin(run.world)
    while length:
        chosen, missed = choice.draw(run.world, chance, misses_left)
        if chosen is None:
            break
        misses_left -= missed
        if (slow or stays) and is_slow.setdefault(chosen[1], chance() < slow) and chance() > SLOWER:
            continue
        length -= 1
        world, readings = run.world, run.readings
        if run.take(*chosen):
            break
        if pool is not None and run.readings.unreached is not readings.unreached:
            pool.keep_last(run, world, readings)
            if stays and not stays(run):
                stays = None
        elif stays and not stays(run):
            is_slow[run.actions.pop()] = True
            run.world, run.readings = world, readings
    return run


def episodes(
    layer: Layer[W], config: Any, checker: Checker[W], random: Random, pool: Pool[W] | None = None
) -> Iterator[Run[W]]:
    """Runs without end, each stopped at its length or first finding.

    Some begin at the start, the others where an earlier run came to a rare situation, which is kept
    in ``pool``; ``run.actions`` always tells the whole way from the start.
    """
    pool = pool or Pool(random)
    start = Run(layer, config, checker)
    while True:
        choice, slow = Choice(layer, swarm(layer, random, start.world)), random.choice(SLOW)
        if start.findings:
            yield Run.resume(start)
        elif not pool.runs or random.random() < FRESH:
            yield episode(
                Run.resume(start), choice, random, random.choice(LENGTHS), pool, slow=slow
            )
        else:
            run, situation = pool.draw()
            stays = partial(pool.is_in, situation) if random.random() < STAYING else None
            yield episode(run, choice, random, random.choice(FURTHER), pool, slow=slow, stays=stays)
