"""Derives the expected final state of a run from fault-free runs of the same user operations.

One fault-free run is the first expectation. Only when a run does not meet it are more made, to
learn which values are not determined by the user operations. The fault-free run is judged first,
against a fresh start (``invariants/served/fresh_start.py``). If it is wrong, or the operator
cannot reach its application, no run is held to it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from fnmatch import fnmatchcase
from itertools import islice
from typing import Any

from attrs import define, evolve

from wavetank.invariants.own.exemptions import references_deleted_object
from wavetank.invariants.served.final_state import (
    OPTIONAL,
    Entries,
    conceal_secrets,
    describe_final_differences,
    generalize,
    generalize_status,
    object_name,
)
from wavetank.invariants.served.fresh_start import kind_in, required_of
from wavetank.invariants.served.operators import VOLUME_KINDS
from wavetank.model.api.config import ConfigMap
from wavetank.model.api.json_text import json_text
from wavetank.model.api.meta import ObjectMeta
from wavetank.programs.operators.cluster import REJECTED_REQUEST
from wavetank.programs.operators.interface import OperatorRun
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.request_text import format_names
from wavetank.programs.operators.simulation import OPERATION_INTERVAL_S
from wavetank.programs.operators.status import (
    complaints_of,
    custom_resources_in,
    is_at_rest,
    is_ready,
    refuses_its_spec,
)
from wavetank.programs.operators.user_operations import UserOperation, fresh_start
from wavetank.programs.serve.fault_schedule import USER, InjectedFault

VARIANT_INTERVALS_S = (64, 97, 71)
"""The seconds between user operations in each further fault-free run."""

_NEED_NO_CONVERGENCE = (
    REJECTED_REQUEST,
    "operator_never_deletes_claim_in_use",
    "operator_has_one_active_leader",
)

RunPlan = Callable[[OperatorPlan, Any], OperatorRun]
"""Runs a plan in a cluster with the given configuration."""


@define
class _Reference:
    """A fault-free run, the expectation so far, and the remaining steps that widen it."""

    outcome: OperatorRun
    expected: Entries
    wider: Iterator[Entries]


class Oracle:
    """Judges the runs of one operator in the cluster ``config``. ``first`` is its first run."""

    def __init__(self, run: RunPlan, config: Any) -> None:
        self._run, self._config = run, config
        # One more object shifts all later UIDs and resourceVersions.
        padding = ConfigMap(ObjectMeta("wavetank-padding", "kube-system"))
        self._shifted = evolve(config, objects=(*config.objects, padding))
        self._references: dict[tuple[UserOperation, ...], _Reference] = {}
        self.first: OperatorRun | None = None

    def fault_free(self, plan: OperatorPlan) -> OperatorRun:
        """Return the judged fault-free run of the plan's user operations, cached."""
        if plan.errands not in self._references:
            plan = evolve(plan, oddities=())
            outcome = self._run(plan, self._config)
            self.first = self.first or outcome
            # A status field that still changes while nothing happens is a counter or a sample.
            end = generalize_status(outcome.tank.final_state(), outcome.tank.state_before_rest)
            self._references[plan.errands] = _Reference(outcome, end, self._widen(plan, end))
            self._judge_alone(plan, outcome)
        return self._references[plan.errands].outcome

    def can_judge(self, outcome: OperatorRun) -> bool:
        """Return False if the operator may be waiting for something that it cannot reach.

        That does not count if, in the very first run, it did its work in spite of it.
        """
        return not _is_cut_off(outcome) or self._does_without

    @property
    def _does_without(self) -> bool:
        first = self.first
        if first is None or not _is_cut_off(first) or first.tank.recent_writes:
            return False
        resources = custom_resources_in(first.tank.session.plane)
        return first.tank.is_blocked_from_start or (
            bool(resources) and all(map(is_ready, resources))
        )

    def doubts(self, outcome: OperatorRun) -> list[str]:
        """Return the signs that the operator has not finished its work in a fault-free run."""
        failures, found = outcome.tank.failures, []
        found += [f"exits: {each.splitlines()[0]}" for each in outcome.ended[-1:]]
        if not self.can_judge(outcome):
            attempt = format_names([*outcome.tank.refused])
            found.append(
                f"cannot {attempt}" if attempt else f"cannot connect: {failures.last_error}"
            )
        elif failures.errors and not _is_cut_off(outcome):
            found.append(f"ends with an error: {failures.quote(failures.errors[-1])}")
        elif failures.is_backing_off and not _is_cut_off(outcome):
            found.append("keeps retrying with growing delays, as after an error")
        return [f"the operator {each}" for each in found]

    def complaints(self, outcome: OperatorRun) -> list[str]:
        """Return what the resources' final status says against them."""
        return [
            f"{object_name(each)} ends with {', '.join(statements)}"
            for each in custom_resources_in(outcome.tank.session.plane)
            if (statements := complaints_of(each))
        ]

    def judge(self, plan: OperatorPlan, outcome: OperatorRun) -> bool:
        """Check the final state of a run of ``plan``. Return False if it cannot be compared."""
        calm, tank = self.fault_free(plan), outcome.tank
        if not outcome.oddities:
            return self._judge_alone(plan, outcome)
        if not (self.can_judge(calm) and self.can_judge(outcome)):
            return self._judge_blocked(outcome)
        if tank.is_cut_short or calm.tank.is_cut_short or calm.tank.is_wrong:
            tank.judge("")
            return False
        tank.judge(self.expectation(plan, outcome))
        return True

    def _judge_blocked(self, outcome: OperatorRun) -> bool:
        outcome.tank.judge("")
        outcome.tank.keep_findings(_NEED_NO_CONVERGENCE)
        return False

    def _judge_alone(self, plan: OperatorPlan, outcome: OperatorRun) -> bool:
        if not self.can_judge(outcome):
            return self._judge_blocked(outcome)
        if not outcome.tank.is_cut_short:
            outcome.tank.fresh = self._fresh_requirements(plan, outcome)
        outcome.tank.judge("")
        return not outcome.tank.is_cut_short

    # -- The fresh start --------------------------------------------------------------------------

    def fresh_plan(self, plan: OperatorPlan) -> OperatorPlan:
        """Return the plan that creates the resources as the accepted operations leave them."""
        rejected = self.fault_free(plan).tank.rejected
        edits = {each for each in rejected if each.method == "PATCH"}
        accepted = tuple(each for each in plan.errands if each not in edits)
        return OperatorPlan(plan.seed, fresh_start(accepted, self._config))

    def _fresh_requirements(self, plan: OperatorPlan, outcome: OperatorRun) -> str:
        """Return what a fresh start requires of the run, as JSON, or "" if it says nothing."""
        tank, fresh = outcome.tank, self.fresh_plan(plan)
        resources = custom_resources_in(tank.session.plane)
        if fresh.errands == plan.errands or not resources:
            return ""
        other = self.fault_free(fresh)
        resources += custom_resources_in(other.tank.session.plane)
        if (
            other.tank.rejected
            or other.tank.is_cut_short
            or other.tank.is_wrong
            or self.doubts(other)
            or self.complaints(other)
            or any(map(is_at_rest, resources))
            or any(map(refuses_its_spec, resources))
            or any(references_deleted_object(tank.session.plane, each.spec) for each in resources)
        ):
            return ""
        reference = self._references[fresh.errands]
        found = tank.final_state({name for name, _ in reference.expected})
        if not any(describe_final_differences(reference.expected, found)):
            return ""
        earlier = [self._expected(each) for each in self._earlier_plans(plan)]
        while True:
            required = required_of(reference.expected, earlier, found)
            if not any(describe_final_differences(required, found)):
                return ""
            if (wider := next(reference.wider, None)) is None:
                return json_text(conceal_secrets(required, found))
            reference.expected = wider

    def _earlier_plans(self, plan: OperatorPlan) -> Iterator[OperatorPlan]:
        """Yield the fresh start of each spec that an edit has replaced."""
        rejected = self.fault_free(plan).tank.rejected
        for place, each in enumerate(plan.errands):
            if each.method == "PATCH" and each not in rejected:
                before = tuple(one for one in plan.errands[:place] if one not in rejected)
                yield OperatorPlan(plan.seed, fresh_start(before, self._config))

    def _expected(self, plan: OperatorPlan) -> Entries:
        return self.fault_free(plan).tank.final_state()

    # -- Runs with faults -------------------------------------------------------------------------

    def expectation(self, plan: OperatorPlan, outcome: OperatorRun) -> str:
        """Return what the run's final state must be, as JSON."""
        calm = self.fault_free(plan)
        reference = self._references[plan.errands]
        found = outcome.tank.final_state({name for name, _ in reference.expected})
        # The status of a resource that never works is from some moment of its start.
        is_unfinished = bool(self.doubts(calm) or (self.first and self.complaints(self.first)))
        while True:
            expected = _without_status(reference.expected) if is_unfinished else reference.expected
            is_met = not any(describe_final_differences(expected, found))
            if is_met or (wider := next(reference.wider, None)) is None:
                return json_text(conceal_secrets(expected, found))
            reference.expected = wider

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
            end = other.tank.final_state(names)
            if any(each.method == "DELETE" and not each.is_guess for each in plan.errands):
                expected = _with_optional_leftovers(expected, end)
            yield (expected := generalize_status(expected, end))
        if (fresh := self.fresh_plan(plan)).errands != plan.errands:
            # An operator that misses the first spec creates even the immutable parts from the last.
            yield (expected := generalize(expected, self.fault_free(fresh).tank.final_state(names)))
        if jobs := [each for each in expected if kind_in(each[0]) == "Job"]:
            # A Job runs with whichever spec the operator has seen.
            others = [each for each in expected if each not in jobs]
            for end in map(self._expected, islice(self._earlier_plans(plan), 1, None)):
                jobs = generalize(jobs, [each for each in end if kind_in(each[0]) == "Job"])
                yield others + jobs


def _with_optional_leftovers(expected: Entries, unseen: Entries) -> Entries:
    """Do not require the retained data of a resource that may go before the operator sees it."""

    def is_leftover(name: str) -> bool:
        is_data = kind_in(name) in (*VOLUME_KINDS, "Secret")
        return is_data and not any(fnmatchcase(each, name) for each, _ in unseen)

    return [[name, OPTIONAL if is_leftover(name) else content] for name, content in expected]


def _is_cut_off(outcome: OperatorRun) -> bool:
    """Return whether the operator ends a run unable to reach something other than the cluster."""
    return outcome.tank.is_blocked or (
        not outcome.oddities and outcome.tank.failures.is_unreachable
    )


def _without_status(entries: Entries) -> Entries:
    return [
        [name, {**content, "status": OPTIONAL} if isinstance(content, dict) else content]
        for name, content in entries
    ]
