"""One who expands places: those that he has found first, with tables of his own."""

from __future__ import annotations

from array import array
from mmap import mmap
from time import monotonic
from typing import Any

from attrs import frozen

from wavetank.explore.search.trail import Trail, Waiting, breaking
from wavetank.explore.search.visited import Fingerprints, Remembered
from wavetank.explore.space import Broken, DoesNotApply, Space

LOOK_EVERY = 16
"""Of so many batches one place is checked by other means; at first many more are."""


@frozen
class Shift:
    """What a worker is to do before he reports.

    Expand the places that are ``depth`` steps from the start, for None the deepest, but none that
    are ``deepest`` steps from it. Stop after ``seconds``, or when ``places`` are new; the table has
    ``room`` for so many. ``calls``: when there are none left he lets the others stop too.
    """

    depth: int | None
    deepest: int | None
    seconds: float
    places: int
    room: int
    calls: bool


@frozen
class Report:
    """Where a worker stands.

    ``generated``: steps of this shift. ``waiting``: how many places, by depth. ``depth``: of the
    deepest that he has found. ``broken``: the number of a place after which something breaks.
    ``is_cramped``: he needs more room. ``taken``, ``remarks``, ``checks``: as his space has them.
    """

    generated: int
    waiting: dict[int, int]
    depth: int
    broken: int | None
    is_cramped: bool
    taken: set[str]
    remarks: set[str]
    checks: dict[str, int]


class Worker:
    """The ``number``-th of them. ``bell``: a byte that all share; set, it ends their shifts."""

    def __init__(
        self,
        number: int,
        space: Space,
        visited: Fingerprints | Remembered,
        trail: Trail,
        bell: mmap,
    ) -> None:
        self.number, self.space, self.visited, self.trail = number, space, visited, trail
        self.bell = bell
        self._levels: dict[int, tuple[array[int], list[Any]]] = {}
        self._depth = self._expanded = self._next_look = 0

    def work(self, shift: Shift) -> Report:
        """Do a shift."""
        if isinstance(self.visited, Fingerprints):
            self.visited.follow()
        space, until = self.space, monotonic() + shift.seconds
        batch = 1 if shift.depth is None else space.batch
        generated, new, broken, is_cramped = 0, 0, None, False
        while new < shift.places and (depth := self._next(shift)) is not None:
            numbers, places = (each[-batch:] for each in self._levels[depth])
            try:
                after = space.after(places)
                steps = sum(map(len, after))
                if is_cramped := new + steps > shift.room:
                    break
                new += self._note(depth + 1, numbers, after)
                self._look_again(places)
            except Broken:
                broken = self._culprit(numbers, places)
                self.bell[0] = 1
                break
            generated += steps
            self._drop(depth, slice(-batch, None))
            if self.bell[0] or monotonic() > until:
                break
        if shift.depth is None and list(self._levels) == [shift.deepest]:
            self._drop_the_nearer(*self._levels)
        if shift.calls:
            self.bell[0] = 1
        waiting = {depth: len(places) for depth, (_, places) in self._levels.items()}
        told = space.taken, space.remarks, space.checks
        return Report(generated, waiting, self._depth, broken, is_cramped, *told)

    def _drop_the_nearer(self, depth: int) -> None:
        """Depth first, a place waits where it is cut off, though a shorter way has expanded it."""
        assert isinstance(self.visited, Remembered)
        numbers, places = self._levels.pop(depth)
        if left := self.visited.still_at(depth, self.space.fingerprints(places), places):
            self._wait(depth, [numbers[at] for at in left], [places[at] for at in left])

    def _next(self, shift: Shift) -> int | None:
        if shift.depth is not None:
            return shift.depth if shift.depth in self._levels else None
        return next((depth for depth in reversed(self._levels) if depth != shift.deepest), None)

    def _note(self, depth: int, numbers: Any, after: list[list[Any]]) -> int:
        """Let those of the places wait that are new; how many they are."""
        found = {then: number for number, each in zip(numbers, after, strict=True) for then in each}
        places, parents = list(found), list(found.values())
        fingerprints = self.space.fingerprints(places)
        new = self.visited.add(fingerprints, places, depth)
        if new:
            places = [places[at] for at in new]
            self.space.ask(places)
            records = [fingerprints[at] for at in new], [parents[at] for at in new]
            self._wait(depth, self.trail.append(self.number, *records), places)
        return len(new)

    def _culprit(self, numbers: Any, places: Any) -> int:
        for number, place in zip(numbers, places, strict=True):
            if breaking(self.space, place) is not None:
                return int(number)
        raise DoesNotApply("tables", "what has broken holds when it is asked again")

    def _look_again(self, places: Any) -> None:
        self._expanded += len(places)
        if self._expanded > self._next_look:
            self.space.look_again(places[0])
            self._next_look += min(self._expanded // 4, LOOK_EVERY * self.space.batch)

    def _wait(self, depth: int, numbers: Any, places: list[Any]) -> None:
        level = self._levels.setdefault(depth, (array("Q"), []))
        level[0].extend(numbers)
        level[1].extend(places)
        self._depth = max(self._depth, depth)

    def _drop(self, depth: int, which: slice) -> None:
        numbers, places = self._levels[depth]
        del numbers[which], places[which]
        if not places:
            del self._levels[depth]

    def give(self, depth: int, count: int) -> Waiting:
        """Leave so many places of this depth to somebody else."""
        given = {depth: self._levels[depth][0][:count]}
        self._drop(depth, slice(count))
        return given

    def take(self, waiting: Waiting, shift: Shift) -> Report:
        """Make these places again, let them wait here, and do a shift."""
        for depth, places in self.trail.places(self.space, waiting) if waiting else ():
            self._wait(depth, waiting[depth], places)
        return self.work(shift)

    def waiting(self) -> Waiting:
        """The numbers of all that wait."""
        return {depth: numbers for depth, (numbers, _) in self._levels.items()}
