"""Searches for a run in which a real operator violates an invariant, and shrinks that run.

A run is fully determined by its user operations, its injected faults and a seed. The invariants are
those of the ``served`` model. The expected final state comes from two fault-free runs, which may
differ only in values that depend on timing.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator
from itertools import count
from typing import Any

from attrs import evolve, field, frozen

from wavetank.hunts.budget import Budget
from wavetank.invariants.kube.oracle.object_diff import WILDCARD, describe_differences
from wavetank.model.api.custom import CustomResource
from wavetank.model.api.json_text import json_text
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.operators import OPERATOR, LeaveAlone
from wavetank.model.world import Action
from wavetank.operators.plan import OperatorPlan, attach_plan
from wavetank.operators.program import OperatorProgram
from wavetank.operators.runner import OperatorRun, run_operator
from wavetank.operators.user_operations import (
    UserOperation,
    custom_resources_of,
    generate_operations,
    lifecycle_operations,
)
from wavetank.serve.fault_schedule import (
    FAULT_TYPES,
    USER,
    FaultSchedule,
    InjectedFault,
    enumerate_single_faults,
)
from wavetank.serve.recorded_session import describe_divergence, requests_of
from wavetank.support.errors import BadInput
from wavetank.traces.trace import Trace

MAX_SHRINK_RUNS = 60
"""Maximum number of runs spent on shrinking."""


@frozen
class OperatorCounterexample:
    """A shrunk run that violates an invariant.

    - ``plan``: the run's seed, user operations and faults.
    - ``outcome``: the run's result.
    - ``trace``: the run as a trace.
    """

    plan: OperatorPlan
    outcome: OperatorRun = field(repr=False)
    trace: Trace = field(repr=False)


@frozen
class OperatorHuntResult:
    """The result of a hunt on an operator.

    - ``found``: the counterexample, or None.
    - ``runs``, ``steps``, ``seconds``: the work done and the wall-clock time taken.
    - ``differs``: how the operator diverged when one run was repeated, or "" if it did not.
    - ``interrupted``: whether Ctrl-C stopped the hunt.
    """

    found: OperatorCounterexample | None
    runs: int
    steps: int
    seconds: float
    differs: str = ""
    interrupted: bool = False


@frozen
class OperatorReplayResult:
    """The result of rerunning an operator with the plan of a trace.

    - ``outcome``: the run's result.
    - ``requests``: the number of requests the operator sent.
    - ``differs``: where those requests diverge from the trace's, or "" if they do not.
    - ``broken``, ``evidence``: the first violated invariant ("" if all hold) and its evidence.
    """

    outcome: OperatorRun = field(repr=False)
    requests: int
    differs: str
    broken: str = ""
    evidence: tuple[str, ...] = ()


def replay_with_operator(
    program: OperatorProgram, trace: Trace, plan: OperatorPlan
) -> OperatorReplayResult:
    """Run the operator in the trace's cluster with the same user operations and faults."""
    outcome = run_operator(
        program, trace.config, plan.errands, FaultSchedule(plan.seed, plan.oddities)
    )
    last = trace.actions[-1]
    outcome.tank.judge(last.undisturbed if isinstance(last, LeaveAlone) else "")
    before, now = (
        _operator_requests(trace.actions),
        _operator_requests(outcome.tank.session.run.actions),
    )
    differs = describe_divergence(before, now)
    if not outcome.tank.broken:
        return OperatorReplayResult(outcome, len(now), differs)
    name = outcome.tank.broken[0]
    return OperatorReplayResult(outcome, len(now), differs, name, outcome.tank.evidence(name))


def _operator_requests(actions: Iterable[Action]) -> list[Call]:
    return [each for each in requests_of(actions) if each.client == OPERATOR]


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


@frozen
class _Baseline:
    """A fault-free run: its ``outcome`` and its final state, ``end``."""

    outcome: OperatorRun
    end: Any


class OperatorHunt:
    """A search for bugs in one operator.

    - ``program``: the operator.
    - ``config``: the cluster, including the custom resources that users create.
    - ``without``: the names of the fault types that are not injected (see ``FAULT_TYPES``).
    """

    def __init__(
        self, program: OperatorProgram, config: KubeConfig, without: tuple[str, ...] = ()
    ) -> None:
        self.program, self.full, self.without = program, config, without
        custom_resources_of(config)
        initial = tuple(obj for obj in config.objects if not isinstance(obj, CustomResource))
        self.config = evolve(config, objects=initial)
        self.runs = self.steps = 0
        self._calms: dict[tuple[UserOperation, ...], _Baseline] = {}
        self._common: dict[tuple[UserOperation, ...], Any] = {}
        nodes = config.nodes
        if nodes == KubeConfig().nodes:  # nodes not configured: one is faster than three
            self.config = evolve(self.config, nodes=nodes[:1])

    def run(self, plan: OperatorPlan, given: tuple[InjectedFault, ...] | None) -> OperatorRun:
        """Run the operator with the plan's user operations and the ``given`` faults (None:
        random).
        """
        outcome = run_operator(
            self.program,
            self.config,
            plan.errands,
            FaultSchedule(plan.seed, given, without=self.without),
        )
        self.runs += 1
        self.steps += len(outcome.tank.session.run.actions)
        return outcome

    def judged(self, plan: OperatorPlan, given: tuple[InjectedFault, ...] | None) -> OperatorRun:
        """Run like :meth:`run`, then compare the final state with that of a fault-free run."""
        baseline = self._calm(plan)
        if given == ():
            return baseline.outcome
        outcome, undisturbed = self.run(plan, given), baseline.end
        if any(describe_differences(undisturbed, outcome.tank.present())):
            undisturbed = self._common_end_of(plan)
        outcome.tank.judge(json_text(undisturbed))
        return outcome

    def _calm(self, plan: OperatorPlan) -> _Baseline:
        """Return the fault-free run of the plan's user operations, cached."""
        if plan.errands not in self._calms:
            outcome = self.run(plan, ())
            if not self._calms:
                self._refuse_what_does_nothing(outcome)
            end = outcome.tank.present()
            outcome.tank.judge(json_text(end))
            self._calms[plan.errands] = _Baseline(outcome, end)
        return self._calms[plan.errands]

    def _common_end_of(self, plan: OperatorPlan) -> Any:
        """Return the fault-free final state with timing-dependent values masked.

        A value depends on timing if it changes when the user operations come slightly earlier.
        """
        if plan.errands not in self._common:
            sooner = tuple(
                InjectedFault(USER, "", number + 1, "soon", 65)
                for number in range(len(plan.errands))
            )
            other = self.run(plan, sooner).tank.present()
            self._common[plan.errands] = _mask_differences(self._calm(plan).end, other)
        return self._common[plan.errands]

    def _refuse_what_does_nothing(self, outcome: OperatorRun) -> None:
        """Raise ``BadInput`` if the operator exits or writes nothing in a fault-free run."""
        name, warning = self.program.name, "; ".join(outcome.said[-1:])
        if outcome.ended:
            raise BadInput(
                f"{name}: the operator exited in a run without faults: {outcome.ended[0]}"
            )
        if not outcome.tank.writes:
            because = f"; its last warning: {warning}" if warning else ""
            raise BadInput(
                f"{name}: the operator made no API writes in response to any user "
                f"operation{because}"
            )

    def go(self, budget: Budget, seed: int) -> OperatorHuntResult:
        """Run plans until an invariant is violated or the budget is spent."""
        began = time.perf_counter()
        last: tuple[OperatorPlan, OperatorRun] | None = None
        found, differs, interrupted = None, "", False
        try:
            for plan, given in self._plans(seed):
                if last is not None and self._is_spent(budget, began):
                    break
                outcome = self.judged(plan, given)
                last = evolve(plan, oddities=outcome.oddities), outcome
                if outcome.tank.broken:
                    break
        except KeyboardInterrupt:
            interrupted = True
        if last is not None and last[1].tank.broken:
            last = self._shrunk(*last)
            trace = last[1].tank.trace(last[1].tank.broken[0])
            found = OperatorCounterexample(*last, attach_plan(trace, last[0], self.program.name))
        if last is not None and not interrupted:
            differs = first_difference(last[1], self.run(last[0], last[0].oddities))
        seconds = time.perf_counter() - began
        return OperatorHuntResult(found, self.runs, self.steps, seconds, differs, interrupted)

    def _plans(self, seed: int) -> Iterator[tuple[OperatorPlan, tuple[InjectedFault, ...] | None]]:
        """Yield a fault-free plan, then one per possible single fault, then random plans."""
        plan = OperatorPlan(seed, lifecycle_operations(self.full))
        yield plan, ()
        for each in enumerate_single_faults(self._calm(plan).outcome.tank.fate.counts):
            if each.what not in self.without:
                yield plan, (each,)
        for number in count(seed * 100_000):
            yield OperatorPlan(number, generate_operations(self.full, number)), None

    def _is_spent(self, budget: Budget, began: float) -> bool:
        late = budget.seconds is not None and time.perf_counter() - began > budget.seconds
        return late or (budget.steps is not None and self.steps > budget.steps)

    # -- Shrinking --------------------------------------------------------------------------------

    def _shrunk(self, plan: OperatorPlan, outcome: OperatorRun) -> tuple[OperatorPlan, OperatorRun]:
        """Remove faults, remove user operations and shorten delays while the violation persists.

        On Ctrl-C, stop and return the smallest run found so far.
        """
        name, run_limit = outcome.tank.broken[0], self.runs + MAX_SHRINK_RUNS
        tried = {plan}
        is_shorter = True
        try:
            while is_shorter:
                is_shorter = False
                for simpler in _shrink_candidates(plan):
                    if self.runs >= run_limit:
                        break
                    if simpler in tried:
                        continue
                    tried.add(simpler)
                    shorter = self.judged(simpler, simpler.oddities)
                    if shorter.tank.broken[:1] == (name,):
                        plan, outcome = evolve(simpler, oddities=shorter.oddities), shorter
                        is_shorter = True
                        break
        except KeyboardInterrupt:
            pass
        return plan, outcome


def _shrink_candidates(plan: OperatorPlan) -> Iterator[OperatorPlan]:
    """Yield simpler variants of ``plan``, with the largest reductions first."""
    faults = plan.oddities
    first = tuple(each if each.sort == USER else evolve(each, number=1) for each in faults)
    for length in range(1, len(plan.errands)):
        yield evolve(plan, errands=plan.errands[:length], oddities=first)
    size = len(faults)
    while size:
        for start in range(0, len(faults), size):
            yield evolve(plan, oddities=faults[:start] + faults[start + size :])
        size //= 2
    for index in reversed(range(len(plan.errands))):
        remaining = plan.errands[:index] + plan.errands[index + 1 :]
        if remaining:
            yield evolve(
                plan, errands=remaining, oddities=tuple(_renumber_faults(faults, index + 1))
            )
    for index, each in enumerate(faults):
        way = next(way for way in FAULT_TYPES[each.sort] if way.what == each.what)
        for seconds in way.seconds[: way.seconds.index(each.seconds)]:
            changed = evolve(each, seconds=seconds)
            yield evolve(plan, oddities=(*faults[:index], changed, *faults[index + 1 :]))


def _renumber_faults(oddities: tuple[InjectedFault, ...], gone: int) -> Iterator[InjectedFault]:
    """Yield the faults, renumbered after the removal of user operation number ``gone``."""
    for each in oddities:
        if each.sort != USER or each.number < gone:
            yield each
        elif each.number > gone:
            yield evolve(each, number=each.number - 1)


def _mask_differences(left: Any, right: Any) -> Any:
    """Return the JSON that two runs share, with ``WILDCARD`` wherever they differ."""
    if isinstance(left, dict) and isinstance(right, dict):
        return {
            name: _mask_differences(left.get(name), right.get(name))
            for name in sorted({*left, *right})
        }
    if isinstance(left, list) and isinstance(right, list) and len(left) == len(right):
        return [_mask_differences(first, second) for first, second in zip(left, right, strict=True)]
    return left if left == right else WILDCARD
