"""Invariant checker: evaluates a model's invariants after every step.

The checker is pure. A :class:`Checker` holds the invariants. :class:`Readings` holds the values of
ghost variables and monitors, and the coverage so far; it is immutable, so a state-space search can
store it with the state. An invariant is re-evaluated only when its inputs change.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from functools import lru_cache
from typing import Any, Generic, TypeVar

from attrs import field, frozen

from wavetank.invariants.asking import (
    Finding,
    Said,
    Values,
    ask,
    findings_of,
    fold,
    observe,
    reached_among,
    say_of_all,
    told_by,
)
from wavetank.invariants.ghosts import Ghost
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.invariants.sides import Sides
from wavetank.invariants.turns import Concerned, Folded, Turns
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Action, Layer, Observation, Transition

W = TypeVar("W")


@frozen
class Reached:
    """The status of an ``eventually`` invariant in one state.

    ``missing`` lists the unmet conditions. If there are none, ``value`` is the invariant's return
    value, which must also remain stable unless it is None.
    """

    invariant: Invariant
    missing: tuple[str, ...]
    value: Hashable = None


@frozen
class Readings:
    """The checker's state between steps.

    - ``monitors``: the state of each ``history`` monitor, by name.
    - ``unreached``: the coverage targets not yet reached.
    - ``ghosts``: the value of each ghost variable, by name.
    """

    monitors: FrozenMap[str, Hashable]
    unreached: tuple[Invariant, ...]
    ghosts: FrozenMap[str, Hashable] = FrozenMap()


_NOBODY = Concerned()
"""The subscribers for a step without observations."""

_EVERYTHING = -1
"""Change mask with all bits set, used for the initial state."""

_as_a_set: Callable[[tuple[Invariant, ...]], frozenset[Invariant]] = lru_cache(256)(frozenset)


@frozen
class Checker(Generic[W]):
    """The invariants of a model, indexed for incremental evaluation.

    ``layer`` is the model, and ``invariants`` are the invariants on its components.
    """

    layer: Layer[W]
    invariants: tuple[Invariant, ...]
    _turns: Turns = field(init=False, repr=False, eq=False)

    @_turns.default
    def _by_what_they_read(self) -> Turns:
        return Turns({part.name: part.of for part in self.layer.components}, self.invariants)

    @classmethod
    def of(cls, layer: Layer[W], invariants: Iterable[Invariant]) -> Checker[W]:
        """Build a checker from the ``invariants`` whose component exists in the model."""
        names = {component.name for component in layer.components}
        return cls(layer, tuple(inv for inv in invariants if inv.component in names))

    def _of_kind(self, kind: Kind) -> tuple[Invariant, ...]:
        return tuple(inv for inv in self.invariants if inv.kind is kind)

    def start(self, world: W) -> tuple[Readings, tuple[Finding, ...]]:
        """Return the initial checker state and the violations in the initial state."""
        possible = (
            inv
            for inv in self._of_kind(Kind.SOMETIMES)
            if inv.needs is None or inv.needs(self._part(inv, world))
        )
        ghosts = FrozenMap({g.name: g.start(self._part(g, world)) for g in self._turns.ghosts})
        monitors = FrozenMap({inv.name: inv.start for inv in self._of_kind(Kind.HISTORY)})
        readings = Readings(monitors, tuple(possible), ghosts)
        views = self._turns.sides(None, world).now
        evidence: Said = []
        for group in self._turns.asked(_EVERYTHING):
            for inv in (*group.whole, *group.each):
                say_of_all(inv, views[group.place], ghosts, evidence)
        return self.reach(readings, world), findings_of(evidence)

    def _part(self, reader: Invariant | Ghost[Any], world: W) -> Any:
        return self._turns.parts[reader.component](world)

    def read(
        self, readings: Readings, before: W, action: Action, transition: Transition[W]
    ) -> tuple[Readings, tuple[Finding, ...]]:
        """Check one step. Return the new checker state and the violations that the step caused."""
        turns, observed = self._turns, transition.observed
        sides = turns.sides(before, transition.world)
        was, now, changed = sides.was, sides.now, sides.changed
        subscribers = turns.concerned_by(observed) if observed else _NOBODY
        old_ghosts = ghosts = readings.ghosts
        ghost_history: list[Values] = []
        for at, folded in enumerate(subscribers.ghosts):
            ghost_history.append(ghosts)
            if folded:
                ghosts = _fold_ghosts(folded, ghosts, sides, observed[at])
        if folded := turns.folded(changed):
            ghosts = _fold_ghosts(folded, ghosts, sides, None)
        if ghosts is not old_ghosts:
            changed |= turns.moved(old_ghosts, ghosts)
        evidence: Said = []
        ask(turns.asked(changed), sides, action, ghosts, evidence)
        if subscribers.seeing:
            rows = [row(observed) for row in subscribers.shown]
            for inv, place, row in subscribers.seeing:
                if inv.ghosts:
                    ghost_values = told_by(inv, ghosts)
                    messages = inv.check(was[place], action, now[place], rows[row], *ghost_values)
                else:
                    messages = inv.check(was[place], action, now[place], rows[row])
                for sentence in messages:
                    evidence.append((inv, sentence))
        monitors = readings.monitors
        if subscribers.histories:
            monitors = observe(subscribers.histories, monitors, observed, ghost_history, evidence)
        if ghosts is not old_ghosts or monitors is not readings.monitors:
            readings = Readings(monitors, readings.unreached, ghosts)
        return readings, findings_of(evidence) if evidence else ()

    def reach(
        self, readings: Readings, world: W, before: W | None = None, had: Values | None = None
    ) -> Readings:
        """Return the checker state with the coverage targets that hold in ``world`` marked reached.

        ``before`` is the previous state if it has already been checked for coverage, otherwise
        None. ``had`` holds the values of the ghost variables at that check.
        """
        turns, unreached, ghosts = self._turns, readings.unreached, readings.ghosts
        if not unreached:
            return readings
        sides = turns.sides(before, world)
        changed = sides.changed if ghosts is had else sides.changed | turns.moved(had, ghosts)
        sought = turns.sought(changed)
        reached = reached_among(sought, _as_a_set(unreached), sides, ghosts) if sought else ()
        if not reached:
            return readings
        return evolve(readings, unreached=tuple(inv for inv in unreached if inv not in reached))

    def bounds(self, world: W) -> dict[str, int]:
        """Return each ``eventually`` invariant's bound, in rounds, for a calm phase starting
        here.
        """
        return {i.name: i.rounds(self._part(i, world)) for i in self._of_kind(Kind.EVENTUALLY)}

    def reached(self, world: W, readings: Readings | None = None) -> tuple[Reached, ...]:
        """Return the status of each ``eventually`` invariant in this state.

        ``readings`` supplies the values for invariants that read ghost variables.
        """
        statuses = []
        for inv in self._of_kind(Kind.EVENTUALLY):
            missing: list[str] = []
            ghost_values = () if readings is None else told_by(inv, readings.ghosts)
            value = fold(inv.check(self._part(inv, world), *ghost_values), missing)
            statuses.append(Reached(inv, tuple(missing), value))
        return tuple(statuses)


def _fold_ghosts(ghosts: Folded, values: Values, sides: Sides, seen: Observation | None) -> Values:
    """Return the values of the ghost variables after one observation, or after a step."""
    was, now = sides.was, sides.now
    for ghost, place in ghosts:
        previous = values[ghost.name]
        value = ghost.fold(previous, was[place], seen, now[place])
        if value is not previous:
            values = values.set(ghost.name, value)
    return values
