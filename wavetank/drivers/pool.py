"""Runs that have just come to a situation worth going on from.

The situations are the ``sometimes`` invariants: rare, and the doorstep of rarer ones. A world is a
value, so to go on from one costs nothing; also from one in the middle of a schedule, between two
writes of a controller that has caught up, say.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from random import Random
from typing import Generic, TypeVar

from wavetank.drivers.moments import Moments
from wavetank.invariants.checker import Checker, Readings
from wavetank.invariants.invariant import Invariant
from wavetank.model.evolve import evolve
from wavetank.model.world import Action, Rule
from wavetank.runs.run import Run, unknown_value

W = TypeVar("W")

SIZE = 48
TURNOVER = 0.2
"""Runs kept for each situation, and how often a new one replaces an old one."""

WEAR = 0.2
"""A situation is as common as runs from the start have come to it. To go on from it, or to come to
it from another, counts so much."""


class Pool(Generic[W]):
    """A bounded random sample of ``runs`` for each situation; the rarer are drawn more often.

    Novelty counts only within a situation: of two runs that stand in it, the one is taken whose
    way through other situations was gone on from less often, else the shorter.
    """

    def __init__(self, random: Random) -> None:
        self.runs: dict[Invariant, list[Run[W]]] = {}
        self.moments: Moments[W] = Moments(random)
        self._random = random
        self._visits: dict[Invariant, float] = {}
        self._drawn: Counter[tuple[Invariant, ...]] = Counter()
        self._askers: dict[Invariant, Checker[W]] = {}

    def follow(self, run: Run[W], actions: Iterable[Action]) -> Run[W]:
        """The run after those of the actions that are possible; its situations are kept.

        They come from a file: one with a value that no driver would draw is not possible.
        """
        for action in actions:
            world, readings = run.world, run.readings
            if run.findings:
                break
            if unknown_value(run.layer, world, action) or not run.try_step(action) or run.findings:
                continue
            if run.readings.unreached is not readings.unreached:
                self.keep_last(run, world, readings)
        return run

    def keep_last(self, run: Run[W], world: W, readings: Readings) -> None:
        """Remember where the run's last action has come to situations that were new to it.

        ``world``, ``readings``: where it stood before that action.
        """
        counts = WEAR if run.inherited else 1
        if isinstance(run.layer.rule_of(run.actions[-1]), Rule):
            left = run.readings.unreached
            self._keep(run, tuple(each for each in readings.unreached if each not in left), counts)
        else:
            for halfway, situations in run.doorsteps(world, readings):
                self._keep(halfway, situations, counts)

    def _keep(self, run: Run[W], situations: tuple[Invariant, ...], counts: float) -> None:
        for situation in situations:
            kept = self.runs.setdefault(situation, [])
            self._visits[situation] = self._visits.get(situation, 0) + counts
            if len(kept) < SIZE:
                kept.append(Run.resume(run))
            elif self._random.random() < TURNOVER:
                kept[self._random.randrange(SIZE)] = Run.resume(run)

    def draw(self) -> tuple[Run[W], Invariant]:
        """A run to go on from, and the situation that it stands in. There must be one."""
        weights = [1 / (visits * visits) for visits in self._visits.values()]
        (situation,) = self._random.choices(list(self._visits), weights)
        self._visits[situation] += WEAR
        some = self._random.choices(self.runs[situation], k=2)
        run = min(some, key=lambda run: (self._drawn[run.readings.unreached], len(run.actions)))
        self._drawn[run.readings.unreached] += 1
        return Run.resume(run), situation

    def is_in(self, situation: Invariant, run: Run[W]) -> bool:
        """Whether the run stands in the situation now."""
        asker = self._askers.get(situation)
        if asker is None:
            asker = self._askers[situation] = Checker.of(run.layer, (situation,))
        return not asker.reach(evolve(run.readings, unreached=(situation,)), run.world).unreached
