"""Runs in which the world does its work, and is disturbed at a few points.

A plain random walk spends the users' wishes and the faults within its first steps, before a pod
runs, and little but time is left for the rest. Here they come one at a time, in runs of five
sorts: each disturbance alone; wishes in *haste*; *episodes* of wishes, faults and time; *races*, in
which one step of an earlier run is held back (as in Sun et al., "Automatic reliability testing for
cluster management controllers", OSDI 2022); and *solos*, in which all but one worker are.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from itertools import islice
from random import Random
from typing import Generic, TypeVar

from wavetank.drivers.fair_work import SMALL_STEPS_MOST, FairWork, Roles, who_of
from wavetank.drivers.moments import Moment, gist_of
from wavetank.drivers.pool import Pool
from wavetank.model.world import Action, Row
from wavetank.runs.run import Run

W = TypeVar("W")

KINDS = (1, 1, 2, 3)
"""Kinds of wish in a run, one of these; and so of faults."""

FAULTS = (0, 1, 3)
TIME = (0, 0.3, 1)
"""Faults for each wish, and how often time passes for each: one of these a run."""

DISTURBANCES = (3, 5, 8)
HOLDS = (0.0, 0.0, 0.05, 0.2)
"""Of one run, one of each: how often it is disturbed, and the chance of a lane to be held back."""

COLD = 0.25
FROM_A_SITUATION = 0.25
"""How many episodes begin at the start, and in a situation; the others where the start has come to
rest."""

RACES = 4
"""Moments that are raced for each episode."""

SOLOS = 4
"""Moments that are tried for a solo, for each that is raced."""

LATER = 0.2
"""How often a lane is held back only some steps after its moment."""

MEANWHILE = (1, 1, 2, 3)
"""Disturbances of one sort while a step is held back, one of these."""

PAUSES = (0, 4, 12, 32, 64, SMALL_STEPS_MOST)
"""Small steps between two disturbances at most, one of these."""

PATIENCE = (0.0, 0.7, 1.0)
"""The chance, in one pause, that what is held back is let go before the next disturbance."""

ROUNDS = (1, 1, 1, 2, 2, 7)
"""Rounds of the calm for which time passes fairly, one of these."""

FAIR_TIME = 0.4
"""How often time passes so, and not all at once."""

FEW_STEPS = 16
SOME_STEPS = 48
SOON = (FEW_STEPS, SOME_STEPS, SOME_STEPS)
"""Small steps in which one component answers to something, and in which most do; one of these."""

NEAR = 0.5
"""How often a disturbance strikes who has just acted, where it can."""


class PacedWalk(Generic[W]):
    """Runs without end from ``start``, each stopped at its end or its first finding.

    They share the situations of ``pool`` with other walks, and have a calm where it may tell.
    ``rounds``: for so many rounds of the calm time passes before the start counts as at rest.
    """

    def __init__(self, start: Run[W], pool: Pool[W], random: Random, rounds: int = 0) -> None:
        self._start, self._pool, self._random = start, pool, random
        self._roles, self._rounds = Roles(start), rounds
        self._rows = [row for row in start.layer.rules if row.weight and row.allowed(start.world)]
        self._clocks = [row for row in self._rows if row.action in self._roles.clocks]
        self._possible: set[str] = set()
        self._doubts: Counter[tuple[str, ...]] = Counter()

    def __iter__(self) -> Iterator[Run[W]]:
        random, pool = self._random, self._pool
        work = FairWork(Moment(self._start), self._roles, pool, random)
        self._look_around(work.run)
        work.go_on(until=lambda: work.made % 5 == 0 and self._look_around(work.run))
        for _ in range(self._rounds):
            work.tick()
            work.go_on(until=lambda: self._look_around(work.run))
        warm = Run.resume(self._start if work.run.findings else work.run)
        self._look_around(warm)
        yield work.run
        alone = self._each_alone(warm)
        while True:
            yield from islice(alone, 1)
            where = random.random()
            if where < FROM_A_SITUATION and pool.runs:
                run = pool.draw()[0]
                others = tuple(a for a in run.actions if type(a) not in self._roles.work)
                yield self._episode(Moment(run, others))
            else:
                yield self._episode(Moment(self._start if where > 1 - COLD else warm))
            yield self._haste(self._start if random.random() < 0.5 else warm)
            for _ in range(RACES if pool.moments else 0):
                yield from self._races(pool.moments.draw())
                for moment in pool.moments.some(SOLOS):
                    if who_of(moment.step) in self._roles.workers:
                        yield self._solo(moment)

    def _each_alone(self, warm: Run[W]) -> Iterator[Run[W]]:
        """Each way to disturb the world at rest, alone."""
        rows = (row for row in self._rows if row.action not in self._roles.work)
        every = [(row, action) for row in rows for action in row.enabled(warm.world)]
        self._random.shuffle(every)
        for row, action in {gist_of(each[1]): each for each in every}.values():
            work = FairWork(Moment(warm), self._roles, self._pool, self._random)
            work.disturb(row, action)
            self._look_around(work.run)
            yield self._ended(work, SMALL_STEPS_MOST)

    def _haste(self, start: Run[W]) -> Run[W]:
        """Users change their minds: a few wishes, mostly of one kind; then all comes to rest."""
        random = self._random
        work = FairWork(Moment(start), self._roles, self._pool, random)
        kinds, pause = self._kinds(faults=False), random.choice(PAUSES[1:])
        for _ in range(1 + random.choice(MEANWHILE)):
            if self._disturb(work, random.choice((kinds, kinds, kinds[::-1]))):
                work.go_on(most=random.randint(pause // 2, pause))
        return self._ended(work, SMALL_STEPS_MOST)

    def _races(self, moment: Moment[W]) -> Iterator[Run[W]]:
        """One step is held back while all else goes on. Before it is let go nothing more happens,
        or time passes, or faults strike who takes it, or anything else does."""
        random = self._random
        work = FairWork(moment, self._roles, self._pool, random)
        assert moment.step is not None
        if random.random() < LATER:
            work.go_on(0.0, random.randint(1, SOME_STEPS))
        work.hold(moment.step)
        work.go_on(0.0, random.choice(SOON))
        waiting = work.moment()
        if work.made:
            yield self._ended(work, random.choice(SOON))
        if waiting.run.findings:
            return
        again = [row for row in self._rows if row.action in map(type, moment.disturbances)]
        others = random.choice((again, self._kinds(faults=False), self._kinds(faults=True)))
        faults = [row for row in self._rows if row.fault]
        for kinds, whom in ((self._clocks, None), (faults, moment.step), (others, None)):
            work = FairWork(waiting, self._roles, self._pool, random)
            for _ in range(1 if kinds is self._clocks else random.choice(MEANWHILE)):
                if self._disturb(work, random.sample(kinds, len(kinds)), whom):
                    work.go_on(0.0, random.choice(SOON))
            if work.made:
                yield self._ended(work, FEW_STEPS)

    def _solo(self, moment: Moment[W]) -> Run[W]:
        """One worker goes on with what it knows, while time passes and faults strike it."""
        random = self._random
        work = FairWork(moment, self._roles, self._pool, random)
        work.alone = who_of(moment.step)
        faults = [row for row in self._rows if row.fault]
        for _ in range(1 + random.choice(MEANWHILE)):
            work.go_on(0.0, random.choice((0, 1, 2, FEW_STEPS)))
            random.shuffle(faults)
            if random.random() < 0.4 or not self._disturb(work, faults, moment.step):
                self._disturb(work, self._clocks)
        work.go_on(0.0, FEW_STEPS)
        return work.run

    def _ended(self, work: FairWork[W], most: int) -> Run[W]:
        """The run after what was held back is let go, and so many small steps at most."""
        if work.go_on(most=most):
            self._doubt(work.run)
        return work.run

    def _look_around(self, run: Run[W]) -> bool:
        """Note the kinds that are enabled here, so that no run waits for one that never is."""
        for row in self._rows:
            if row.name not in self._possible and any(row.enabled(run.world)):
                self._possible.add(row.name)
        return False

    def _kinds(self, *, faults: bool) -> list[Row[W]]:
        """A few kinds of fault, or of wish: of whatever else is neither work nor time."""
        others = self._roles.work | self._roles.clocks
        rows = [
            row
            for row in self._rows
            if row.name in self._possible and row.action not in others and bool(row.fault) == faults
        ]
        weights = [row.weight for row in rows]
        return rows and self._random.choices(rows, weights, k=self._random.choice(KINDS))

    def _episode(self, moment: Moment[W]) -> Run[W]:
        random = self._random
        work = FairWork(moment, self._roles, self._pool, random, random.choice(HOLDS))
        wishes, faults = self._kinds(faults=False), self._kinds(faults=True)
        clocks = self._clocks
        shares = 1, random.choice(FAULTS) if faults else 0, random.choice(TIME)
        for kinds in random.choices(
            (wishes, faults, clocks), shares, k=random.choice(DISTURBANCES)
        ):
            random.shuffle(kinds)
            if kinds and self._pause(work, kinds[0]):
                self._doubt(work.run)
            if work.run.findings:
                return work.run
            if kinds is clocks and random.random() < FAIR_TIME:
                for _ in range(random.choice(ROUNDS) - 1):
                    work.tick()
                    work.go_on(0.0, SOME_STEPS)
                work.tick()
            elif not self._disturb(work, kinds) and kinds is not clocks:
                kinds += self._kinds(faults=kinds is faults)
                self._disturb(work, kinds)
        self._look_around(work.run)
        return self._ended(work, random.choice((SOME_STEPS, SMALL_STEPS_MOST)))

    def _pause(self, work: FairWork[W], row: Row[W]) -> bool:
        """Work until this kind is to strike, and can; True when all has come to rest before."""
        began, steps = work.made, self._random.randint(0, self._random.choice(PAUSES))

        def is_due() -> bool:
            return work.made >= began + steps and any(row.enabled(work.run.world))

        if is_due() or not row.allowed(work.run.world):
            return False
        rests = work.go_on(self._random.choice(PATIENCE), steps + SOME_STEPS, is_due)
        return rests and work.made > began

    def _disturb(self, work: FairWork[W], kinds: list[Row[W]], whom: Action | None = None) -> bool:
        """One action of the first kind that has any; with ``whom``, against who takes that step."""
        for row in () if work.run.findings else kinds:
            actions = list(row.enabled(work.run.world))
            if whom is not None:
                actions = [each for each in actions if who_of(each) == who_of(whom)]
            elif work.last is not None and row.fault and self._random.random() < NEAR:
                actions = [each for each in actions if who_of(each) == who_of(work.last)] or actions
            if actions:
                work.disturb(row, self._random.choice(actions))
                return True
        return False

    def _doubt(self, run: Run[W]) -> None:
        """Where something is missing of a world at rest, see whether a calm brings it.

        What time has often brought is looked after less often. The run moves only if it breaks.
        """
        if run.findings:
            return
        reached = run.checker.reached(run.world, run.readings)
        missing = tuple(each.invariant.name for each in reached if each.missing)
        if missing and self._random.random() * self._doubts[missing] < 1:
            self._doubts[missing] += 1
            if not run.settle():
                run.calm = None
