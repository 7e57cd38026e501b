"""Asks a layer's invariants after every step, and keeps what the monitors have seen.

Pure: a :class:`Checker` is the set of questions, :class:`CheckerState` what is known so far (the
ghosts' and monitors' values, the situations reached), a value that an explorer can keep beside the
world. An invariant is asked again only when what it reads has changed.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from functools import lru_cache
from typing import Any, Generic, TypeVar

from attrs import field, frozen

from wavetank.invariants.dispatch import Dispatcher, IndexedGhosts, Subscribers
from wavetank.invariants.evaluation import (
    EvidenceList,
    Finding,
    NamedValues,
    advance_monitors,
    drain_generator,
    evaluate_groups,
    evaluate_in_full,
    find_reached_targets,
    ghost_arguments,
    group_findings,
)
from wavetank.invariants.ghosts import Ghost
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.invariants.step_diff import StepDiff
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Action, Layer, Observation, Transition

W = TypeVar("W")


@frozen
class LivenessStatus:
    """What is ``missing`` for an ``eventually`` invariant; when nothing is, the ``value`` reached.

    A value other than None is part of what must stay.
    """

    invariant: Invariant
    missing: tuple[str, ...]
    value: Hashable = None


@frozen
class CheckerState:
    """What the invariants know so far.

    ``monitors``: the state of each ``history`` monitor, by its name. ``unreached``: the
    situations that were not reached yet. ``ghosts``: the value of each ghost, by its name.
    """

    monitors: FrozenMap[str, Hashable]
    unreached: tuple[Invariant, ...]
    ghosts: FrozenMap[str, Hashable] = FrozenMap()


_NO_SUBSCRIBERS = Subscribers()
"""Whom it concerns that nothing was observed."""

_ALL_CHANGED = -1
"""All bits: what has changed in the first world."""

_cached_frozenset: Callable[[tuple[Invariant, ...]], frozenset[Invariant]] = lru_cache(256)(
    frozenset
)


@frozen
class Checker(Generic[W]):
    """The invariants that apply to a layer, ready to be asked.

    ``layer``: the layer. ``invariants``: those about its components.
    """

    layer: Layer[W]
    invariants: tuple[Invariant, ...]
    _turns: Dispatcher = field(init=False, repr=False, eq=False)

    @_turns.default
    def _by_what_they_read(self) -> Dispatcher:
        return Dispatcher({part.name: part.of for part in self.layer.components}, self.invariants)

    @classmethod
    def of(cls, layer: Layer[W], invariants: Iterable[Invariant]) -> Checker[W]:
        """The checker of those ``invariants`` whose component the layer has."""
        names = {component.name for component in layer.components}
        return cls(layer, tuple(inv for inv in invariants if inv.component in names))

    def _of_kind(self, kind: Kind) -> tuple[Invariant, ...]:
        return tuple(inv for inv in self.invariants if inv.kind is kind)

    def start(self, world: W) -> tuple[CheckerState, tuple[Finding, ...]]:
        """The readings in the initial world, and what is broken there already."""
        possible = (
            inv
            for inv in self._of_kind(Kind.SOMETIMES)
            if inv.needs is None or inv.needs(self._part(inv, world))
        )
        ghosts = FrozenMap({g.name: g.start(self._part(g, world)) for g in self._turns.ghosts})
        monitors = FrozenMap({inv.name: inv.start for inv in self._of_kind(Kind.HISTORY)})
        readings = CheckerState(monitors, tuple(possible), ghosts)
        shown = self._turns.sides(None, world).now
        said: EvidenceList = []
        for asked in self._turns.asked(_ALL_CHANGED):
            for inv in (*asked.whole, *asked.each):
                evaluate_in_full(inv, shown[asked.place], ghosts, said)
        return self.reach(readings, world), group_findings(said)

    def _part(self, reader: Invariant | Ghost[Any], world: W) -> Any:
        return self._turns.parts[reader.component](world)

    def read(
        self, readings: CheckerState, before: W, action: Action, transition: Transition[W]
    ) -> tuple[CheckerState, tuple[Finding, ...]]:
        """The readings after one step, and every invariant that the step broke."""
        turns, observed = self._turns, transition.observed
        sides = turns.sides(before, transition.world)
        was, now, changed = sides.was, sides.now, sides.changed
        concerned = turns.concerned_by(observed) if observed else _NO_SUBSCRIBERS
        had = ghosts = readings.ghosts
        along: list[NamedValues] = []
        for at, folded in enumerate(concerned.ghosts):
            along.append(ghosts)
            if folded:
                ghosts = _fold_ghosts(folded, ghosts, sides, observed[at])
        if folded := turns.folded(changed):
            ghosts = _fold_ghosts(folded, ghosts, sides, None)
        if ghosts is not had:
            changed |= turns.moved(had, ghosts)
        said: EvidenceList = []
        evaluate_groups(turns.asked(changed), sides, action, ghosts, said)
        if concerned.seeing:
            rows = [row(observed) for row in concerned.shown]
            for inv, place, row in concerned.seeing:
                if inv.ghosts:
                    told = ghost_arguments(inv, ghosts)
                    says = inv.check(was[place], action, now[place], rows[row], *told)
                else:
                    says = inv.check(was[place], action, now[place], rows[row])
                for sentence in says:
                    said.append((inv, sentence))
        monitors = readings.monitors
        if concerned.histories:
            monitors = advance_monitors(concerned.histories, monitors, observed, along, said)
        if ghosts is not had or monitors is not readings.monitors:
            readings = CheckerState(monitors, readings.unreached, ghosts)
        return readings, group_findings(said) if said else ()

    def reach(
        self,
        readings: CheckerState,
        world: W,
        before: W | None = None,
        had: NamedValues | None = None,
    ) -> CheckerState:
        """The readings with the ``sometimes`` situations of this world ticked off.

        ``before``: the world before the step, of which this was asked already, when the ghosts
        were as in ``had``; None if it was not.
        """
        turns, unreached, ghosts = self._turns, readings.unreached, readings.ghosts
        if not unreached:
            return readings
        sides = turns.sides(before, world)
        changed = sides.changed if ghosts is had else sides.changed | turns.moved(had, ghosts)
        sought = turns.sought(changed)
        reached = (
            find_reached_targets(sought, _cached_frozenset(unreached), sides, ghosts)
            if sought
            else ()
        )
        if not reached:
            return readings
        return evolve(readings, unreached=tuple(inv for inv in unreached if inv not in reached))

    def bounds(self, world: W) -> dict[str, int]:
        """For how many rounds of a calm that begins here each ``eventually`` invariant waits."""
        return {i.name: i.rounds(self._part(i, world)) for i in self._of_kind(Kind.EVENTUALLY)}

    def reached(self, world: W, readings: CheckerState | None = None) -> tuple[LivenessStatus, ...]:
        """How far each of the ``eventually`` invariants is reached in this world.

        ``readings``: where the ghosts are that some of them read.
        """
        found = []
        for inv in self._of_kind(Kind.EVENTUALLY):
            said: list[str] = []
            told = () if readings is None else ghost_arguments(inv, readings.ghosts)
            value = drain_generator(inv.check(self._part(inv, world), *told), said)
            found.append(LivenessStatus(inv, tuple(said), value))
        return tuple(found)


def _fold_ghosts(
    ghosts: IndexedGhosts, values: NamedValues, sides: StepDiff, seen: Observation | None
) -> NamedValues:
    """Their values after one observation, or after a step."""
    was, now = sides.was, sides.now
    for ghost, place in ghosts:
        had = values[ghost.name]
        value = ghost.fold(had, was[place], seen, now[place])
        if value is not had:
            values = values.set(ghost.name, value)
    return values
