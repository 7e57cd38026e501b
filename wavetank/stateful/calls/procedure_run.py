"""One call of a procedure: a rule that has a process, clients and a deadline, and can be killed."""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import partial
from math import ceil
from typing import Any, override

from wavetank.core.errors import BadInput
from wavetank.core.secrets.program_output import hidden_first_line
from wavetank.core.traces.places import RESTART_CALL
from wavetank.stateful.calls.concurrency.runtime import Runtime
from wavetank.stateful.calls.concurrency.scheduler import ClientOptions, Scheduler
from wavetank.stateful.calls.processes.procedure import ProcedureProcess
from wavetank.stateful.calls.rule_run import KILLED, RuleRun
from wavetank.stateful.calls.stages import Stage
from wavetank.stateful.calls.unwinding import failure_of_exit, is_exit_expected
from wavetank.stateful.pass_warnings import Unreached, note_gap
from wavetank.stateful.user_code.snapshots import copy_containers
from wavetank.stateful.user_code.user_source import position_of

CALLS_USERS_FUNCTIONS = True
"""Gives a procedure that an installed package defines the simulated clock."""


class ProcedureRun(RuleRun):
    """Runs a procedure in its ``process``, and again after a kill. Its errors are failures."""

    is_procedure = True
    process: ProcedureProcess
    runtime: Runtime
    _deadline_began: int

    # The call.

    @override
    def _start(self, patches: ExitStack) -> None:
        self._deadline_began = self.began
        self._execution.calls.note_procedure(self.name, self.log)
        self.process = ProcedureProcess(self._execution, self, patches)
        self.runtime = self.process.runtime
        self.process.start_runtime(patches)
        if self.options.restart_after is not None:
            self.runtime.prepare_kills()

    @override
    def _call[T](self, function: Callable[..., T], arguments: dict[str, Any]) -> T | None:
        __tracebackhide__ = True
        self.stopper.begin(sys._getframe())
        try:
            return self._call_in_process(partial(function, **arguments))
        except SystemExit as request:
            self._handle_exit(request)
            return None

    def _call_in_process[T](self, function: Callable[[], T]) -> T | None:
        __tracebackhide__ = True
        return self.process.call(function, will_be_killed=self._is_kill_planned)

    def _handle_exit(self, request: SystemExit) -> None:
        """Raise the failure that ``sys.exit`` stands for, unless its status means success."""
        __tracebackhide__ = True
        if request.code not in (None, 0):
            raise failure_of_exit(request, is_plain_test=False) from None

    @override
    def _finish(self) -> None:
        super()._finish()
        self._note_effect()

    def _note_effect(self) -> None:
        """Record whether the procedure has acted. One that gives up at once shows nothing."""
        if self.name not in vars(type(self._execution.machine)):  # it may be for other subclasses
            return
        steps = self._execution.step_count - self.log.first_step
        has_acted = steps > len(self.log.injected) or bool(self.log.clients)
        gap = Unreached(
            f"the procedure {self.name} always returned before it changed anything or waited "
            f"({position_of(self._rule)}); check its conditions, or make it a @rule"
        )
        note_gap(self._execution.gaps, f"procedure {self.name}", "" if has_acted else gap)

    @override
    def _handle_own_error(self, error: BaseException) -> None:
        """Record the error as the procedure's failure."""
        __tracebackhide__ = True
        self.log.failure = hidden_first_line(f"{type(error).__name__}: {error}")[:200]
        self.log.faults_left = self.errors.faults_in_place()
        if isinstance(error, BadInput):
            raise AssertionError(str(error)).with_traceback(error.__traceback__) from None

    # Kills.

    @override
    def _run_to_end[T](self, call: Callable[[dict[str, Any]], T], arguments: dict[str, Any]) -> T:
        """Return the result of a call. After a kill, call again with the arguments as they were."""
        __tracebackhide__ = True
        unchanged = arguments
        if self.injector.plans_kill:  # a Bundle's values outlive the process, as attributes do
            bundles = self._execution.arguments.bundles
            unchanged = copy_containers(arguments, bundles.results())
        if (result := self._call_until_stopped(call, arguments)) is not KILLED:
            return result
        self._wait_for_restart()
        return self._run_to_end(call, unchanged)

    @property
    def _is_kill_planned(self) -> bool:
        return self.injector.plans_kill and self.options.restart_after is not None

    def _wait_for_restart(self) -> None:
        if seconds := self.options.restart_after:
            self.calls.wait_as_call(RESTART_CALL, seconds)

    # Concurrent clients.

    @property
    def scheduler(self) -> Scheduler:
        """The scheduler of the procedure's tasks, which begins now if it has not."""
        __tracebackhide__ = True
        return self.process.begin_scheduling()

    @property
    def may_run_clients(self) -> bool:
        """Whether the present call is the procedure's own, and not that of a client or a check."""
        is_own = self._execution.running == self._running
        return is_own and not (self.clients and self.clients.is_busy)

    def run_clients(
        self, functions: Sequence[Callable[[], object]], options: ClientOptions
    ) -> list[object]:
        """Run the functions of ``concurrently``, and return their results."""
        __tracebackhide__ = True
        self.calls.show_contents()
        assert self.calls.call is not None
        self.process.fork(functions, may_kill=options.restart_after is not None)
        return self.scheduler.run(functions, options, self.calls.call.record.stack)

    # The option ``within``.

    @property
    def has_deadline(self) -> bool:
        """Whether ``within`` would end the procedure if it never finished."""
        return self.options.within is not None and self.stage is Stage.FUNCTION

    @override
    def check_deadline(self) -> None:
        """End a procedure that has taken longer than ``within``."""
        __tracebackhide__ = True
        limit = self.options.within
        if limit is None or not self.has_deadline:
            return
        absent = self.log.clients.absent_seconds if self.log.clients else 0
        seconds = self._time.clock - self._deadline_began - ceil(absent)
        if seconds > limit:
            self.stop(AssertionError(f"it takes {seconds:,} s or more, and within={limit}"))


class PlainProcedureRun(ProcedureRun):
    """Runs a procedure for a plain test, which may expect ``sys.exit`` and catch it."""

    @override
    def _handle_exit(self, request: SystemExit) -> None:
        __tracebackhide__ = True
        if is_exit_expected(sys._getframe()):
            raise request
        if request.code not in (None, 0):
            raise failure_of_exit(request, is_plain_test=True) from None
