"""How single invariants are asked: those that read one part of a world, and the monitors.

Rules of this file: it is told what has changed, and knows no layer. Whom to ask is in
``checker.py``. Most invariants say nothing, most of the time: so whatever is said is put on one
list, sentence by sentence, and made into findings when there is something on it.
"""

from __future__ import annotations

from collections.abc import Generator, Hashable, Iterable, Mapping
from itertools import groupby, starmap
from operator import is_not, itemgetter
from typing import Any, TypeAlias

from attrs import frozen

from wavetank.invariants.invariant import Invariant, Kind
from wavetank.invariants.sides import Part, Sides
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Action, Observation


@frozen
class Finding:
    """An invariant that is broken, and the sentences that say how."""

    invariant: Invariant
    evidence: tuple[str, ...]


Values = FrozenMap[str, Hashable]

Said: TypeAlias = list[tuple[Invariant, str]]
"""What the invariants have said, each sentence with who says it; those of one stand together."""

Turn: TypeAlias = tuple[Invariant, int]
"""An invariant, and the place of the view that says when it is its turn: when that has changed."""


def findings_of(said: Said) -> tuple[Finding, ...]:
    """What was said, invariant by invariant."""
    return tuple(
        Finding(invariant, tuple([sentence for _, sentence in sentences]))
        for invariant, sentences in groupby(said, itemgetter(0))
    )


@frozen
class Asked:
    """The invariants that read the same part of a world.

    ``place``: that of the view that shows it. ``always`` and ``transitions`` read it whole,
    ``each`` and ``each_transition`` value by value. ``haunted``: those ``always`` invariants
    among them that read ghosts, and so are asked when a ghost has changed, too.
    """

    place: int
    always: tuple[Turn, ...]
    each: tuple[Invariant, ...]
    transitions: tuple[Turn, ...]
    each_transition: tuple[Invariant, ...]
    haunted: tuple[Invariant, ...]

    @classmethod
    def of(cls, place: int, group: list[Invariant], turns: Mapping[Any, int]) -> Asked:
        """What is asked of one part; ``turns``: the places that say when."""
        always = [inv for inv in group if inv.kind is Kind.ALWAYS]
        transitions = [inv for inv in group if inv.kind is Kind.TRANSITION]
        return cls(
            place,
            tuple((inv, turns[inv]) for inv in always if inv.each is None),
            tuple(inv for inv in always if inv.each is not None),
            tuple((inv, turns[inv]) for inv in transitions if inv.each is None),
            tuple(inv for inv in transitions if inv.each is not None),
            tuple(inv for inv in always if inv.ghosts),
        )


def by_place(
    places: Mapping[Invariant, int], invariants: Iterable[Invariant]
) -> dict[int, list[Invariant]]:
    """The invariants that read the same, together."""
    groups: dict[int, list[Invariant]] = {}
    for inv in invariants:
        groups.setdefault(places[inv], []).append(inv)
    return groups


def is_reached(inv: Invariant, part: Part, ghosts: Values) -> bool:
    """Whether a ``sometimes`` situation is reached that was not before the step."""
    if inv.ghosts:
        told = told_by(inv, ghosts)
        if inv.each is None:
            return bool(inv.check(part.now, *told))
        return any(inv.check(key, value, *told) for key, value in part.now.items())
    if inv.each is None:
        return bool(inv.check(part.now))
    return any(starmap(inv.check, part.fresh()))


def told_by(invariant: Invariant, ghosts: Values) -> tuple[Hashable, ...]:
    """The values of the ghosts that an invariant reads, as it names them."""
    read = invariant.ghosts
    return (ghosts[read[0].name],) if len(read) == 1 else tuple([ghosts[g.name] for g in read])


def say_of_all(inv: Invariant, now: Any, ghosts: Values, said: Said) -> None:
    """What an ``always`` invariant says of all that it reads."""
    told = told_by(inv, ghosts)
    if inv.each is None:
        said.extend([(inv, sentence) for sentence in inv.check(now, *told)])
    else:
        for key, value in now.items():
            said.extend([(inv, sentence) for sentence in inv.check(key, value, *told)])


def ask(
    asked: Asked, sides: Sides, action: Action, had: Values, ghosts: Values, said: Said
) -> None:
    """Ask all that read a part that a step has changed, and whose turn it is.

    ``had``: the ghosts as they were before the step.
    """
    place, was, now = asked.place, sides.was, sides.now
    before, after = was[place], now[place]
    for inv, turn in asked.always:
        if now[turn] is not was[turn] or (inv.ghosts and have_moved(inv, had, ghosts)):
            told = told_by(inv, ghosts) if inv.ghosts else ()
            for sentence in inv.check(after, *told):
                said.append((inv, sentence))
    if asked.each:
        fresh = sides.part(place).fresh()
        for inv in asked.each:
            if inv.ghosts:
                say_of_all(inv, after, ghosts, said)
                continue
            for key, value in fresh:
                for sentence in inv.check(key, value):
                    said.append((inv, sentence))
    for inv, turn in asked.transitions:
        if now[turn] is not was[turn]:
            told = told_by(inv, ghosts) if inv.ghosts else ()
            for sentence in inv.check(before, action, after, *told):
                said.append((inv, sentence))
    if asked.each_transition:
        moved = sides.part(place).moved()
        for inv in asked.each_transition:
            told = told_by(inv, ghosts) if inv.ghosts else ()
            for key, old, new in moved:
                for sentence in inv.check(key, old, action, new, *told):
                    said.append((inv, sentence))


def ask_haunted(asked: Asked, now: Any, had: Values, ghosts: Values, said: Said) -> None:
    """Ask those of a part that has not changed whose ghosts have."""
    for inv in asked.haunted:
        if have_moved(inv, had, ghosts):
            say_of_all(inv, now, ghosts, said)


def have_moved(inv: Invariant, had: Values | None, ghosts: Values) -> bool:
    """Whether a ghost that the invariant reads has changed; ``had``: as they were, if known."""
    if not inv.ghosts or had is ghosts:
        return False
    return had is None or any(map(is_not, told_by(inv, had), told_by(inv, ghosts)))


def observe(
    histories: tuple[tuple[Invariant, tuple[int, ...]], ...],
    monitors: Values,
    observed: tuple[Observation, ...],
    along: list[Values],
    said: Said,
) -> Values:
    """The states of the monitors after what a step has shown them.

    ``histories``: each monitor with the places of the observations that concern it.
    """
    asked: list[Invariant] = []
    moved: list[tuple[str, Hashable]] = []
    for sentence in _go_along(histories, monitors, observed, along, asked, moved):
        said.append((asked[-1], sentence))
    for name, state in moved:
        monitors = monitors.set(name, state)
    return monitors


def _go_along(
    histories: tuple[tuple[Invariant, tuple[int, ...]], ...],
    monitors: Values,
    observed: tuple[Observation, ...],
    along: list[Values],
    asked: list[Invariant],
    moved: list[tuple[str, Hashable]],
) -> Generator[str, None, None]:
    """What the monitors say. Who speaks is the last of ``asked``; new states go to ``moved``."""
    for inv, places in histories:
        asked.append(inv)
        had = state = monitors.get(inv.name, inv.start)
        for place in places:
            if inv.ghosts:
                state = yield from inv.check(state, observed[place], *told_by(inv, along[place]))
            else:
                state = yield from inv.check(state, observed[place])
        if state is not had:
            moved.append((inv.name, state))


def fold(monitor: Any, said: list[str]) -> Any:
    """Run one monitor step: collect its sentences, return its next state."""
    while True:
        try:
            said.append(next(monitor))
        except StopIteration as done:
            return done.value
