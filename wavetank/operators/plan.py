"""What happens in a run, as a value that a trace keeps: so the operator can be run in it again.

Rules of this file: a trace has the plan among what it was made by, as JSON. The actions alone
decide the states, as in any trace; the plan is for the operator.
"""

from __future__ import annotations

from typing import Any

from attrs import asdict, evolve, frozen

from wavetank.model.api.json_text import json_object, json_text
from wavetank.operators.errands import Errand
from wavetank.serve.fate import Oddity
from wavetank.support.errors import BadInput
from wavetank.traces.trace import Trace


@frozen
class Plan:
    """``seed``: of the operator's own chance; ``errands``: what users do; ``oddities``: what goes
    otherwise than it should."""

    seed: int
    errands: tuple[Errand, ...]
    oddities: tuple[Oddity, ...] = ()


def traced(trace: Trace, plan: Plan, operator: str) -> Trace:
    """The trace with its plan."""
    made_by = {**trace.made_by, "operator": operator, "plan": json_text(asdict(plan))}
    return evolve(trace, made_by=made_by, driver="operator", seed=plan.seed)


def plan_of(trace: Trace, where: str) -> Plan:
    """The plan in a trace. Raises ``BadInput`` when it has none."""
    data: Any = json_object(trace.made_by.get("plan", ""))
    try:
        return Plan(
            int(data["seed"]),
            tuple(Errand(**each) for each in data["errands"]),
            tuple(Oddity(**each) for each in data["oddities"]),
        )
    except (TypeError, KeyError, ValueError):
        raise BadInput(
            f"{where}: no operator was run for this trace; `wavetank hunt --operator` makes such"
        ) from None
