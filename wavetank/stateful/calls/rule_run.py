"""One call of a user's rule: runs it, runs it again after a kill, and ends it.

The rule is ordinary Python, and no thread suspends it. ``call_recorder.py`` records the calls that
it makes, and ``injector.py`` decides what happens to those.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from functools import partial
from inspect import unwrap
from math import ceil
from types import FrameType
from typing import TYPE_CHECKING, Any, NoReturn

from wavetank.core.errors import BadInput
from wavetank.core.interrupts.ending import ending_on_interrupt
from wavetank.core.secrets.program_output import hidden_first_line
from wavetank.core.traces.places import (
    RESTART_CALL,
    Injection,
    Interruption,
)
from wavetank.stateful.calls.call_recorder import CallRecorder
from wavetank.stateful.calls.concurrency.runtime import Runtime
from wavetank.stateful.calls.concurrency.scheduler import ClientOptions, Scheduler
from wavetank.stateful.calls.foreign_clocks import ForeignClockGuard
from wavetank.stateful.calls.injector import Injector
from wavetank.stateful.calls.lease_expiries import LeaseExpiries
from wavetank.stateful.calls.processes.killed_code import Halting
from wavetank.stateful.calls.processes.procedure import ProcedureProcess
from wavetank.stateful.calls.rule_errors import RuleErrors
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.calls.stages import Stage
from wavetank.stateful.calls.unwinding import (
    INTERRUPTS,
    Stopper,
    Unwind,
    failure_of_exit,
    is_exit_expected,
)
from wavetank.stateful.calls.user_clock import clock_of
from wavetank.stateful.options.rule_options import RuleOptions
from wavetank.stateful.pass_warnings import Unreached, is_plain_test, note_gap
from wavetank.stateful.user_code.snapshots import copy_containers
from wavetank.stateful.user_code.user_source import place_of

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution


CALLS_USERS_FUNCTIONS = True
"""Gives a rule that an installed package defines the simulated clock."""


class RuleRun:
    """Runs a ``rule``, and records what happens in ``log``. Its ``injector`` follows the ``plan``.

    ``began`` is the clock when it was called, and ``calls`` records the calls that it makes.
    A procedure has a ``process``. ``halting`` surrounds each function through which the exception
    of a kill could reach its code. ``stage`` changes only in the run of a test function.
    """

    def __init__(
        self,
        execution: Execution[Any],
        rule: Callable[..., Any],
        options: RuleOptions,
        plan: Sequence[Injection] = (),
    ) -> None:
        self._execution = execution
        self._rule = rule
        self.name = rule.__name__
        code = getattr(unwrap(rule), "__code__", None)
        self.file: str = code.co_filename if code else ""
        self._options = options
        self._running = execution.running
        self.began: int = execution.time.clock
        self.stage: Stage = Stage.FUNCTION
        self._stage_began = self.began
        self._first_step = len(execution.run.actions)
        self.calls: CallRecorder = CallRecorder(execution, self, options, code)
        self.stopper = Stopper()
        self.foreign_clocks = ForeignClockGuard(execution.time, self.stop)
        self.log: RuleLog = RuleLog(began=self.began, first_step=self._first_step)
        self.lease_expiries = LeaseExpiries(self.calls)
        self.injector: Injector = Injector(execution, self, options, plan)
        self._errors = RuleErrors(execution, rule, self.log)
        self.process: ProcedureProcess | None = None
        self.halting = Halting(self._halt_if_killed)

    # The rule.

    def run[T](self, function: Callable[..., T], arguments: dict[str, Any]) -> T | None:
        """Call the rule's function, and again after a kill."""
        __tracebackhide__ = True
        with ending_on_interrupt():
            return self._run(function, arguments)

    def _run[T](self, function: Callable[..., T], arguments: dict[str, Any]) -> T | None:
        __tracebackhide__ = True
        execution = self._execution
        self.injector.begin_listing()
        is_procedure = self._options.is_procedure
        if is_procedure:
            execution.calls.note_procedure(self.name, self.log)
        watcher = execution.setup.watcher
        slice_limits = nullcontext() if watcher is None else watcher.despite_handlers()
        try:
            with execution.running_rule(self), clock_of(execution), ExitStack() as patches:
                patches.enter_context(slice_limits)
                if is_procedure:
                    self._start_process(patches)
                result = self._run_to_end(partial(self._call_function, function), arguments)
        except BaseException as error:
            if self._errors.is_own(error):
                self._handle_own_error(error)
            raise
        self.log.seconds = execution.time.clock - self.began
        is_inherited = self.name not in vars(type(execution.machine))
        if is_procedure and not (is_inherited or self._options.has_fixtures):
            self._note_effect()
        self.log.place_list = self.injector.place_list
        return result

    def _start_process(self, patches: ExitStack) -> None:
        process = ProcedureProcess(self._execution, self, self.stopper, patches)
        patches.enter_context(self.foreign_clocks)
        self.process = process
        process.start_runtime(patches)
        if self._options.restart_after is not None:
            process.runtime.prepare_kills()

    def _note_effect(self) -> None:
        """A procedure that gives up at its first check is safe, but that shows nothing."""
        steps = len(self._execution.run.actions) - self._first_step
        has_acted = steps > len(self.log.injected) or bool(self.log.clients)
        gap = Unreached(
            f"the procedure {self.name} always returned before it changed anything or waited "
            f"({place_of(self._rule)}); check its conditions, or make it a @rule"
        )
        note_gap(self._execution.gaps, f"procedure {self.name}", "" if has_acted else gap)

    def _run_to_end[T](
        self,
        call: Callable[[dict[str, Any]], T | None],
        arguments: dict[str, Any],
        until_restart: Callable[[], AbstractContextManager[None]] = nullcontext,
    ) -> T | None:
        __tracebackhide__ = True
        unchanged = arguments
        if self.injector.plans_kill:  # a Bundle's values outlive the process, as attributes do
            unchanged = copy_containers(arguments, self._execution.arguments.bundles.results())
        try:
            with self.stopper.forced_exit:
                result = call(arguments)
            if not self.is_stopped:  # it may have caught the exception
                self.check_deadline()
                return result
        except BaseException as raised:
            if not self.is_stopped or isinstance(raised, INTERRUPTS):
                raise
        unwind = self.stopper.take()
        self.warn_of_handler(unwind)
        if (error := unwind.error) is not None:
            raise error.with_traceback(error.__traceback__ or unwind.origin or unwind.__traceback__)
        with until_restart():
            self._wait_for_restart()
        return self._run_to_end(call, unchanged, until_restart)

    def warn_of_handler(self, unwind: Unwind) -> None:
        """Warn if only force could end the code."""
        if unwind.retried_line is not None:
            self.warn(
                "handler",
                f"retries in a loop that catches every exception, even Ctrl-C "
                f"({unwind.retried_line}); write `except Exception:`",
            )

    def _call_function[T](self, function: Callable[..., T], arguments: dict[str, Any]) -> T | None:
        __tracebackhide__ = True
        self.stopper.begin(sys._getframe())
        try:
            if self.process is None:
                return function(**arguments)
            will_be_killed = self._will_be_killed and not self._options.has_fixtures
            return self.process.call(partial(function, **arguments), will_be_killed=will_be_killed)
        except SystemExit as request:
            if not self._options.is_procedure:
                raise
            is_plain = is_plain_test(self._execution.machine)
            if is_plain and is_exit_expected(sys._getframe()):
                raise
            if request.code not in (None, 0):
                raise failure_of_exit(request, is_plain_test=is_plain) from None
            return None

    @property
    def _will_be_killed(self) -> bool:
        return self.injector.plans_kill and self._options.restart_after is not None

    def _wait_for_restart(self) -> None:
        if seconds := self._options.restart_after:
            self.calls.wait_as_call(RESTART_CALL, seconds)

    # The stages of a test function.

    def enter(self, stage: Stage) -> None:
        """Begin a stage."""
        self.stage = stage
        self._stage_began = self._execution.time.clock
        if self.clients is not None:
            self.clients.procedure.serves_fixture = stage is not Stage.FUNCTION

    def run_function(
        self,
        function: Callable[..., object],
        arguments: dict[str, Any],
        until_restart: Callable[[], AbstractContextManager[None]],
    ) -> None:
        """Call a test function, and again after a kill, which its fixtures survive.

        ``until_restart`` surrounds the time between the kill and that second call.
        """
        __tracebackhide__ = True
        process = self.process
        assert process is not None

        def call(values: dict[str, Any]) -> None:
            __tracebackhide__ = True
            try:
                process.call_part(partial(function, **values), will_be_killed=self._will_be_killed)
            except SystemExit as request:
                if request.code not in (None, 0):
                    raise failure_of_exit(request, is_plain_test=False) from None

        self.enter(Stage.FUNCTION)
        self._run_to_end(call, arguments, until_restart)

    def check_claims(self) -> None:
        """Check the claims, of which one is new. No handler can catch a violation."""
        __tracebackhide__ = True
        try:
            if not self._execution.checks.is_paused:
                self._execution.check_external_steps()
        except Exception as error:
            self.stop(error)

    @contextmanager
    def unrecorded(self) -> Iterator[None]:
        """Answer the block's calls although the run has ended, and leave its record as it is."""
        __tracebackhide__ = True
        log = self.log
        self.log = RuleLog()
        try:
            with self.stopper.accepting_calls(), self._execution.on_copy(self._running):
                yield
        finally:
            self.log = log
            assert self.runtime is not None
            self.runtime.hidden_failure()

    # Kills.

    @property
    def client_restart(self) -> float | None:
        """The seconds after which the running client would restart, if it can be killed alone."""
        clients = self.running_clients
        return clients.options.restart_after if clients and clients.present.client else None

    def kill(self) -> NoReturn:
        """End the process of the running client or else of the procedure, which then runs again."""
        __tracebackhide__ = True
        if self.clients is not None and (seconds := self.client_restart) is not None:
            self.clients.lifetimes.kill_client(seconds)
        assert self.process is not None
        self.process.note_kill()
        self.stop(None)

    def _halt_if_killed(self) -> None:
        __tracebackhide__ = True
        if self.process is not None:
            self.process.halt_if_killed()

    def stop(self, error: BaseException | None) -> NoReturn:
        """End the rule with an error that it cannot catch, or kill it."""
        __tracebackhide__ = True
        self.stopper.stop(error)

    @property
    def is_stopped(self) -> bool:
        """Whether :meth:`stop` is ending the rule."""
        return self.stopper.is_stopped

    def warn(self, key: str, problem: str) -> None:
        """Give a pass a warning, and a failure a line."""
        text = self.log.warnings.setdefault(key, f"{self.name} {problem}")
        self._execution.gaps[f"{key} in {self.name}"] = text

    # What a procedure does between its calls.

    @property
    def is_procedure(self) -> bool:
        """Whether the rule is a ``@procedure``."""
        return self._options.is_procedure

    def note_clock_read(self, caller: FrameType) -> None:
        """Record that a procedure reads the clock."""
        __tracebackhide__ = True
        self.foreign_clocks.note_simulated_read()
        if (clients := self.running_clients) is not None:
            clients.watchdog.note_clock_read()
        self.calls.note_read(caller)

    # Its concurrent clients.

    @property
    def runtime(self) -> Runtime | None:
        """That of a procedure."""
        return None if self.process is None else self.process.runtime

    @property
    def clients(self) -> Scheduler | None:
        """The scheduler of a procedure's tasks, if it has needed one."""
        return None if self.process is None else self.process.clients

    @property
    def scheduler(self) -> Scheduler:
        """That scheduler, which begins now if it has not."""
        __tracebackhide__ = True
        assert self.process is not None
        return self.process.begin_scheduling()

    def run_clients(
        self, functions: Sequence[Callable[[], object]], options: ClientOptions
    ) -> list[object]:
        """Run the functions of ``concurrently``, and return their results."""
        __tracebackhide__ = True
        self.calls.show_contents()
        assert self.process is not None
        assert self.calls.call is not None
        self.process.fork(functions, may_kill=options.restart_after is not None)
        return self.scheduler.run(functions, options, self.calls.call.record.stack)

    @property
    def may_run_clients(self) -> bool:
        """Whether the present call is a procedure's own, and not that of a client or a check."""
        is_own = self._execution.running == self._running
        return self._options.is_procedure and is_own and not (self.clients and self.clients.is_busy)

    @property
    def running_clients(self) -> Scheduler | None:
        """The scheduler of its clients, while it is the turn of one."""
        return self.clients if self.clients and self.clients.running else None

    @property
    def has_deadline(self) -> bool:
        """Whether ``within`` ends it if it never finishes."""
        return self._options.within is not None and self.stage is Stage.FUNCTION

    @property
    def has_time_left(self) -> bool:
        """Whether it has ``within``. That ends it once it has no time left."""
        __tracebackhide__ = True
        self.check_deadline()
        return self.has_deadline

    @property
    def is_procedures_step(self) -> bool:
        """Whether the run's last step is a procedure's own doing, and was not injected."""
        last = len(self._execution.run.actions) - 1
        is_injected = any(e.step == last and e.interruption is None for e in self.log.injected)
        return self._options.is_procedure and not is_injected

    # Failures.

    def check_deadline(self) -> None:
        """End a procedure that has taken longer than ``within``."""
        __tracebackhide__ = True
        absent = self.log.clients.absent_seconds if self.log.clients else 0
        seconds = self._execution.time.clock - self._stage_began - ceil(absent)
        limit = self._options.within
        if limit is not None and self.has_deadline and seconds > limit:
            self.stop(AssertionError(f"it takes {seconds:,} s or more, and within={limit}"))

    def _handle_own_error(self, error: BaseException) -> None:
        """Make it a procedure's failure. After a fault, only warn of a plain rule's."""
        __tracebackhide__ = True
        if self._options.is_procedure:
            self.log.failure = hidden_first_line(f"{type(error).__name__}: {error}")[:200]
            self.log.faults_left = self._errors.faults_in_place()
            if isinstance(error, BadInput):
                raise AssertionError(str(error)).with_traceback(error.__traceback__) from None
        elif any(each.interruption is not Interruption.LAG for each in self.log.injected):
            self._errors.discard_run(error)
