"""The calm after the storm: faults end, a fair schedule runs, and good things must happen.

``eventually`` invariants are asked after each round of ``layer.calm``. Three outcomes are told
apart: *reached* (and it stays reached), *livelock* (something is missing while the layer's shape
repeats: it will be missing for ever, or seems so where the layer cannot say for certain) and
*not_reached* (the bound was hit first: undecided about what comes later, a violation of the stated
bound). What was reached must stay so, for as long as the invariants ask, or until the shape
repeats: then it stays so for ever. While a ghost that an invariant reads goes on changing, a shape
that repeats decides nothing before the bound.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from typing import Generic, TypeVar

from attrs import define, frozen

from wavetank.invariants.asking import Finding
from wavetank.invariants.checker import Checker, Readings
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.world import Action
from wavetank.runs.failure import (
    BROKEN_OFF,
    InvariantThrows,
    began,
    blame_invariant,
    ended,
    failure,
    went_on,
)

W = TypeVar("W")


@frozen
class CalmVerdict(Generic[W]):
    """What the calm phase showed.

    ``verdict``: ``reached``, ``livelock``, ``not_reached``, or ``violated`` when another kind of
    invariant broke on the way. ``rounds``: rounds run. ``actions``: what was done, in order.
    ``round_ends``: how many of the actions were done by the end of each round. ``cycle``: how many
    rounds, the last ones, repeat for ever; 0 when none do. ``certain``: whether that is proved, or
    only seems so.
    """

    verdict: str
    findings: tuple[Finding, ...]
    rounds: int
    actions: tuple[Action, ...]
    world: W
    round_ends: tuple[int, ...] = ()
    cycle: int = 0
    certain: bool = True


def calm_down(checker: Checker[W], readings: Readings, world: W) -> CalmVerdict[W]:
    """Run fair rounds until every ``eventually`` invariant is reached and stays, or its bound."""
    layer = checker.layer
    stays = {inv.name: _Stay(inv) for inv in checker.invariants if inv.kind is Kind.EVENTUALLY}
    bounds = checker.bounds(world)
    actions: list[Action] = []
    ends: list[int] = []
    shapes: dict[Hashable, tuple[int, W, Readings]] = {}
    rounds = 0
    is_last_look = False
    while stays:
        missing = _look(checker, world, readings, stays)
        if rounds and not stays and not is_last_look:
            is_last_look = True
            missing = _look_again(checker, world, readings, stays)
            if missing:
                bounds = {name: rounds + bound for name, bound in checker.bounds(world).items()}
                shapes = {}
        late = tuple(f for f in missing if bounds[f.invariant.name] <= rounds)
        shape = layer.shape(world)
        if shape in shapes:
            first, then, known = shapes[shape]
            cycle = rounds - first
            moving = _unsettled(stays, cycle)
            waiting = [each.invariant for each in moving or stays.values()]
            is_same = know_the_same(waiting, known, readings)
            if is_same or late or all(bounds[inv.name] + inv.lasting < rounds for inv in waiting):
                return CalmVerdict(
                    "livelock" if moving else "reached",
                    moving,
                    rounds,
                    tuple(actions),
                    world,
                    tuple(ends),
                    cycle,
                    is_same and layer.alike(then, world),
                )
        shapes[shape] = rounds, world, readings
        if late:
            return CalmVerdict("not_reached", late, rounds, tuple(actions), world, tuple(ends))
        for action in layer.calm(world):
            if layer.why_not(world, action) is not None:
                continue
            actions.append(action)
            began(action)
            findings: tuple[Finding, ...] = ()
            try:
                for small, transition in layer.transitions(world, action):
                    went_on()
                    try:
                        readings, findings = checker.read(readings, world, small, transition)
                    except BROKEN_OFF as error:
                        blame_invariant(error)
                    world = transition.world
                    if findings:
                        break
            except InvariantThrows:
                raise
            except BROKEN_OFF as error:
                findings = (failure(action, error),)
            finally:
                ended()
            if findings:
                ends.append(len(actions))
                return CalmVerdict("violated", findings, rounds, tuple(actions), world, tuple(ends))
        rounds += 1
        ends.append(len(actions))
    return CalmVerdict("reached", (), rounds, tuple(actions), world, tuple(ends))


def know_the_same(invariants: Iterable[Invariant], one: Readings, two: Readings) -> bool:
    """Whether the ghosts that they read are equal: one that goes on may bring what is missing."""
    names = (ghost.name for inv in invariants for ghost in inv.ghosts)
    return all(one.ghosts[name] == two.ghosts[name] for name in names)


@define
class _Stay:
    """For how many rounds in a row an invariant has been reached, and what was.

    ``ended``: what was missing, or moved, when it was not reached in the same way any more;
    ``moved``: it was the latter.
    """

    invariant: Invariant
    value: Hashable = None
    rounds: int = 0
    ended: tuple[str, ...] = ()
    moved: bool = False


def _look(
    checker: Checker[W], world: W, readings: Readings, stays: dict[str, _Stay]
) -> tuple[Finding, ...]:
    """What is missing of those that have not stayed for long enough; the others are let go."""
    missing = []
    for reached in checker.reached(world, readings):
        name = reached.invariant.name
        if name not in stays:
            continue
        stay = stays[name]
        if reached.missing:
            missing.append(Finding(reached.invariant, reached.missing))
            stay.rounds, stay.ended, stay.moved = 0, reached.missing, False
        elif stay.rounds and stay.value != reached.value:
            stay.rounds, stay.ended = 1, (_moved(stay.value, reached.value),)
            stay.moved = True
        else:
            stay.rounds += 1
        stay.value = reached.value
        if stay.rounds > reached.invariant.lasting:
            del stays[name]
    return tuple(missing)


def _look_again(
    checker: Checker[W], world: W, readings: Readings, stays: dict[str, _Stay]
) -> tuple[Finding, ...]:
    """What is missing again now that the last one is reached; it is waited for once more.

    Much holds at first only because nothing has happened yet: no old version is one too many before
    a rollout is over.
    """
    again = [each for each in checker.reached(world, readings) if each.missing]
    stays.update({each.invariant.name: _Stay(each.invariant, ended=each.missing) for each in again})
    return tuple(Finding(each.invariant, each.missing) for each in again)


def _moved(before: Hashable, now: Hashable) -> str:
    return f"it was reached, then changed from {before} to {now}"


def _unsettled(stays: dict[str, _Stay], cycle: int) -> tuple[Finding, ...]:
    """What was not reached, and the same, all through a cycle of rounds that now begins anew.

    What is reached now may have been missing where the cycle began, though the world was alike:
    an invariant that reads ghosts may look at what has happened before.
    """
    return tuple(
        Finding(stay.invariant, stay.ended)
        for stay in stays.values()
        if stay.rounds < cycle + stay.moved
    )
