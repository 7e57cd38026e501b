"""One run of a test function: its fixtures' set-up, the function, its claims, and the teardown.

They are one procedure with one process, so that the fixtures' patches, threads and connections
last through the function.
"""

from __future__ import annotations

import asyncio
import sys
from collections import Counter
from contextlib import nullcontext
from functools import partial
from inspect import unwrap
from typing import Any, NoReturn

from wavetank.core.errors import BadInput
from wavetank.invariants.invariant import is_user_declared
from wavetank.stateful.base import ModelMachine
from wavetank.stateful.calls.failure_kinds import is_test_failure
from wavetank.stateful.calls.processes.shared_loop import SharedLoop
from wavetank.stateful.calls.rule_errors import is_violation
from wavetank.stateful.calls.rule_run import RuleRun
from wavetank.stateful.calls.stages import Stage
from wavetank.stateful.calls.unwinding import INTERRUPTS, Unwind
from wavetank.stateful.claims.claims import Claim
from wavetank.stateful.claims.own_invariants import is_failed_assertion
from wavetank.stateful.functions.claims import KnownClaims, NewClaims
from wavetank.stateful.functions.function import SearchedFunction
from wavetank.stateful.functions.play_on import heal, play_on, running_loops, wait_for_threads
from wavetank.stateful.hypothesis_api.given_tests import inner_test
from wavetank.stateful.options.definitions import MachineKind
from wavetank.stateful.runtime.callers import NotSimulated, users_line
from wavetank.stateful.user_code.call_sites import SourceLine

CALLS_USERS_FUNCTIONS = True
"""Simulates the event loop that this module creates for an asynchronous function."""


class FunctionRun:
    """That of a ``test`` on a new ``machine``, whose class has the ``checked`` claims."""

    def __init__(
        self,
        test: SearchedFunction,
        machine: ModelMachine[Any],
        claims: KnownClaims,
        checked: frozenset[str],
    ) -> None:
        self._test = test
        self._machine = machine
        self._execution = machine._wavetank
        assert self._execution.rule_run is not None
        self._rule_run: RuleRun = self._execution.rule_run
        self._claims = claims
        self._checked = checked
        self._kinds = Counter[str]()
        self._has_new_claims = False
        self._has_ended = False
        code = unwrap(inner_test(test.function)).__code__
        self._line = SourceLine(code.co_filename, code.co_firstlineno)

    def add_claim(self, claim: Claim) -> None:
        """Check a claim from now on."""
        __tracebackhide__ = True
        if problem := self._why_refused(claim):
            claim.mark_used()
            self._rule_run.stop(NotSimulated(f"{users_line(sys._getframe())}claim: {problem}"))
        taken = set(dir(type(self._machine))) - self._checked
        name = self._claims.name_of(claim, self._kinds, taken)
        if name not in self._checked:
            self._has_new_claims = True
            return
        self._execution.made_claims[name] = claim
        self._rule_run.check_claims()

    def _why_refused(self, claim: Claim) -> str:
        if self._has_ended:
            return "nothing checks it in a teardown; make it in the set-up, or use assert"
        if claim.within is not None and self._execution.definitions.kind is not MachineKind.CLUSTER:
            return "within needs a Kubernetes cluster; use run_until, or remove it"
        return ""

    def run(self, arguments: dict[str, Any]) -> None:
        """Perform it. The fixtures are torn down however it ends."""
        __tracebackhide__ = True
        self._rule_run.log.file = self._line.file
        try:
            self._run_to_verdict(arguments)
        except BaseException as error:
            self._clean_up()
            # A run in which a claim went unchecked counts for nothing, and will be repeated.
            if not self._has_new_claims or isinstance(error, INTERRUPTS):
                raise
        else:
            self._end_passed_run()
        if self._has_new_claims:
            self._rule_run.stop(NewClaims())

    def _run_to_verdict(self, arguments: dict[str, Any]) -> None:
        __tracebackhide__ = True
        loop = self._set_up()
        kinds_of_fixtures = self._kinds

        def call(**values: Any) -> None:
            __tracebackhide__ = True
            self._kinds = kinds_of_fixtures.copy()  # after a kill, it makes its claims again
            result = self._test.runs.call(values)
            if asyncio.iscoroutine(result):
                run_coroutine = asyncio.run if loop is None else loop.run
                run_coroutine(result)

        self._rule_run.run_function(call, arguments, partial(running_loops, self._rule_run))
        wait_for_threads(self._rule_run)
        if self._has_new_claims:
            raise NewClaims
        has_claims = self._has_claims()
        if has_claims:
            play_on(self._execution, self._rule_run, self._line)
        if has_claims or self._test.has_teardown:
            heal(self._execution, self._rule_run, self._line)

    def _set_up(self) -> SharedLoop | None:
        __tracebackhide__ = True
        running = self._execution.running
        self._rule_run.enter(Stage.FIXTURES)
        try:
            loop = self._test.runs.set_up(self._machine)
            self._rule_run.stopper.raise_if_stopped()
        except BaseException as raised:
            error = _error_of(raised)
            is_own = is_test_failure(error) and not is_violation(self._execution, running, error)
            if not (is_own or isinstance(error, SystemExit)):
                raise
            self._end_with_mistake(error)
        if loop is not None:
            assert self._rule_run.runtime is not None
            self._rule_run.runtime.share_loop(loop)
        return loop

    def _end_with_mistake(self, error: BaseException) -> NoReturn:
        __tracebackhide__ = True
        self._test.runs.note_fixture_error(error)
        self._rule_run.stop(BadInput(f"a fixture of {self._test.title} fails"))

    def _has_claims(self) -> bool:
        """Return whether any check of the user's applies after the function."""
        execution = self._execution
        inherited = len(execution.definitions.invariants) > len(self._checked)
        return bool(execution.made_claims) or inherited or self._has_declared_invariants()

    def _end_passed_run(self) -> None:
        """An exception in a teardown is a mistake, unless it is an assertion or needs a fault."""
        __tracebackhide__ = True
        execution = self._execution
        execution.made_claims.clear()
        execution.own_invariants.invariants = ()
        execution.own_invariants.false_since.clear()
        # The checks of the run's end must see what the function has left.
        has_later_checks = execution.definitions.has_teardown or self._has_declared_invariants()
        try:
            with self._rule_run.unrecorded() if has_later_checks else nullcontext():
                self._tear_down()
        except BaseException as raised:
            error = _error_of(raised)
            is_finding = is_failed_assertion(error) or bool(self._rule_run.log.injected)
            if isinstance(error, SystemExit) or (is_test_failure(error) and not is_finding):
                error.add_note("Each run tears its fixtures down before the test has a report.")
                self._end_with_mistake(error)
            raise error from error.__cause__

    def _has_declared_invariants(self) -> bool:
        """Ask the test's checker: shrinking checks fewer, but must repeat the same calls."""
        return any(map(is_user_declared, self._execution.setup.start.checker.invariants))

    def _tear_down(self) -> None:
        """The ``finally`` blocks of killed code must still find the fixtures' mocks in place."""
        __tracebackhide__ = True
        assert self._rule_run.process is not None
        self._has_ended = True
        self._rule_run.enter(Stage.FIXTURES)
        self._execution.stop_checking()
        try:
            self._rule_run.process.unwind_killed_code()
        finally:
            self._test.runs.tear_down()

    def _clean_up(self) -> None:
        """Tear the fixtures down after a failure. Their own errors then mean nothing."""
        with self._rule_run.unrecorded():
            try:
                self._tear_down()
            except INTERRUPTS:
                raise
            except BaseException:
                pass


def _error_of(raised: BaseException) -> BaseException:
    """Return the failure for which an exception stands."""
    if not isinstance(raised, Unwind) or raised.error is None:
        return raised
    return raised.error.with_traceback(raised.error.__traceback__ or raised.__traceback__)
