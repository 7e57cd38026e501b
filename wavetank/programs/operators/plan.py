"""The inputs of an operator run, stored in its trace so that the run can be repeated.

The plan is stored as JSON in the trace's ``made_by``. As in any trace, the actions alone determine
the states; the plan is needed only to rerun the operator.
"""

from __future__ import annotations

from typing import Any

from attrs import asdict, evolve

from wavetank.core.errors import BadInput
from wavetank.core.traces.secrets import SecretRedactor
from wavetank.core.traces.trace import Trace
from wavetank.model.api.json_text import parse_json_object, to_canonical_json
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.operators import USER_CLIENT_NAME
from wavetank.model.values import frozen
from wavetank.programs.operators.user_operations import UserOperation
from wavetank.programs.serve.fault_schedule import InjectedFault


@frozen
class OperatorPlan:
    """The inputs that determine an operator run.

    - ``seed``: seeds the operator's random generators.
    - ``operations``: the user operations.
    - ``faults``: the faults to inject.
    """

    seed: int
    operations: tuple[UserOperation, ...]
    faults: tuple[InjectedFault, ...] = ()


def attach_plan(trace: Trace, plan: OperatorPlan, operator: str) -> Trace:
    """Return the trace with the plan stored in it, without the values of Secrets."""
    redactor = SecretRedactor()
    redactor.config(trace.config)  # so that new values get other placeholders than initial ones
    operations = (
        evolve(
            each,
            body=redactor.call(Call(USER_CLIENT_NAME, each.method, each.path, body=each.body)).body,
        )
        for each in plan.operations
    )
    stored = {
        "seed": plan.seed,
        "errands": [asdict(each) for each in operations],
        "oddities": [asdict(each) for each in plan.faults],
    }
    made_by = {**trace.made_by, "operator": operator, "plan": to_canonical_json(stored)}
    return evolve(trace, made_by=made_by, driver="operator", seed=plan.seed)


def _stored_operation(data: Any) -> UserOperation:
    """Read a user operation. Release 0.3.0 also stored whether it might be ignored."""
    return UserOperation(**{key: data[key] for key in data if key != "may_be_ignored"})


def plan_from_trace(trace: Trace, where: str) -> OperatorPlan:
    """Return the plan stored in a trace. Raises ``BadInput`` if there is none."""
    data: Any = parse_json_object(trace.made_by.get("plan", ""))
    try:
        return OperatorPlan(
            int(data["seed"]),
            tuple(map(_stored_operation, data["errands"])),
            tuple(InjectedFault(**each) for each in data["oddities"]),
        )
    except TypeError, KeyError, ValueError:
        raise BadInput(
            f"{where}: this trace has no operator run; expected a trace from `wavetank hunt "
            "--operator`"
        ) from None
