"""Users' faults, which may be made of the model's own actions: a rack outage crashes two nodes.

Such a fault is one step, and spends only its own budget. The faults that it is made of are counted
apart (``Faults.with_indirect``), because an invariant may excuse the runs that contain them.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import suppress
from typing import Any

from wavetank.model.evolve import evolve
from wavetank.model.faults import Faults, Strike, fault_rule
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import SMALL_STEPS_MOST, Action, Model, Observation, Rule, Transition

_AMPLE = SMALL_STEPS_MOST + 1
"""A budget that one step cannot exhaust."""


def custom_fault_rule(rule: Rule[Any], layer: Model[Any]) -> Rule[Any]:
    """Return the result of ``fault_rule`` as a rule whose step can take the actions of ``layer``.

    The step either returns a ``Transition``, or is a generator that yields actions and is sent the
    resulting states. Actions that are not enabled are skipped; if all are, the fault is disabled.
    """
    declared, fault = rule.step, rule.fault
    assert isinstance(declared, Strike) and fault is not None
    lent = {row.fault: _AMPLE for row in layer.rules if row.fault}

    def with_ample_budgets(world: Any) -> Any:
        return evolve(world, faults=Faults(FrozenMap({**world.faults.left, **lent})))

    def why_not(world: Any, action: Action) -> str | None:
        world = with_ample_budgets(world)
        reason = declared.why_not(world, action)
        if reason is not None or not declared.yields_actions:
            return reason
        first = _next_enabled(layer, declared.effect(world, action), None, world)
        return "none of its steps is possible" if first is None else None

    def step(world: Any, action: Action) -> Any:
        start = with_ample_budgets(world)
        done = declared.effect(start, action)
        if isinstance(done, Generator):
            done = _taken(layer, done, start)
        if not isinstance(done, Transition):
            raise TypeError(f"step must return a Transition(state), not {type(done).__name__}")
        faults = world.faults
        for name in lent:
            faults = faults.with_indirect(name, _AMPLE - done.world.faults.left.get(name, _AMPLE))
        return Transition(evolve(done.world, faults=faults), done.observed)

    return fault_rule(
        fault, rule.action, step, rule.domains, why_not, rule.weight, declared.candidates, rule.name
    )


def _taken(layer: Model[Any], steps: Generator[Any, Any, Any], world: Any) -> Transition[Any]:
    observed: list[Observation] = []
    action = _next_enabled(layer, steps, None, world)
    for _ in range(SMALL_STEPS_MOST):
        if action is None:
            return Transition(world, tuple(observed))
        done = layer.step(world, action)
        world = done.world
        observed += done.observed
        action = _next_enabled(layer, steps, world, world)
    raise RuntimeError(f"the fault takes more than {SMALL_STEPS_MOST} steps")


def _next_enabled(layer: Model[Any], steps: Any, sent: Any, world: Any) -> Action | None:
    """Resume the generator with ``sent``, and return its next action that is enabled, or None."""
    try:
        action = steps.send(sent)
        while True:
            if not isinstance(action, Action) or layer.rule_of(action) is None:
                raise TypeError(
                    f"the fault yields {action!r:.60}; expected an action of the {layer.name} "
                    'model, as in `yield CrashNode("n1")`'
                )
            with suppress(KeyError):  # a guard expects its target to exist in this configuration
                if layer.why_not(world, action) is None:
                    return action
            action = steps.send(world)
    except StopIteration:
        return None
