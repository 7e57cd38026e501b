"""Checks a livelock given as an explicit fair loop, in a different order from the calm rounds.

An action of a fair round is *pending* while it is enabled. A loop is fair if no action stays
pending throughout the loop without being taken (weak fairness: Lamport, Specifying Systems, section
8.4).
"""

from __future__ import annotations

from typing import TypeVar

from wavetank.invariants.asking import Finding
from wavetank.invariants.checker import Checker, Readings
from wavetank.model.world import Action, Layer
from wavetank.runs.calm import CalmVerdict, calm_down, know_the_same

W = TypeVar("W")


def owed(layer: Layer[W], world: W) -> tuple[Action, ...]:
    """Return the pending actions in a state. A schedule counts as taken only as a whole."""
    due = dict.fromkeys(layer.calm(world))
    return tuple(action for action in due if layer.why_not(world, action) is None)


def is_fault(layer: Layer[W], action: Action) -> bool:
    """Return whether the action is a fault. A loop may contain any other action."""
    row = layer.rule_of(action)
    return row is not None and row.fault is not None


def after(checker: Checker[W], readings: Readings, world: W, action: Action) -> tuple[Readings, W]:
    """Return the readings and the state after all small steps of an enabled action."""
    for small, transition in checker.layer.transitions(world, action, is_enabled=True):
        readings, _ = checker.read(readings, world, small, transition)
        world = transition.world
    return readings, world


def go_round(
    checker: Checker[W], readings: Readings, world: W, loop: tuple[Action, ...]
) -> CalmVerdict[W]:
    """Return a livelock if ``loop`` is a fair cycle in which some invariant does not hold stably.

    Otherwise, or if ``loop`` is empty, return the result of the ordinary calm phase.
    """
    findings = _unsettled(checker, readings, world, loop) if loop else ()
    if not findings:
        return calm_down(checker, readings, world)
    return CalmVerdict("livelock", findings, 1, loop, world, (len(loop),), cycle=1)


def _unsettled(
    checker: Checker[W], readings: Readings, start: W, loop: tuple[Action, ...]
) -> tuple[Finding, ...]:
    layer, world, initial_readings = checker.layer, start, readings
    starved, initial = set(owed(layer, world)), checker.reached(world, readings)
    found: dict[str, Finding] = {}
    for action in loop:
        if not _is_enabled(layer, world, action) or is_fault(layer, action):
            return ()
        starved &= set(owed(layer, world)) - {action}
        for first, now in zip(initial, checker.reached(world, readings), strict=True):
            if now.missing or now.value != first.value:
                evidence = now.missing or (
                    f"it changes from {first.value} to {now.value}, and back",
                )
                found.setdefault(now.invariant.name, Finding(now.invariant, evidence))
        readings, world = after(checker, readings, world, action)
    if world != start or starved:
        return ()
    return tuple(
        f for f in found.values() if know_the_same((f.invariant,), initial_readings, readings)
    )


def _is_enabled(layer: Layer[W], world: W, action: Action) -> bool:
    """Return whether the action is enabled, without passing it to a guard.

    A trace file can name members that do not exist.
    """
    row = layer.rule_of(action)
    return action in owed(layer, world) or (row is not None and action in row.enabled(world))
