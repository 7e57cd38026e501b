"""Random walks in worlds of several configurations, one run of each after the other.

Swarm testing over worlds: a bug that needs a disruption budget is not found without one, and one
world with everything is seldom in the state that any of them needs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from random import Random
from typing import Any, Generic, TypeVar

from attrs import frozen

from wavetank.drivers.corpus import Corpus, merged, shelf_of, way_of, ways_in
from wavetank.drivers.failures import Failures
from wavetank.drivers.paced_walk import PacedWalk
from wavetank.drivers.pool import Pool
from wavetank.drivers.random_walk import episodes
from wavetank.invariants.checker import Checker
from wavetank.model.world import Layer
from wavetank.runs.run import Run

W = TypeVar("W")

DRAWN_RUNS = 12
"""Runs in a configuration that was drawn, before the next is."""

BETWEEN_WAYS = 2
"""Random runs between two ways of the corpus."""


PACED_OBJECTS_MOST = 100
"""A larger world is only walked plainly: to bring it to rest once would take all the time."""


@frozen
class Pace:
    """How a hunt divides its work in one kind of world.

    ``paced``: actions of the paced walk for each of the plain one; ``plain_first``: those of the
    plain one before that begins, for it finds sooner what is shallow. ``calm``: actions of calm
    phases for each step, beside those that paced runs have when in doubt. ``rounds``: fair rounds
    until the world is at work: has a leader, say. ``failures``: the faults that each kind of
    request meets in its turn, in a hunt through many worlds.
    """

    paced: float = 0.0
    plain_first: int = 0
    calm: float = 0.5
    rounds: int = 0
    failures: tuple[str, ...] = ()


PACES = {
    "kube": Pace(2, 100, 0.04, failures=("refuse write", "lose answer")),
    "raft": Pace(0.25, 1500, 0.25, rounds=6),
}
"""By the first of these components that a world has. In a control plane one wish sets off hundreds
of steps; the deep bugs of Raft need many faults in a row, which the plain walk has."""


def pace_of(layer: Layer[Any]) -> Pace:
    """That of a layer; a world of a user's own is walked plainly."""
    names = {component.name for component in layer.components}
    return next((pace for name, pace in PACES.items() if name in names), Pace())


def walk(checker: Checker[W], config: Any, random: Random, pool: Pool[W]) -> Iterator[Run[W]]:
    """Runs without end in one configuration, plain ones and paced ones, which share ``pool``."""
    layer = checker.layer
    is_small = len(getattr(config, "objects", ())) <= PACED_OBJECTS_MOST
    pace = pace_of(layer) if is_small else Pace()
    paced: Iterator[Run[W]] | None = None
    owed = -pace.paced * pace.plain_first
    for run in episodes(layer, config, checker, random, pool):
        owed += pace.paced * (len(run.actions) - run.inherited)
        yield run
        while owed > 0:
            paced = paced or iter(PacedWalk(Run(layer, config, checker), pool, random, pace.rounds))
            other = next(paced)
            owed -= 1 + len(other.actions) - other.inherited
            yield other


class Walks(Generic[W]):
    """Runs without end, by turns in ``configs``; as many again in those that ``swarm`` draws.

    The ways that ``corpus`` knows are run among the first.
    """

    def __init__(
        self,
        checker: Checker[W],
        configs: Sequence[Any],
        random: Random,
        swarm: Callable[[Random], Any] | None = None,
        corpus: Corpus | None = None,
    ) -> None:
        self._checker, self._layer, self._corpus = checker, checker.layer, corpus or {}
        self._pools: list[tuple[Any, Pool[W]]] = []
        alone = len(configs) == 1
        faults = () if swarm is None else pace_of(self._layer).failures
        self._failures: Failures[W] = Failures(faults, random)
        self._walks = [
            self._walk(config, random if alone else Random(random.getrandbits(32)))
            for config in configs
        ]
        if swarm is not None:
            self._walks += [self._drawn(swarm, Random(random.getrandbits(32)))] * len(configs)

    def __iter__(self) -> Iterator[Run[W]]:
        while True:
            for each in self._walks:
                yield next(each)
                yield from self._failures.due()

    def learned(self) -> Corpus:
        """The ways to the situations that were come to."""
        shelves = {
            shelf_of(self._layer, config): {
                situation.name: [
                    way_of(self._layer, run.actions)
                    for run in (min(runs, key=lambda run: len(run.actions)), runs[-1])
                ]
                for situation, runs in pool.runs.items()
                if runs
            }
            for config, pool in self._pools
            if pool.runs
        }
        return merged({}, shelves)

    def _walk(self, config: Any, random: Random) -> Iterator[Run[W]]:
        pool: Pool[W] = Pool(random)
        self._pools.append((config, pool))
        runs = self._failures.noting(walk(self._checker, config, random, pool), pool)
        start = None
        for way in ways_in(self._corpus, self._layer, config):
            start = start or Run(self._layer, config, self._checker)
            run = pool.follow(Run.resume(start), way)
            if not run.findings:
                run.settle()
            yield run
            yield from islice(runs, BETWEEN_WAYS)
        yield from runs

    def _drawn(self, swarm: Callable[[Random], Any], random: Random) -> Iterator[Run[W]]:
        while True:
            pool: Pool[W] = Pool(random)
            runs = walk(self._checker, swarm(random), random, pool)
            yield from islice(self._failures.noting(runs, pool), DRAWN_RUNS)
