"""The monitors as one more part: what an observation makes of their states is looked up too.

What silent steps show is told later than it happens. That is right if the monitors come to the same
in whichever order they are told, and hold all along; it is asked of every state where it matters.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import chain, product
from typing import Any

from wavetank.explore.fingerprints import Numbers, Table
from wavetank.explore.raft.places import Places, Untold
from wavetank.explore.space import Broken, DoesNotApply, Question
from wavetank.invariants.checker import Checker, Readings
from wavetank.invariants.invariant import Kind
from wavetank.model.world import Transition


class Monitors:
    """States of the monitors, by their numbers. All raises :class:`Broken` where one breaks.

    ``untold[bundle]``: the number of all that may be untold of it; ``sets`` gives such numbers.
    """

    def __init__(self, places: Places, question: Question) -> None:
        self.places = places
        self.checker = Checker.of(question.layer, question.of_kind(Kind.HISTORY))
        self.sets = Numbers[frozenset[Untold]]()
        self.untold = Table[int, int](
            lambda bundle: self.sets(frozenset(seen for _, seen in places.bundle.values[bundle]))
        )
        self.told = Table(self._told)
        self.in_any_order = Table(self._in_any_order)
        self.overtaking = Table(self._overtaking)

    def _told(self, about: tuple[int, int]) -> int:
        """The state after a state and something that is seen."""
        state, seen = about
        places, start = self.places, self.places.start
        none: Any = None
        readings = Readings(places.monitors.values[state], ())
        try:
            after, findings = self.checker.read(
                readings, start, none, Transition(start, places.seen.values[seen])
            )
        except Exception:  # the run that is made of it tells what it throws
            raise Broken from None
        if findings:
            raise Broken
        return places.monitors(after.monitors)

    def after(self, state: int, *rows: Iterable[int]) -> int:
        """The state after all of this, in order."""
        told = self.told
        for seen in chain(*rows):
            state = told[state, seen]
        return state

    def _in_any_order(self, about: tuple[int, ...]) -> None:
        """Ask of a state and each member's untold: whoever was last, it comes to the same."""
        state, *sets = about
        beginnings = [
            sorted({row[:end] for row in self.sets.values[each] for end in range(len(row) + 1)})
            for each in sets
        ]
        states: dict[tuple[Untold, ...], int] = {}
        for rows in product(*beginnings):
            reached = {
                self.told[states[*rows[:at], row[:-1], *rows[at + 1 :]], row[-1]]
                for at, row in enumerate(rows)
                if row
            }
            states[rows] = self._the_one(reached or {state})

    def _overtaking(self, about: tuple[int, Untold, int, tuple[int, ...]]) -> int:
        """The state once a member's step is told before what is untold, if that comes to the same.

        Of a state, what of its own is told first, what is seen, and the untold, its own first.
        """
        state, told, seen, sets = about
        then = self.after(state, told, (seen,))
        for own, *others in product(*(self.sets.values[each] for each in sets)):
            truly = self.after(state, own, *others, (seen,))
            self._the_one({truly, self.after(then, own[len(told) :], *others)})
        return then

    def _the_one(self, states: set[int]) -> int:
        if len(states) > 1:
            one, other = (self.places.monitors.values[states.pop()] for _ in range(2))
            name = next(name for name in one if one[name] != other[name])
            raise DoesNotApply("confluence", f"{name} can tell when a silent step is taken")
        return states.pop()
