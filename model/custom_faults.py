"""Users' faults, which may be made of the model's own actions: a rack outage crashes two nodes.

Such a fault is one step, and spends only its own budget. The faults that it is made of are counted
apart (``Faults.with_indirect``), because an invariant may excuse the runs that contain them.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import suppress
from typing import Any

from wavetank.model.evolve import evolve
from wavetank.model.fault_impact import impact_of
from wavetank.model.faults import Faults, FaultStep, fault_rule
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import (
    MAX_SCHEDULE_STEPS,
    Action,
    Model,
    Observation,
    Rule,
    Transition,
)

_INEXHAUSTIBLE_BUDGET = MAX_SCHEDULE_STEPS + 1
"""A budget that one step cannot exhaust."""


def custom_fault_rule(rule: Rule[Any], model: Model[Any]) -> Rule[Any]:
    """Return the result of ``fault_rule`` as a rule whose step can take the actions of ``model``.

    The step either returns a ``Transition``, or is a generator that yields actions and is sent the
    resulting states. Actions that are not enabled are skipped; if all are, the fault is disabled.
    """
    declared, fault = rule.step, rule.fault
    assert isinstance(declared, FaultStep) and fault is not None
    impacts = {row.fault: impact_of(row.action) for row in model.rules if row.fault}
    lent = dict.fromkeys(impacts, _INEXHAUSTIBLE_BUDGET)

    def with_ample_budgets(state: Any) -> Any:
        return evolve(state, faults=Faults(FrozenMap({**state.faults.left, **lent})))

    def why_not(state: Any, action: Action) -> str | None:
        state = with_ample_budgets(state)
        reason = declared.why_not(state, action)
        if reason is not None or not declared.yields_actions:
            return reason
        first = _next_enabled_action(model, declared.effect(state, action), None, state)
        return "none of its steps is possible" if first is None else None

    def step(state: Any, action: Action) -> Any:
        start = with_ample_budgets(state)
        done = declared.effect(start, action)
        if isinstance(done, Generator):
            done = _run_fault_actions(model, done, start)
        if not isinstance(done, Transition):
            raise TypeError(f"step must return a Transition(state), not {type(done).__name__}")
        faults = state.faults
        for name, impact in impacts.items():
            count = _INEXHAUSTIBLE_BUDGET - done.state.faults.left.get(name, _INEXHAUSTIBLE_BUDGET)
            faults = faults.with_indirect(name, count).with_excused_as(name, impact, count)
        return Transition(evolve(done.state, faults=faults), done.observed)

    return fault_rule(
        fault, rule.action, step, rule.domains, why_not, rule.weight, declared.candidates, rule.name
    )


def _run_fault_actions(
    model: Model[Any], steps: Generator[Any, Any, Any], state: Any
) -> Transition[Any]:
    observed: list[Observation] = []
    action = _next_enabled_action(model, steps, None, state)
    for _ in range(MAX_SCHEDULE_STEPS):
        if action is None:
            return Transition(state, tuple(observed))
        done = model.step(state, action)
        state = done.state
        observed += done.observed
        action = _next_enabled_action(model, steps, state, state)
    raise RuntimeError(f"the fault takes more than {MAX_SCHEDULE_STEPS} steps")


def _next_enabled_action(model: Model[Any], steps: Any, sent: Any, state: Any) -> Action | None:
    """Resume the generator with ``sent``, and return its next action that is enabled, or None."""
    try:
        action = steps.send(sent)
        while True:
            if not isinstance(action, Action) or model.rule_of(action) is None:
                raise TypeError(
                    f"the fault yields {action!r:.60}; expected an action of the {model.name} "
                    'model, as in `yield CrashNode("n1")`'
                )
            with suppress(KeyError):  # a guard expects its target to exist in this configuration
                if model.why_not(state, action) is None:
                    return action
            action = steps.send(state)
    except StopIteration:
        return None
