"""Checks a livelock given as an explicit fair loop, in a different order from the calm rounds.

An action of a fair round is *pending* while it is enabled. A loop is fair if no action stays
pending throughout the loop without being taken (weak fairness: Lamport, Specifying Systems, section
8.4).
"""

from __future__ import annotations

from typing import TypeVar

from wavetank.core.runs.recovery import CalmResult, has_equal_ghosts, run_calm_phase
from wavetank.invariants.checker import Checker, CheckerState
from wavetank.invariants.evaluation import Finding
from wavetank.model.interface import Action, Model

W = TypeVar("W")


def pending_actions(layer: Model[W], world: W) -> tuple[Action, ...]:
    """Return the pending actions in a state. A schedule counts as taken only as a whole."""
    due = dict.fromkeys(layer.calm(world))
    return tuple(action for action in due if layer.why_not(world, action) is None)


def is_fault(layer: Model[W], action: Action) -> bool:
    """Return whether the action is a fault. A loop may contain any other action."""
    row = layer.rule_of(action)
    return row is not None and row.fault is not None


def apply_action(
    checker: Checker[W], readings: CheckerState, world: W, action: Action
) -> tuple[CheckerState, W]:
    """Return the readings and the state after all small steps of an enabled action."""
    for small, transition in checker.layer.transitions(world, action, is_enabled=True):
        readings, _ = checker.read(readings, world, small, transition)
        world = transition.world
    return readings, world


def check_loop_or_calm(
    checker: Checker[W], readings: CheckerState, world: W, loop: tuple[Action, ...]
) -> CalmResult[W]:
    """Return a livelock if ``loop`` is a fair cycle in which some invariant does not hold stably.

    Otherwise, or if ``loop`` is empty, return the result of the ordinary recovery phase.
    """
    findings = _find_loop_violations(checker, readings, world, loop) if loop else ()
    if not findings:
        return run_calm_phase(checker, readings, world)
    return CalmResult("livelock", findings, 1, loop, world, (len(loop),), cycle=1)


def _find_loop_violations(
    checker: Checker[W], readings: CheckerState, start: W, loop: tuple[Action, ...]
) -> tuple[Finding, ...]:
    layer, world, initial_readings = checker.layer, start, readings
    starved, initial = set(pending_actions(layer, world)), checker.reached(world, readings)
    found: dict[str, Finding] = {}
    for action in loop:
        if not _is_enabled(layer, world, action) or is_fault(layer, action):
            return ()
        starved &= set(pending_actions(layer, world)) - {action}
        for first, now in zip(initial, checker.reached(world, readings), strict=True):
            if now.missing or now.value != first.value:
                evidence = now.missing or (
                    f"the value oscillates between {first.value} and {now.value}",
                )
                found.setdefault(now.invariant.name, Finding(now.invariant, evidence))
        readings, world = apply_action(checker, readings, world, action)
    if world != start or starved:
        return ()
    return tuple(
        f for f in found.values() if has_equal_ghosts((f.invariant,), initial_readings, readings)
    )


def _is_enabled(layer: Model[W], world: W, action: Action) -> bool:
    """Return whether the action is enabled, without passing it to a guard.

    A trace file can name members that do not exist.
    """
    row = layer.rule_of(action)
    return action in pending_actions(layer, world) or (
        row is not None and action in row.enabled(world)
    )
