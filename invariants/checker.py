"""Asks a layer's invariants after every step, and keeps what the monitors have seen.

Pure: a :class:`Checker` is the set of questions, :class:`Readings` what is known so far (the
ghosts' and monitors' values, the situations reached), a value that an explorer can keep beside the
world. An invariant is asked again only when what it reads has changed.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from typing import Any, Generic, TypeVar

from attrs import field, frozen

from wavetank.invariants.asking import (
    Asked,
    Finding,
    Said,
    Turn,
    Values,
    ask,
    ask_haunted,
    by_place,
    findings_of,
    fold,
    have_moved,
    is_reached,
    observe,
    say_of_all,
    told_by,
)
from wavetank.invariants.ghosts import Ghost
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.invariants.sides import Branch, Sides, View
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Action, Component, Layer, Observation, Transition

W = TypeVar("W")


@frozen
class Reached:
    """What is ``missing`` for an ``eventually`` invariant; when nothing is, the ``value`` reached.

    A value other than None is part of what must stay.
    """

    invariant: Invariant
    missing: tuple[str, ...]
    value: Hashable = None


@frozen
class Readings:
    """What the invariants know so far.

    ``monitors``: the state of each ``history`` monitor, by its name. ``unreached``: the
    situations that were not reached yet. ``ghosts``: the value of each ghost, by its name.
    """

    monitors: FrozenMap[str, Hashable]
    unreached: tuple[Invariant, ...]
    ghosts: FrozenMap[str, Hashable] = FrozenMap()


def _ghosts_of(invariants: Iterable[Invariant]) -> tuple[Ghost[Any], ...]:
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


@frozen
class _Concerned:
    """Whom it concerns that such observations were made, one after the other.

    ``ghosts``: for each observation those that see it, each with the place of its part.
    ``shown``: rows of observations, by their places. ``seeing``: the ``transition`` invariants that
    see some, each with the place of its part and the number of its row. ``histories``: the monitors
    that see some, and which.
    """

    ghosts: tuple[tuple[tuple[Ghost[Any], int], ...], ...] = ()
    shown: tuple[tuple[int, ...], ...] = ()
    seeing: tuple[tuple[Invariant, int, int], ...] = ()
    histories: tuple[tuple[Invariant, tuple[int, ...]], ...] = ()


_NOBODY = _Concerned()
"""Whom it concerns that nothing was observed."""

_KEPT = 4096
"""Rows of observations, by kind and process, for which it is kept whom they concern."""


@frozen
class _Sought:
    """Situations that were not reached yet, and read the same.

    ``place``: of the view that shows it. ``all``: each with the place that says when it is its
    turn. ``haunted``: those that read ghosts.
    """

    place: int
    all: tuple[Turn, ...]
    haunted: tuple[Invariant, ...]


@frozen
class Checker(Generic[W]):
    """The invariants that apply to a layer, ready to be asked.

    ``layer``: the layer. ``invariants``: those about its components.
    """

    layer: Layer[W]
    invariants: tuple[Invariant, ...]
    _parts: dict[str, View] = field(init=False, repr=False, eq=False, factory=dict)
    _branches: tuple[Branch, ...] = field(init=False, repr=False, eq=False, default=())
    _nothing: list[Any] = field(init=False, repr=False, eq=False, factory=list)
    _places: dict[Any, int] = field(init=False, repr=False, eq=False, factory=dict)
    _turns: dict[Any, int] = field(init=False, repr=False, eq=False, factory=dict)
    _asked: tuple[Asked, ...] = field(init=False, repr=False, eq=False, default=())
    _ghosts: tuple[Ghost[Any], ...] = field(init=False, repr=False, eq=False, default=())
    _of_steps: tuple[tuple[Ghost[Any], int, int], ...] = field(
        init=False, repr=False, eq=False, default=()
    )
    _concerned: dict[tuple[Any, ...], _Concerned] = field(
        init=False, repr=False, eq=False, factory=dict
    )
    _sought: dict[tuple[Invariant, ...], tuple[_Sought, ...]] = field(
        init=False, repr=False, eq=False, factory=dict
    )
    _watchers: dict[type, list[Invariant]] = field(init=False, repr=False, eq=False, factory=dict)
    _last: list[Sides] = field(init=False, repr=False, eq=False, factory=list)

    def __attrs_post_init__(self) -> None:
        components: tuple[Component[W], ...] = self.layer.components
        self._parts.update((part.name, part.of) for part in components)
        ghosts = _ghosts_of(self.invariants)
        shared: dict[tuple[str, View | None], int] = {}
        readers: tuple[Invariant | Ghost[Any], ...] = (*self.invariants, *ghosts)
        for who in readers:
            reads = None if isinstance(who, Ghost) else who.reads or who.each
            shared.setdefault((who.component, None), len(shared))
            self._places[who] = shared.setdefault((who.component, reads), len(shared))
            self._turns[who] = shared.setdefault((who.component, who.when or reads), len(shared))
        self._nothing.extend([None] * len(shared))
        branches = tuple(
            Branch(
                self._parts[name],
                place,
                tuple((at, view) for (of, view), at in shared.items() if of == name and view),
            )
            for (name, whole), place in shared.items()
            if whole is None
        )
        object.__setattr__(self, "_branches", branches)
        of_worlds = (
            inv
            for inv in self.invariants
            if inv.kind is Kind.ALWAYS or (inv.kind is Kind.TRANSITION and inv.sees is None)
        )
        together = by_place(self._places, of_worlds).items()
        asked = tuple(Asked.of(place, group, self._turns) for place, group in together)
        object.__setattr__(self, "_asked", asked)
        object.__setattr__(self, "_ghosts", ghosts)
        of_steps = ((g, self._places[g], self._turns[g]) for g in ghosts if not g.sees)
        object.__setattr__(self, "_of_steps", tuple(of_steps))

    @classmethod
    def of(cls, layer: Layer[W], invariants: Iterable[Invariant]) -> Checker[W]:
        """The checker of those ``invariants`` whose component the layer has."""
        names = {component.name for component in layer.components}
        return cls(layer, tuple(inv for inv in invariants if inv.component in names))

    def _of_kind(self, kind: Kind) -> tuple[Invariant, ...]:
        return tuple(inv for inv in self.invariants if inv.kind is kind)

    def start(self, world: W) -> tuple[Readings, tuple[Finding, ...]]:
        """The readings in the initial world, and what is broken there already."""
        possible = (
            inv
            for inv in self._of_kind(Kind.SOMETIMES)
            if inv.needs is None or inv.needs(self._part(inv, world))
        )
        ghosts = FrozenMap({g.name: g.start(self._parts[g.component](world)) for g in self._ghosts})
        monitors = FrozenMap({inv.name: inv.start for inv in self._of_kind(Kind.HISTORY)})
        readings = Readings(monitors, tuple(possible), ghosts)
        shown = self._sides(None, world).now
        said: Said = []
        for asked in self._asked:
            for inv in (*(inv for inv, _ in asked.always), *asked.each):
                say_of_all(inv, shown[asked.place], ghosts, said)
        return self.reach(readings, world), findings_of(said)

    def _part(self, invariant: Invariant, world: W) -> Any:
        return self._parts[invariant.component](world)

    def read(
        self, readings: Readings, before: W, action: Action, transition: Transition[W]
    ) -> tuple[Readings, tuple[Finding, ...]]:
        """The readings after one step, and every invariant that the step broke."""
        observed = transition.observed
        sides = self._sides(before, transition.world)
        was, now = sides.was, sides.now
        concerned = self._concerned_by(observed) if observed else _NOBODY
        said: Said = []
        had = ghosts = readings.ghosts
        along: list[Values] = []
        if self._ghosts:
            along = self._fold_ghosts(ghosts, sides, observed, concerned)
            ghosts = along[-1]
        for asked in self._asked:
            place = asked.place
            if now[place] is not was[place]:
                ask(asked, sides, action, had, ghosts, said)
            elif asked.haunted and ghosts is not had:
                ask_haunted(asked, now[place], had, ghosts, said)
        if concerned.seeing:
            rows = [tuple([observed[at] for at in row]) for row in concerned.shown]
            for inv, place, row in concerned.seeing:
                shown: tuple[Any, ...] = was[place], action, now[place], rows[row]
                if inv.ghosts:
                    shown += told_by(inv, ghosts)
                for sentence in inv.check(*shown):
                    said.append((inv, sentence))
        monitors = readings.monitors
        if concerned.histories:
            monitors = observe(concerned.histories, monitors, observed, along, said)
        if ghosts is not had or monitors is not readings.monitors:
            readings = Readings(monitors, readings.unreached, ghosts)
        return readings, findings_of(said) if said else ()

    def _sides(self, before: W | None, after: W) -> Sides:
        """Both sides of a step; what was taken out of them already is kept for the next."""
        last = self._last[0] if self._last else None
        if last is None or last.after is not after or last.before is not before:
            last = Sides(self._branches, self._nothing, before, after, last)
            self._last[:] = (last,)
        return last

    def _concerned_by(self, observed: tuple[Observation, ...]) -> _Concerned:
        """Whom these observations concern; worked out once for the same kinds and processes."""
        row = tuple(
            [
                (type(seen), getattr(seen, "process", None), getattr(seen, "kind", None))
                for seen in observed
            ]
        )
        found = self._concerned.get(row)
        if found is None:
            if len(self._concerned) >= _KEPT:
                self._concerned.clear()
            found = self._concerned[row] = self._concerned_by_row(observed)
        return found

    def _concerned_by_row(self, observed: tuple[Observation, ...]) -> _Concerned:
        told: dict[Invariant, tuple[int, ...]] = {}
        for at, seen in enumerate(observed):
            for inv in self._watchers_of(seen):
                told[inv] = (*told.get(inv, ()), at)
        watchers = [inv for inv in self.invariants if inv in told]
        rows: dict[tuple[int, ...], int] = {}
        seeing = [
            (inv, self._places[inv], rows.setdefault(told[inv], len(rows)))
            for inv in watchers
            if inv.kind is Kind.TRANSITION
        ]
        return _Concerned(
            tuple(
                tuple((g, self._places[g]) for g in self._ghosts if isinstance(seen, g.sees))
                for seen in observed
            ),
            tuple(rows),
            tuple(seeing),
            tuple((inv, told[inv]) for inv in watchers if inv.kind is Kind.HISTORY),
        )

    def _watchers_of(self, seen: Observation) -> list[Invariant]:
        """The monitors and ``transition`` invariants that are told of an observation."""
        of_class = self._watchers.get(type(seen))
        if of_class is None:
            of_class = self._watchers[type(seen)] = [
                inv
                for inv in self.invariants
                if (inv.kind is Kind.HISTORY if inv.sees is None else isinstance(seen, inv.sees))
            ]
        return [inv for inv in of_class if inv.is_told(seen)]

    def _fold_ghosts(
        self,
        values: Values,
        sides: Sides,
        observed: tuple[Observation, ...],
        concerned: _Concerned,
    ) -> list[Values]:
        """The ghosts' values before each of the observations, and after the step."""
        was, now = sides.was, sides.now
        along = [values]
        for seen, ghosts in zip(observed, concerned.ghosts, strict=True):
            for ghost, place in ghosts:
                had = values[ghost.name]
                value = ghost.fold(had, was[place], seen, now[place])
                if value is not had:
                    values = values.set(ghost.name, value)
            along.append(values)
        for ghost, place, turn in self._of_steps:
            if now[turn] is not was[turn]:
                value = ghost.fold(values[ghost.name], was[place], None, now[place])
                values = values.set(ghost.name, value)
        along[-1] = values
        return along

    def reach(
        self, readings: Readings, world: W, before: W | None = None, had: Values | None = None
    ) -> Readings:
        """The readings with the ``sometimes`` situations of this world ticked off.

        ``before``: the world before the step, of which this was asked already, when the ghosts
        were as in ``had``; None if it was not.
        """
        unreached, ghosts = readings.unreached, readings.ghosts
        if not unreached:
            return readings
        sought = self._sought.get(unreached)
        if sought is None:
            sought = self._sought[unreached] = self._sought_of(unreached)
        sides = self._sides(before, world)
        was, now = sides.was, sides.now
        reached: list[Invariant] = []
        for each in sought:
            place = each.place
            if now[place] is not was[place]:
                part = sides.part(place)
                for inv, turn in each.all:
                    is_its_turn = now[turn] is not was[turn] or have_moved(inv, had, ghosts)
                    if is_its_turn and is_reached(inv, part, ghosts):
                        reached.append(inv)
            elif each.haunted and ghosts is not had:
                part = sides.part(place)
                reached.extend(
                    inv
                    for inv in each.haunted
                    if have_moved(inv, had, ghosts) and is_reached(inv, part, ghosts)
                )
        if not reached:
            return readings
        return evolve(readings, unreached=tuple(inv for inv in unreached if inv not in reached))

    def _sought_of(self, unreached: tuple[Invariant, ...]) -> tuple[_Sought, ...]:
        return tuple(
            _Sought(
                place,
                tuple((inv, self._turns[inv]) for inv in group),
                tuple(inv for inv in group if inv.ghosts),
            )
            for place, group in by_place(self._places, unreached).items()
        )

    def bounds(self, world: W) -> dict[str, int]:
        """For how many rounds of a calm that begins here each ``eventually`` invariant waits."""
        return {i.name: i.rounds(self._part(i, world)) for i in self._of_kind(Kind.EVENTUALLY)}

    def reached(self, world: W, readings: Readings | None = None) -> tuple[Reached, ...]:
        """How far each of the ``eventually`` invariants is reached in this world.

        ``readings``: where the ghosts are that some of them read.
        """
        found = []
        for inv in self._of_kind(Kind.EVENTUALLY):
            said: list[str] = []
            told = () if readings is None else told_by(inv, readings.ghosts)
            value = fold(inv.check(self._part(inv, world), *told), said)
            found.append(Reached(inv, tuple(said), value))
        return tuple(found)
