"""A livelock with a loop of its own: fair, though in another order than the layer's rounds.

An action of a fair round is *owed* while it is enabled. A loop is fair when nothing is owed all
along it and never done (weak fairness: Lamport, Specifying Systems, section 8.4).
"""

from __future__ import annotations

from typing import TypeVar

from wavetank.invariants.asking import Finding
from wavetank.invariants.checker import Checker, Readings
from wavetank.model.world import Action, Layer
from wavetank.runs.calm import CalmVerdict, calm_down, know_the_same

W = TypeVar("W")


def owed(layer: Layer[W], world: W) -> tuple[Action, ...]:
    """What is owed in a world. A schedule is done when it is taken as a whole."""
    due = dict.fromkeys(layer.calm(world))
    return tuple(action for action in due if layer.why_not(world, action) is None)


def is_fault(layer: Layer[W], action: Action) -> bool:
    """Whether it is one; all else may happen in a loop, also what no fair round has."""
    row = layer.rule_of(action)
    return row is not None and row.fault is not None


def after(checker: Checker[W], readings: Readings, world: W, action: Action) -> tuple[Readings, W]:
    """Both after all small steps of an enabled action."""
    for small, moved in checker.layer.transitions(world, action, is_enabled=True):
        readings, _ = checker.read(readings, world, small, moved)
        world = moved.world
    return readings, world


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
    layer, world, known = checker.layer, start, readings
    wronged, at_first = set(owed(layer, world)), checker.reached(world, readings)
    found: dict[str, Finding] = {}
    for action in loop:
        if not _is_enabled(layer, world, action) or is_fault(layer, action):
            return ()
        wronged &= set(owed(layer, world)) - {action}
        for first, now in zip(at_first, checker.reached(world, readings), strict=True):
            if now.missing or now.value != first.value:
                said = now.missing or (f"it changes from {first.value} to {now.value}, and back",)
                found.setdefault(now.invariant.name, Finding(now.invariant, said))
        readings, world = after(checker, readings, world, action)
    if world != start or wronged:
        return ()
    return tuple(f for f in found.values() if know_the_same((f.invariant,), known, readings))


def _is_enabled(layer: Layer[W], world: W, action: Action) -> bool:
    """No guard is asked about it: a file can name members that are not there."""
    row = layer.rule_of(action)
    return action in owed(layer, world) or (row is not None and action in row.enabled(world))
