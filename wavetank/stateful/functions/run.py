"""One run of a test function: its fixtures' set-up, the function, its claims, and the teardown.

They are one procedure with one process, so that the fixtures' patches, threads and connections
last through the function.
"""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from functools import partial
from inspect import unwrap
from typing import Any, NoReturn, override

from wavetank.core.errors import BadInput
from wavetank.core.traces.places import Injection
from wavetank.stateful.calls.failure_kinds import is_test_failure
from wavetank.stateful.calls.procedure_run import ProcedureRun
from wavetank.stateful.calls.processes.shared_loop import SharedLoop
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.calls.stages import Stage
from wavetank.stateful.calls.unwinding import INTERRUPTS, Unwind
from wavetank.stateful.claims.claim_uses import uses_of_checks
from wavetank.stateful.claims.claims import Claim
from wavetank.stateful.claims.own_invariants import is_failed_assertion
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.functions.claim_names import ClaimNames
from wavetank.stateful.functions.function import SearchedFunction
from wavetank.stateful.functions.play_on import PlayOn
from wavetank.stateful.guard.guard import refuse_request_of_fork
from wavetank.stateful.hypothesis_api.given_tests import inner_test
from wavetank.stateful.options.definitions import MachineKind
from wavetank.stateful.options.rule_options import RuleOptions
from wavetank.stateful.runtime.callers import NotSimulated, users_line
from wavetank.stateful.user_code.call_sites import SourceLine

CALLS_USERS_FUNCTIONS = True
"""Simulates the event loop that this module creates for an asynchronous function."""

SECONDS_FOR_THREADS = 600
"""The longest wait for the non-daemon threads that a function has left running."""


class FunctionRun(ProcedureRun):
    """One run of a ``test``. It goes through each ``Stage``, and only the function is killed."""

    def __init__(
        self,
        test: SearchedFunction,
        saved_check: str,
        execution: Execution[Any],
        rule: Callable[..., Any],
        options: RuleOptions,
        plan: Sequence[Injection] = (),
    ) -> None:
        super().__init__(execution, rule, options, plan)
        self._test = test
        self._claim_names = ClaimNames(dir(type(execution.machine)), saved_check)
        self._is_tearing_down = False
        code = unwrap(inner_test(test.function)).__code__
        self._play_on = PlayOn(execution, self, SourceLine(code.co_filename, code.co_firstlineno))

    def run_test(self, arguments: dict[str, Any]) -> None:
        """Run the test with its drawn arguments. The fixtures are torn down however it ends."""
        __tracebackhide__ = True
        self.log.file = self.file
        try:
            loop = self._set_up()
            self._run_function(loop, arguments)
            self._wait_for_threads()
            self._decide_claims()
        except BaseException:
            self._clean_up()
            raise
        self._end_passed_run()

    def _enter(self, stage: Stage) -> None:
        self.stage = stage
        self._deadline_began = self._time.clock
        if self.clients is not None:
            self.clients.procedure.serves_fixture = stage is not Stage.FUNCTION

    # 1. The fixtures.

    def _set_up(self) -> SharedLoop | None:
        """Set up the fixtures. Return their event loop, if the function has to run on it."""
        __tracebackhide__ = True
        self._enter(Stage.FIXTURES)
        try:
            loop = self._test.runs.set_up(self._execution.machine)
            self.stopper.raise_if_stopped()
        except BaseException as raised:
            error = _error_of(raised)
            is_own = is_test_failure(error) and not self.errors.is_violation(error)
            if not (is_own or isinstance(error, SystemExit)):
                raise
            self._end_with_mistake(error)
        if loop is not None:
            self.runtime.share_loop(loop)
        return loop

    def _end_with_mistake(self, error: BaseException) -> NoReturn:
        __tracebackhide__ = True
        self._test.runs.note_fixture_error(error)
        self.stop(BadInput(f"a fixture of {self._test.title} fails"))

    # 2. The function.

    def _run_function(self, loop: SharedLoop | None, arguments: dict[str, Any]) -> None:
        """Call the function, and again after a kill, which its fixtures survive."""
        __tracebackhide__ = True

        def call_function(values: dict[str, Any]) -> None:
            __tracebackhide__ = True
            self._claim_names.begin_function()
            result = self._test.runs.call(values)
            if asyncio.iscoroutine(result):
                run_coroutine = asyncio.run if loop is None else loop.run
                run_coroutine(result)

        def call_in_process(values: dict[str, Any]) -> None:
            __tracebackhide__ = True
            function = partial(call_function, values)
            try:
                self.process.call_part(function, will_be_killed=self._is_kill_planned)
            except SystemExit as request:
                self._handle_exit(request)

        self._enter(Stage.FUNCTION)
        self._run_to_end(call_in_process, arguments)

    @override
    def _call_in_process[T](self, function: Callable[[], T]) -> T | None:
        __tracebackhide__ = True
        return self.process.call(function, will_be_killed=False)

    @override
    def _wait_for_restart(self) -> None:
        __tracebackhide__ = True
        with self._play_on.running_loops():
            super()._wait_for_restart()

    @override
    def pass_time(self, seconds: int) -> None:
        """Let the threads of the fixtures run meanwhile."""
        __tracebackhide__ = True
        if self.clients is not None and self.clients.has_threads:
            self._time.run_for(seconds)
        else:
            super().pass_time(seconds)

    @override
    def _note_effect(self) -> None:
        """Do nothing: a function may only make claims, or only read."""

    def _wait_for_threads(self) -> None:
        """Let the function's threads do their work, while the fixtures are in place."""
        __tracebackhide__ = True
        self._enter(Stage.PLAY_ON)
        if self.clients is not None:
            self.clients.lifetimes.wait_for_threads_of_function(SECONDS_FOR_THREADS)

    # 3. The claims.

    @override
    def add_claim(self, claim: Claim) -> None:
        """Check a claim from now on. No handler can catch its violation."""
        __tracebackhide__ = True
        refuse_request_of_fork(self)
        if problem := self._why_refused(claim):
            claim.mark_used()
            self.stop(NotSimulated(f"{users_line(sys._getframe())}claim: {problem}"))
        test = self._execution.test
        check = test.claims.check_of(claim, self._claim_names.name_of(claim), test.machine)
        test.uses.require(uses_of_checks([check]))
        try:
            self._execution.check_from_now(check)
        except Exception as error:
            self.stop(error)

    def _why_refused(self, claim: Claim) -> str:
        if self._is_tearing_down:
            return "nothing checks it in a teardown; make it in the set-up, or use assert"
        if claim.within is not None and self._execution.kind is not MachineKind.CLUSTER:
            return "within needs a Kubernetes cluster; use run_until, or remove it"
        return ""

    def _decide_claims(self) -> None:
        """Play on with the faults in place, and then heal them for the claims and the teardown."""
        __tracebackhide__ = True
        test = self._execution.test
        test.cluster.restart_if_wrong_start()  # its verdict would not count, so spare the time
        has_claims = self._execution.has_own_invariants or self._has_declared_invariants()
        if has_claims:
            self._play_on.wait_with_faults()
        if has_claims or self._test.has_teardown:
            self._enter(Stage.FIXTURES)
            self._play_on.heal()

    def _has_declared_invariants(self) -> bool:
        # The set-up's checker decides: shrinking checks fewer, but must repeat the same calls.
        start = self._execution.setup.start
        return start.checker.has_user_invariants

    # 4. The teardown.

    def _end_passed_run(self) -> None:
        """Tear the fixtures down. An error there is a mistake, unless it asserts or has a cause."""
        __tracebackhide__ = True
        self._execution.end_claims()
        # The checks of the run's end must see what the function has left.
        definitions = self._execution.definitions
        has_later_checks = definitions.has_teardown or self._has_declared_invariants()
        try:
            with self.unrecorded() if has_later_checks else nullcontext():
                self._tear_down()
        except BaseException as raised:
            error = _error_of(raised)
            is_finding = is_failed_assertion(error) or bool(self.log.injected)
            if isinstance(error, SystemExit) or (is_test_failure(error) and not is_finding):
                error.add_note("Each run tears its fixtures down before the test has a report.")
                self._end_with_mistake(error)
            raise error from error.__cause__

    def _clean_up(self) -> None:
        """Tear the fixtures down after a failure. Their own errors then mean nothing."""
        with self.unrecorded():
            try:
                self._tear_down()
            except INTERRUPTS:
                raise
            except BaseException:
                pass

    def _tear_down(self) -> None:
        __tracebackhide__ = True
        self._is_tearing_down = True
        self._enter(Stage.FIXTURES)
        self._execution.stop_checking()
        try:  # the `finally` blocks of killed code must still find the fixtures' mocks in place
            self.process.unwind_killed_code()
        finally:
            self._test.runs.tear_down()

    @contextmanager
    def unrecorded(self) -> Iterator[None]:
        """Answer the block's calls although the run has ended, and leave its record as it is."""
        __tracebackhide__ = True
        log = self.log
        self.log = RuleLog()
        try:
            with self.stopper.accepting_calls(), self._execution.discarding_steps(self._running):
                yield
        finally:
            self.log = log
            self.runtime.hidden_failure()


def _error_of(raised: BaseException) -> BaseException:
    """Return the failure for which an exception stands."""
    if not isinstance(raised, Unwind) or raised.error is None:
        return raised
    return raised.error.with_traceback(raised.error.__traceback__ or raised.__traceback__)
