"""Derives the expected final state of a run from fault-free runs of the same user operations.

One fault-free run is the first expectation. Only when a run does not meet it are more made, to
learn which values are not determined by the user operations.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from attrs import define, evolve

from wavetank.invariants.served.final_state import (
    Entries,
    conceal_secrets,
    describe_final_differences,
    generalize,
    generalize_status,
)
from wavetank.model.api.config import ConfigMap
from wavetank.model.api.json_text import json_text
from wavetank.model.api.meta import ObjectMeta
from wavetank.operators.interface import OperatorRun
from wavetank.operators.plan import OperatorPlan
from wavetank.operators.simulation import OPERATION_INTERVAL_S
from wavetank.operators.user_operations import UserOperation
from wavetank.serve.fault_schedule import USER, InjectedFault

VARIANT_INTERVALS_S = (64, 97, 71)
"""The seconds between user operations in each further fault-free run."""

RunPlan = Callable[[OperatorPlan, Any], OperatorRun]
"""Runs a plan in a cluster with the given configuration."""


@define
class _Reference:
    """A fault-free run, the expectation so far, and the remaining steps that widen it."""

    outcome: OperatorRun
    expected: Entries
    wider: Iterator[Entries]


class Oracle:
    """Judges the runs of one operator in the cluster ``config``."""

    def __init__(self, run: RunPlan, config: Any) -> None:
        self._run, self._config = run, config
        # One more object shifts all later UIDs and resourceVersions.
        padding = ConfigMap(ObjectMeta("wavetank-padding", "kube-system"))
        self._shifted = evolve(config, objects=(*config.objects, padding))
        self._references: dict[tuple[UserOperation, ...], _Reference] = {}

    def fault_free(self, plan: OperatorPlan) -> OperatorRun:
        """Return the judged fault-free run of the plan's user operations, cached."""
        if plan.errands not in self._references:
            plan = evolve(plan, oddities=())
            outcome = self._run(plan, self._config)
            # A status field that still changes while nothing happens is a counter or a sample.
            end = generalize_status(outcome.tank.final_state(), outcome.tank.state_before_rest)
            self._references[plan.errands] = _Reference(outcome, end, self._widen(plan, end))
            if self.can_judge(outcome):
                outcome.tank.judge("")
        return self._references[plan.errands].outcome

    def can_judge(self, outcome: OperatorRun) -> bool:
        """Return False if the operator may be waiting for something that it cannot reach.

        Blocked connections do not count if it converged in spite of them in the very first run.
        """
        first = next(iter(self._references.values())).outcome.tank
        return not outcome.tank.is_blocked or (first.is_blocked and not first.recent_writes)

    def judge(self, plan: OperatorPlan, outcome: OperatorRun) -> bool:
        """Check the final state of a run of ``plan``. Return False if it cannot be compared."""
        calm, tank = self.fault_free(plan), outcome.tank
        if not (self.can_judge(calm) and self.can_judge(outcome)):
            return False
        if tank.is_cut_short or calm.tank.is_cut_short:
            tank.judge("")
            return False
        tank.judge(self.expectation(plan, outcome))
        return True

    def expectation(self, plan: OperatorPlan, outcome: OperatorRun) -> str:
        """Return what the run's final state must be, as JSON."""
        self.fault_free(plan)
        reference = self._references[plan.errands]
        found = outcome.tank.final_state({name for name, _ in reference.expected})
        while any(describe_final_differences(reference.expected, found)):
            if (wider := next(reference.wider, None)) is None:
                break
            reference.expected = wider
        return json_text(conceal_secrets(reference.expected, found))

    def _widen(self, plan: OperatorPlan, expected: Entries) -> Iterator[Entries]:
        """Yield ever wider expectations, each after one more fault-free run."""
        names, numbers = {name for name, _ in expected}, range(1, len(plan.errands) + 1)
        for variant, seconds in enumerate(VARIANT_INTERVALS_S, 1):
            timing = tuple(InjectedFault(USER, "", each, "soon", seconds) for each in numbers)
            other = self._run(
                OperatorPlan(plan.seed + variant, plan.errands, timing), self._shifted
            )
            before, expected = expected, generalize(expected, other.tank.final_state(names))
            if sorted(map(json_text, before)) == sorted(map(json_text, expected)):
                break
            yield expected
        if len(plan.errands) > 1:
            # A status may record which handlers ran. An operator that starts after the last user
            # operation shows which fields depend on that.
            late = InjectedFault(USER, "", 1, "away", OPERATION_INTERVAL_S * len(plan.errands) - 30)
            other = self._run(evolve(plan, oddities=(late,)), self._config)
            yield generalize_status(expected, other.tank.final_state(names))
