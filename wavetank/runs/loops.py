"""A livelock with a loop of its own: fair, though in another order than the layer's rounds.

An action of a fair round is *owed* while it is enabled. A loop is fair when nothing is owed all
along it and never done (weak fairness: Lamport, Specifying Systems, section 8.4).
"""

from __future__ import annotations

from typing import TypeVar

from wavetank.invariants.asking import Finding
from wavetank.invariants.checker import Checker, Readings
from wavetank.model.world import Action, Layer, Schedule
from wavetank.runs.calm import CalmVerdict, calm_down

W = TypeVar("W")


def owed(layer: Layer[W], world: W) -> dict[Action, Action]:
    """What is owed in a world, each with the small step that it begins with."""
    found = {}
    for action in dict.fromkeys(layer.calm(world)):
        small = action if layer.why_not(world, action) is None else None
        while small is not None and isinstance(row := layer.rule_of(small), Schedule):
            small = next(row.steps(world, small), None)
        if small is not None:
            found[action] = small
    return found


def go_round(
    checker: Checker[W], readings: Readings, world: W, loop: tuple[Action, ...]
) -> CalmVerdict[W]:
    """The livelock, if the ``loop`` leads back, is fair, and something does not stay reached in it.

    Else, and without a loop, what the layer's own rounds show.
    """
    findings = _unsettled(checker, readings, world, loop) if loop else ()
    if not findings:
        return calm_down(checker, readings, world)
    return CalmVerdict("livelock", findings, 1, loop, world, (len(loop),), cycle=1)


def _unsettled(
    checker: Checker[W], readings: Readings, start: W, loop: tuple[Action, ...]
) -> tuple[Finding, ...]:
    layer, world = checker.layer, start
    wronged, at_first = set(owed(layer, world)), checker.reached(world, readings)
    found: dict[str, Finding] = {}
    for action in loop:
        due = owed(layer, world)
        if action not in due.values():
            return ()
        wronged &= {each for each, small in due.items() if small != action}
        for first, now in zip(at_first, checker.reached(world, readings), strict=True):
            if now.missing or now.value != first.value:
                said = now.missing or (f"it changes from {first.value} to {now.value}, and back",)
                found.setdefault(now.invariant.name, Finding(now.invariant, said))
        moved = layer.step(world, action)
        readings, _ = checker.read(readings, world, action, moved)
        world = moved.world
    return tuple(found.values()) if world == start and not wronged else ()
