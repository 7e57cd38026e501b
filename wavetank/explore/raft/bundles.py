"""Confluence: when a member takes a step that nobody else can see, it need not be said when.

A *silent* step sends nothing and spends nothing. A member stands in a place as a *bundle*: all the
values that it can have come to by such steps. Each combination of the members' values is a world
that can be reached, and no world is left out.

Nothing is believed to commute. Every other action is looked up for every value of the bundle. Where
all show the others the same, the silent steps are confluent with it, and it is one step to one
bundle. Where they do not, there is a step for each way in which it can look. (It is the subset
construction, for each member by itself.) Without silent steps a bundle is one value.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import NamedTuple

from wavetank.explore.fingerprints import Table
from wavetank.explore.raft.moves import Label, Move, Moves, Open
from wavetank.explore.raft.places import Bundle, Untold
from wavetank.explore.space import DoesNotApply
from wavetank.model.raft.group.chores import ApplyEntry, HearDisk
from wavetank.model.raft.group.observed import Applied, Crashed, Restored
from wavetank.model.sorts import MemberId

SILENT = (ApplyEntry, HearDisk)
"""The actions of which it is asked, each time, whether they are silent. Syncs seldom commute:
with them there are a quarter more places."""

IN_ORDER = (Applied, Crashed, Restored)
"""What is never told before what its member has done silently: such a step splits its bundle."""

VALUES_MOST = 5_000


class Step(NamedTuple):
    """What is done to a bundle, and looks the same to others.

    ``bundle``: that afterwards. ``untold``: what is, of the values that take the step; ``told``:
    with what all of that begins, which the monitors are told now. The others as in a move.
    """

    label: Label
    bundle: int
    untold: frozenset[Untold]
    told: Untold
    open: tuple[Open, ...]
    is_broken: bool


class Bundles:
    """The steps of bundles; only actions of the classes ``silent`` may be passed over."""

    def __init__(self, moves: Moves, silent: tuple[type, ...]) -> None:
        self.moves, self.places, self.silent = moves, moves.places, silent
        self.closed = Table(self._closed)
        self._keeps_order = Table[int, bool](
            lambda seen: any(isinstance(s, IN_ORDER) for s in self.places.seen.values[seen])
        )

    def _after_silent(self, move: Move, untold: Untold, rest: int) -> tuple[int, Untold] | None:
        """What a move leads to if it is silent."""
        action, then, links, seen = move.label
        if type(action) not in self.silent or then != rest or links or move.open or move.is_broken:
            return None
        return move.value, (*untold, seen) if seen else untold

    def _closed(self, about: tuple[MemberId, Bundle, int]) -> int:
        """The bundle of a member's values, with all that silent steps make of them."""
        member, values, rest = about
        found, left = set(values), list(values) if self.silent else []
        while left:
            value, untold = left.pop()
            for move in self.moves.alone[member, value, rest][0]:
                then = self._after_silent(move, untold, rest)
                if then is not None and then not in found:
                    found.add(then)
                    left.append(then)
            if len(found) > VALUES_MOST:
                raise DoesNotApply("confluence", f"the silent steps of member {member} do not end")
        return self.places.bundle(frozenset(found))

    def steps(
        self, member: MemberId, bundle: int, rest: int, moves_of: Callable[[int], Iterable[Move]]
    ) -> list[Step]:
        """The steps that the moves of a bundle's values add up to."""
        values = self.places.bundle.values[bundle]
        alike: dict[tuple[Label, Untold], list[tuple[Move, Untold]]] = {}
        for value, untold in values:
            for move in moves_of(value):
                if self._after_silent(move, untold, rest) not in values:
                    first = untold if self._keeps_order[move.label.seen] else ()
                    alike.setdefault((move.label, first), []).append((move, untold))
        steps = []
        for (label, _), moves in alike.items():
            self.moves.space.checks["confluence"] += len(moves) - 1
            untolds = frozenset([untold for _, untold in moves])
            told = _beginning_of(untolds)
            then = frozenset([(move.value, untold[len(told) :]) for move, untold in moves])
            left = tuple([each for move, _ in moves for each in move.open])
            is_broken = any(move.is_broken for move, _ in moves)
            after = self.closed[member, then, label.rest]
            steps.append(Step(label, after, untolds, told, left, is_broken))
        return steps


def _beginning_of(rows: frozenset[Untold]) -> Untold:
    """The longest that all of them have."""
    first, last = min(rows), max(rows)
    return next((first[:at] for at, seen in enumerate(first) if seen != last[at]), first)
