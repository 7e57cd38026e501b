"""Decides what an error inside one call of a user's rule means for the test.

A claim's violation stays what it is. Any other error fails a procedure. A plain rule makes no
promise about faults inside it, so its error after an injection only gives a warning.
"""

from __future__ import annotations

from collections.abc import Callable
from inspect import unwrap
from typing import TYPE_CHECKING, Any, NoReturn

from wavetank.core.errors import BadInput
from wavetank.model.api.condition_status import ConditionTruthError
from wavetank.model.interface import Action
from wavetank.stateful.calls.failure_kinds import InvalidScript, is_test_failure
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.claims.own_invariants import invariant_that_raised
from wavetank.stateful.runtime.callers import NotSimulated
from wavetank.stateful.user_code.call_sites import describe_error

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution


def is_violation(execution: Execution[Any], rule: str, error: BaseException) -> bool:
    """Return whether an error during a call of this rule comes from a claim or an invariant."""
    run = execution.run
    if execution.running != rule or run.findings:
        return True
    return invariant_that_raised(error, run.checker.invariants) is not None


class RuleErrors:
    """Judges the errors of a ``rule`` whose call begins now, and is recorded in ``log``."""

    def __init__(self, execution: Execution[Any], rule: Callable[..., Any], log: RuleLog) -> None:
        self._execution = execution
        self._time = execution.time
        self._rule = rule
        self._log = log
        self._running = execution.running

    def is_violation(self, error: BaseException) -> bool:
        """Return whether an error comes from a claim or an invariant."""
        return is_violation(self._execution, self._running, error)

    def is_own(self, error: BaseException) -> bool:
        """Return whether the rule's own code has failed.

        After a fault, a call may get an argument that no user has written, as a member 0.
        """
        is_spoilt = isinstance(error, BadInput) and bool(self._log.injected)
        if isinstance(error, NotSimulated | ConditionTruthError):
            return False
        return (is_test_failure(error) or is_spoilt) and not self.is_violation(error)

    def faults_in_place(self) -> tuple[Action, ...]:
        """Return the faults that have not been healed, except those of the rule's own calls."""
        actions = self._execution.run.actions
        injected = (actions[each.step] for each in self._log.injected if each.interruption is None)
        held = [fault for _, fault in self._time.held_repairs()]
        others = (*actions[: self._log.first_step], *injected)
        return tuple(dict.fromkeys(each for each in others if each in held))

    def discard_run(self, error: BaseException) -> NoReturn:
        """End the run in which an injection has made a plain rule fail, and record a warning."""
        __tracebackhide__ = True
        self._decide_open_deadlines()
        name = self._rule.__name__
        cause = describe_error(error, getattr(unwrap(self._rule), "__code__", None))
        what = " and ".join(each.text for each in self._log.injected)
        problem = (
            f"the rule {name} fails ({cause}) if {what}; "
            "make it a @procedure to fail on this, or @atomic to try no fault inside it"
        )
        self._execution.gaps[f"own assertion {name}"] = problem
        raise InvalidScript(problem) from None

    def _decide_open_deadlines(self) -> None:
        """Let time pass while a claim is false, unless the rule has left a fault of its own."""
        checker = self._execution.own_invariants
        if not checker.false_since or any(e.startswith("inject(") for e in self._log.calls):
            return
        open_claims = set(checker.false_since)
        self._time.run_until(
            lambda: open_claims.isdisjoint(checker.false_since), checker.last_deadline()
        )
