"""Runs an operator again with the same plan, to test a fix or its determinism."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from attrs import field, frozen

from wavetank.core.traces.trace import Trace
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.operators import OPERATOR_CLIENT_NAME
from wavetank.model.interface import Action
from wavetank.programs.operators.interface import OperatorRun, OperatorRunner
from wavetank.programs.operators.oracle import FinalStateOracle
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.operators.runner import as_operator_runner
from wavetank.programs.serve.fault_schedule import FaultSchedule
from wavetank.programs.serve.recorded_session import client_requests_in, describe_divergence


@frozen
class OperatorReplayResult:
    """The result of rerunning an operator with the plan of a trace.

    - ``outcome``: the run's result.
    - ``requests``: the number of requests the operator sent.
    - ``differs``: where those requests diverge from the trace's, or "" if they do not.
    - ``broken``, ``evidence``: the first violated invariant ("" if all hold) and its evidence.
    - ``is_decided``: whether the final state could be judged.
    """

    outcome: OperatorRun = field(repr=False)
    requests: int
    differs: str
    broken: str = ""
    evidence: tuple[str, ...] = ()
    is_decided: bool = True


def replay_with_operator(
    program: OperatorProgram | OperatorRunner, trace: Trace, plan: OperatorPlan
) -> OperatorReplayResult:
    """Run the operator in the trace's cluster with the same user operations and faults.

    The expected final state comes from new fault-free runs, because a fix may have changed it.
    """
    runner = as_operator_runner(program)

    def run(each: OperatorPlan, config: Any) -> OperatorRun:
        return runner.run(config, each.operations, FaultSchedule(each.seed, each.faults))

    outcome = run(plan, trace.config)
    oracle = FinalStateOracle(run, trace.config)
    is_decided = oracle.judge(plan, outcome)
    before = _operator_requests(trace.actions)
    now = _operator_requests(outcome.cluster.session.run.actions)
    differs = describe_divergence(before, now)
    if not outcome.cluster.broken:
        return OperatorReplayResult(outcome, len(now), differs, is_decided=is_decided)
    broken = outcome.cluster.broken
    name = trace.invariant if trace.invariant in broken else broken[0]
    return OperatorReplayResult(outcome, len(now), differs, name, outcome.cluster.evidence(name))


def _operator_requests(actions: Iterable[Action]) -> list[Call]:
    return [each for each in client_requests_in(actions) if each.client == OPERATOR_CLIENT_NAME]


def first_difference(one: OperatorRun, two: OperatorRun) -> str:
    """Describe where two runs of the same plan first diverge. Return "" if they are identical."""
    for index, (before, after) in enumerate(zip(one.log, two.log, strict=False)):
        if before != after:
            number = 1 + sum(" -> " in line for line in one.log[:index])
            return (
                f"not deterministic at request {number}: the second run has {after[:200]}, the "
                f"first had {before[:200]}"
            )
    if len(one.log) != len(two.log):
        return (
            f"not deterministic: the second run has {len(two.log)} requests and watch deliveries, "
            f"the first had {len(one.log)}"
        )
    return ""
