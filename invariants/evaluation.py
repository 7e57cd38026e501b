"""How single invariants are asked: those that read one part of a world, and the monitors.

Rules of this file: it is told what has changed, and knows no layer. Whom to ask is in
``turns.py``. Most invariants say nothing, most of the time: so whatever is said is put on one
list, sentence by sentence, and made into findings when there is something on it.
"""

from __future__ import annotations

from collections.abc import Container, Generator, Hashable, Iterable, Mapping
from itertools import groupby
from operator import itemgetter
from typing import Any, TypeAlias

from attrs import frozen

from wavetank.invariants.invariant import Invariant, Kind
from wavetank.invariants.step_diff import StepDiff
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Action, Observation


@frozen
class Finding:
    """An invariant that is broken, and the sentences that say how."""

    invariant: Invariant
    evidence: tuple[str, ...]


NamedValues = FrozenMap[str, Hashable]

EvidenceList: TypeAlias = list[tuple[Invariant, str]]
"""What the invariants have said, each sentence with who says it; those of one stand together."""


def group_findings(said: EvidenceList) -> tuple[Finding, ...]:
    """What was said, invariant by invariant."""
    return tuple(
        Finding(invariant, tuple([sentence for _, sentence in sentences]))
        for invariant, sentences in groupby(said, itemgetter(0))
    )


@frozen
class InvariantGroup:
    """The invariants that read the same part of a world, and whose turn it is.

    ``place``: that of the view that shows it. ``whole`` and ``transitions`` read all of it,
    ``each`` and ``each_transition`` value by value; the first of either are about one world.
    """

    place: int
    whole: tuple[Invariant, ...]
    each: tuple[Invariant, ...]
    transitions: tuple[Invariant, ...]
    each_transition: tuple[Invariant, ...]

    @classmethod
    def of(cls, place: int, group: list[Invariant]) -> InvariantGroup:
        """What is asked of one part."""
        rows: tuple[list[Invariant], ...] = [], [], [], []
        for inv in group:
            rows[2 * (inv.kind is Kind.TRANSITION) + (inv.each is not None)].append(inv)
        return cls(place, *map(tuple, rows))


def find_reached_targets(
    turns: Iterable[InvariantGroup],
    sought: Container[Invariant],
    sides: StepDiff,
    ghosts: NamedValues,
) -> list[Invariant]:
    """Those of the ``sought`` situations that a step has come to."""
    reached = []
    for asked in turns:
        now = sides.now[asked.place]
        for inv in asked.whole:
            if inv in sought and (
                inv.check(now, *ghost_arguments(inv, ghosts)) if inv.ghosts else inv.check(now)
            ):
                reached.append(inv)
        for inv in asked.each:
            if inv not in sought:
                continue
            if inv.ghosts:
                if _is_reached_by_any(inv, now, ghosts):
                    reached.append(inv)
                continue
            for key, _, value in sides.moved(asked.place):
                if value is not None and inv.check(key, value):
                    reached.append(inv)
                    break
    return reached


def _is_reached_by_any(inv: Invariant, now: Mapping[Any, Any], ghosts: NamedValues) -> bool:
    told = ghost_arguments(inv, ghosts)
    return any(inv.check(key, value, *told) for key, value in now.items())


def ghost_arguments(invariant: Invariant, ghosts: NamedValues) -> tuple[Hashable, ...]:
    """The values of the ghosts that an invariant reads, as it names them."""
    read = invariant.ghosts
    return (ghosts[read[0].name],) if len(read) == 1 else tuple([ghosts[g.name] for g in read])


def evaluate_in_full(inv: Invariant, now: Any, ghosts: NamedValues, said: EvidenceList) -> None:
    """What an ``always`` invariant says of all that it reads."""
    told = ghost_arguments(inv, ghosts)
    if inv.each is None:
        said.extend([(inv, sentence) for sentence in inv.check(now, *told)])
    else:
        for key, value in now.items():
            said.extend([(inv, sentence) for sentence in inv.check(key, value, *told)])


def evaluate_groups(
    turns: Iterable[InvariantGroup],
    sides: StepDiff,
    action: Action,
    ghosts: NamedValues,
    said: EvidenceList,
) -> None:
    """Ask all whose turn it is after a step."""
    for asked in turns:
        place = asked.place
        after = sides.now[place]
        moved = sides.moved(place) if asked.each or asked.each_transition else ()
        for inv in asked.whole:
            says = (
                inv.check(after, *ghost_arguments(inv, ghosts)) if inv.ghosts else inv.check(after)
            )
            for sentence in says:
                said.append((inv, sentence))
        for inv in asked.each:
            if inv.ghosts:
                evaluate_in_full(inv, after, ghosts, said)
                continue
            for key, _, new in moved:
                for sentence in () if new is None else inv.check(key, new):
                    said.append((inv, sentence))
        for inv in asked.transitions:
            if inv.ghosts:
                says = inv.check(sides.was[place], action, after, *ghost_arguments(inv, ghosts))
            else:
                says = inv.check(sides.was[place], action, after)
            for sentence in says:
                said.append((inv, sentence))
        for inv in asked.each_transition:
            for key, old, new in moved:
                if inv.ghosts:
                    says = inv.check(key, old, action, new, *ghost_arguments(inv, ghosts))
                else:
                    says = inv.check(key, old, action, new)
                for sentence in says:
                    said.append((inv, sentence))


def advance_monitors(
    histories: tuple[tuple[Invariant, tuple[int, ...]], ...],
    monitors: NamedValues,
    observed: tuple[Observation, ...],
    along: list[NamedValues],
    said: EvidenceList,
) -> NamedValues:
    """The states of the monitors after what a step has shown them.

    ``histories``: each monitor with the places of the observations that concern it.
    """
    asked: list[Invariant] = []
    moved: list[tuple[str, Hashable]] = []
    for sentence in _run_monitors(histories, monitors, observed, along, asked, moved):
        said.append((asked[-1], sentence))
    for name, state in moved:
        monitors = monitors.set(name, state)
    return monitors


def _run_monitors(
    histories: tuple[tuple[Invariant, tuple[int, ...]], ...],
    monitors: NamedValues,
    observed: tuple[Observation, ...],
    along: list[NamedValues],
    asked: list[Invariant],
    moved: list[tuple[str, Hashable]],
) -> Generator[str, None, None]:
    """What the monitors say. Who speaks is the last of ``asked``; new states go to ``moved``."""
    for inv, places in histories:
        asked.append(inv)
        had = state = monitors.get(inv.name, inv.start)
        for place in places:
            if inv.ghosts:
                state = yield from inv.check(
                    state, observed[place], *ghost_arguments(inv, along[place])
                )
            else:
                state = yield from inv.check(state, observed[place])
        if state is not had:
            moved.append((inv.name, state))


def drain_generator(monitor: Any, said: list[str]) -> Any:
    """Run one monitor step: collect its sentences, return its next state."""
    while True:
        try:
            said.append(next(monitor))
        except StopIteration as done:
            return done.value
