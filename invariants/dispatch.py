"""Whose turn it is after a step: by what it has changed, and by what was observed in it.

Rules of this file: it asks nobody. Steps change and show the same few things over and over, so
whom that concerns is worked out once, and an invariant costs nothing where it is not its turn.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import lru_cache
from operator import itemgetter
from typing import Any

from attrs import frozen

from wavetank.invariants.evaluation import InvariantGroup, NamedValues
from wavetank.invariants.ghosts import Ghost
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.invariants.step_diff import ComponentViews, Projection, StepDiff
from wavetank.model.world import Observation

_CACHE_SIZE = 4096
"""Kinds of step for which it is kept whom they concern."""

IndexedGhosts = tuple[tuple[Ghost[Any], int], ...]
"""Ghosts, each with the place of its part."""


@frozen
class Subscribers:
    """Whom it concerns that such observations were made, one after the other.

    ``ghosts``: for each observation those that see it. ``shown``: each takes a row out of
    them. ``seeing``: the ``transition`` invariants that see some, each with the place of its part
    and the number of its row. ``histories``: the monitors that see some, and which.
    """

    ghosts: tuple[IndexedGhosts, ...] = ()
    shown: tuple[Projection, ...] = ()
    seeing: tuple[tuple[Invariant, int, int], ...] = ()
    histories: tuple[tuple[Invariant, tuple[int, ...]], ...] = ()


def _tuple_getter(places: tuple[int, ...]) -> Projection:
    """What takes the items in these places out of a tuple, as a tuple."""
    return itemgetter(*places) if len(places) > 1 else itemgetter(slice(places[0], places[0] + 1))


def _collect_ghosts(invariants: Iterable[Invariant]) -> tuple[Ghost[Any], ...]:
    """Every ghost that one of them reads, once. Raises ``TypeError`` for two of one name."""
    found: dict[str, Ghost[Any]] = {}
    for inv in invariants:
        for ghost in inv.ghosts:
            other = found.setdefault(ghost.name, ghost)
            if other is not ghost and other.fold.__module__ != ghost.fold.__module__:
                raise TypeError(
                    f"ghost {ghost.name}: declared in {other.fold.__module__} and again in "
                    f"{ghost.fold.__module__}; give one of them another name"
                )
    return tuple(found.values())


class Dispatcher:
    """Some invariants and their ``ghosts``, by what they read of the ``parts`` of a world.

    Each view and each ghost has a bit. Given those of what has changed, ``asked`` tells the
    invariants whose turn it is, ``sought`` the situations, ``folded`` the ghosts.
    """

    def __init__(self, parts: Mapping[str, Projection], invariants: tuple[Invariant, ...]) -> None:
        self.parts = parts
        self.ghosts = _collect_ghosts(invariants)
        self._invariants = invariants
        self._places: dict[Any, int] = {}
        self._needs: dict[Any, int] = {}
        views: dict[tuple[str, Projection | None], int] = {}
        readers: tuple[Invariant | Ghost[Any], ...] = (*invariants, *self.ghosts)
        for who in readers:
            reads = None if isinstance(who, Ghost) else who.reads or who.each
            views.setdefault((who.component, None), len(views))
            place = self._places[who] = views.setdefault((who.component, reads), len(views))
            turn = views.setdefault((who.component, who.when or reads), len(views))
            self._needs[who] = 1 << place | 1 << turn
        self._nothing = [None] * len(views)
        self._branches = tuple(
            ComponentViews(
                parts[name],
                place,
                tuple((at, view) for (of, view), at in views.items() if of == name and view),
            )
            for (name, whole), place in views.items()
            if whole is None
        )
        self._last = StepDiff(self._branches, None, self._nothing, None)
        haunted = [i for i in invariants if i.kind in (Kind.ALWAYS, Kind.SOMETIMES)]
        self._bits = {g.name: 1 << at for at, g in enumerate(_collect_ghosts(haunted), len(views))}
        self._woken_by = {i: sum({self._bits[g.name] for g in i.ghosts}) for i in haunted}
        self._watchers: dict[tuple[Any, ...], list[int]] = {}
        self._concerned: dict[tuple[Any, ...], Subscribers] = {}
        self.asked = self._by_change(
            inv
            for inv in invariants
            if inv.kind is Kind.ALWAYS or (inv.kind is Kind.TRANSITION and inv.sees is None)
        )
        self.sought = self._by_change(inv for inv in invariants if inv.kind is Kind.SOMETIMES)
        self.folded = lru_cache(_CACHE_SIZE)(self._folded)

    def sides(self, before: Any, after: Any) -> StepDiff:
        """Both sides of a step; what was taken out of them already is kept for the next."""
        last = self._last
        if last.before is before:
            if last.after is after:
                return last
            was = last.was
        elif last.after is before:
            was = last.now
        else:
            was = StepDiff(self._branches, None, self._nothing, before).now
        self._last = last = StepDiff(self._branches, before, was, after)
        return last

    def moved(self, had: NamedValues | None, ghosts: NamedValues) -> int:
        """The bits of the ghosts that have changed; ``had``: as they were, if that is known."""
        bits = 0
        for name, bit in self._bits.items():
            if had is None or had[name] is not ghosts[name]:
                bits |= bit
        return bits

    def _by_change(
        self, invariants: Iterable[Invariant]
    ) -> Callable[[int], tuple[InvariantGroup, ...]]:
        groups: dict[int, list[tuple[Invariant, int, int]]] = {}
        for inv in invariants:
            row = inv, self._needs[inv], self._woken_by.get(inv, 0)
            groups.setdefault(self._places[inv], []).append(row)

        @lru_cache(_CACHE_SIZE)
        def turns(changed: int) -> tuple[InvariantGroup, ...]:
            found = []
            for place, group in groups.items():
                due = [inv for inv, needs, by in group if changed & needs == needs or changed & by]
                if due:
                    found.append(InvariantGroup.of(place, due))
            return tuple(found)

        return turns

    def _folded(self, changed: int) -> IndexedGhosts:
        due = (g for g in self.ghosts if not g.sees and not self._needs[g] & ~changed)
        return tuple((g, self._places[g]) for g in due)

    def concerned_by(self, observed: tuple[Observation, ...]) -> Subscribers:
        """Whom these observations concern; worked out once for the same kinds and processes."""
        row: tuple[Any, ...] = ()
        for seen in observed:
            row += type(seen), getattr(seen, "process", None), getattr(seen, "kind", None)
        found = self._concerned.get(row)
        if found is None:
            if len(self._concerned) >= _CACHE_SIZE:
                self._concerned.clear()
                self._watchers.clear()
            found = self._concerned[row] = self._concerned_by(observed, row)
        return found

    def _concerned_by(self, observed: tuple[Observation, ...], row: tuple[Any, ...]) -> Subscribers:
        told: dict[int, tuple[int, ...]] = {}
        for at, seen in enumerate(observed):
            for number in self._watchers_of(seen, row[3 * at : 3 * at + 3]):
                told[number] = (*told.get(number, ()), at)
        watchers = [(self._invariants[number], told[number]) for number in sorted(told)]
        rows: dict[tuple[int, ...], int] = {}
        seeing = [
            (inv, self._places[inv], rows.setdefault(places, len(rows)))
            for inv, places in watchers
            if inv.kind is Kind.TRANSITION
        ]
        return Subscribers(
            tuple(
                tuple([(g, self._places[g]) for g in self.ghosts if isinstance(seen, g.sees)])
                for seen in observed
            ),
            tuple(map(_tuple_getter, rows)),
            tuple(seeing),
            tuple(each for each in watchers if each[0].kind is Kind.HISTORY),
        )

    def _watchers_of(self, seen: Observation, sort: tuple[Any, ...]) -> list[int]:
        """The numbers of the monitors and ``transition`` invariants that are told of it."""
        found = self._watchers.get(sort)
        if found is None:
            found = self._watchers[sort] = [
                number
                for number, inv in enumerate(self._invariants)
                if (inv.kind is Kind.HISTORY if inv.sees is None else isinstance(seen, inv.sees))
                and inv.is_told(seen)
            ]
        return found
