"""Fault budgets: limits on how often each kind of fault can be injected in a run.

A run with unlimited faults proves nothing about recovery after they stop, and does not shrink to a
readable trace. Every fault is therefore a rule with a named budget. ``fault_rule`` adds the
accounting, so that the fault's own code describes only its effect.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Protocol, TypeVar

from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen
from wavetank.model.world import Action, Rule, Transition


@frozen
class Faults:
    """The remaining fault budgets.

    ``left`` maps each fault name to a non-negative count. A missing name counts as zero.
    """

    left: FrozenMap[str, int] = FrozenMap()

    def is_spent(self, name: str) -> bool:
        """Return whether the budget for ``name`` is exhausted."""
        left: int = self.left.get(name, 0)
        return left <= 0

    def spend(self, name: str) -> Faults:
        """Return the budgets after one fault of ``name`` has been injected."""
        return Faults(self.left.set(name, self.left[name] - 1))


class HasFaults(Protocol):
    """A state, or part of one, that keeps fault budgets in ``faults``."""

    @property
    def faults(self) -> Faults: ...


W = TypeVar("W", bound=HasFaults)


def fault_rule(
    fault: str,
    action: type[Action],
    step: Callable[[W, Any], Transition[W]],
    domains: Callable[[W], tuple[Sequence[Any], ...]],
    why_not: Callable[[W, Any], str | None] = lambda world, action: None,
    weight: int = 1,
    candidates: Callable[[W], Iterable[Action] | None] = lambda world: None,
    name: str = "",
) -> Rule[W]:
    """Return a rule that is enabled only while the budget ``fault`` lasts, and decrements it."""

    def refuse(world: W, chosen: Any) -> str | None:
        if world.faults.is_spent(fault):
            return f"no {fault!r} faults are left in this run"
        return why_not(world, chosen)

    def strike(world: W, chosen: Any) -> Transition[W]:
        struck = step(world, chosen)
        budget = struck.world.faults.spend(fault)
        return Transition(evolve(struck.world, faults=budget), struck.observed)

    return Rule(
        action=action,
        step=strike,
        domains=domains,
        why_not=refuse,
        weight=weight,
        fault=fault,
        candidates=lambda world: () if world.faults.is_spent(fault) else candidates(world),
        name=name or action.kind(),
        allowed=lambda world: not world.faults.is_spent(fault),
    )
