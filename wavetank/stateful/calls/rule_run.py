"""One call of a user's rule: runs it, records its own calls, and ends it if it never returns.

The rule is ordinary Python, and no thread suspends it. Each method that it calls reports here
(``runtime/rule_calls.py``). So do the calls of a procedure's concurrent clients, which also pass
through their scheduler. ``injector.py`` decides what happens to those calls.
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from functools import partial
from inspect import unwrap
from math import ceil
from types import FrameType
from typing import TYPE_CHECKING, Any, NamedTuple, NoReturn

from attrs import evolve

from wavetank.core.errors import BadInput
from wavetank.core.interrupts.ending import ending_on_interrupt
from wavetank.core.traces.disturbances import is_disturbance
from wavetank.core.traces.places import (
    RESTART_CALL,
    Injection,
    Interruption,
    Place,
    When,
    format_seconds,
)
from wavetank.stateful.calls.call_records import NOTHING_TO_CHANGE, CallRecord
from wavetank.stateful.calls.concurrency.call_texts import describe_request
from wavetank.stateful.calls.concurrency.runtime import Runtime
from wavetank.stateful.calls.concurrency.scheduler import ClientOptions, Scheduler
from wavetank.stateful.calls.concurrency.tasks import TaskKind
from wavetank.stateful.calls.endless_loops import LoopDetector
from wavetank.stateful.calls.foreign_clocks import ForeignClockGuard
from wavetank.stateful.calls.injector import Injector
from wavetank.stateful.calls.processes.killed_code import Halting
from wavetank.stateful.calls.processes.procedure import ProcedureProcess
from wavetank.stateful.calls.remarks import Remarks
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
from wavetank.stateful.runtime.run_status import RunPhase
from wavetank.stateful.user_code.call_sites import (
    STATE_READ,
    CallName,
    CallSite,
    SourceLine,
    call_stack,
    method_of,
    site_of,
)
from wavetank.stateful.user_code.snapshots import copy_containers
from wavetank.stateful.user_code.user_source import place_of

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution


CALLS_USERS_FUNCTIONS = True
"""Gives a rule that an installed package defines the simulated clock."""

LOCK_CALL = "Lock.acquire"
"""Stands for a call where a task takes a second lock."""


class PresentCall(NamedTuple):
    """A call of the rule, and the time and the number of the run's actions when it began.

    ``position`` is that of its ``record`` in the log.
    """

    name: str
    number: int
    record: CallRecord
    position: int
    clock: int
    steps: int

    def place(self, when: When, second: int = 0) -> Place:
        """Return one of its places."""
        return Place(self.name, self.number, when, second)


class RuleRun:
    """Runs a ``rule``, and records what happens in ``log``. Its ``injector`` follows the ``plan``.

    ``began`` is the clock when it was called, and ``call`` is the call that it is making.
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
        self._code = getattr(unwrap(rule), "__code__", None)
        self.file: str = self._code.co_filename if self._code else ""
        self._options = options
        self._running = execution.running
        self.began: int = execution.time.clock
        self.stage: Stage = Stage.FUNCTION
        self._stage_began = self.began
        self._first_step = len(execution.run.actions)
        self.call: PresentCall | None = None
        self._calls_by_name: Counter[str] = Counter()
        self._loops = LoopDetector(options)
        self.stopper = Stopper()
        self._unshown_contents: list[tuple[CallRecord, str]] = []
        self._foreign_clocks = ForeignClockGuard(execution.time, self.stop)
        self.log: RuleLog = RuleLog(began=self.began, first_step=self._first_step)
        self.remarks = Remarks(execution, self)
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
        patches.enter_context(self._foreign_clocks)
        self.process = process
        process.start_runtime(patches)
        self.remarks.follow_logging(process.runtime.patches)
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
            with self._in_call(self.new_record(RESTART_CALL, ())) as call:
                self._pass_time(seconds)
                call.record.result = ""

    def _pass_time(self, seconds: int) -> None:
        """Take the steps of a wait that the user's code has not asked for."""
        __tracebackhide__ = True
        time = self._execution.time
        if self._options.has_fixtures and self.clients and self.clients.has_threads:
            time.run_for(seconds)
        else:
            time.take_fair_steps(time.timing.run_for(seconds))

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

    def _continue_unwinding(self, caller: FrameType) -> None:
        __tracebackhide__ = True
        if (clients := self.running_clients) is not None:
            clients.refuse_if_abandoned(caller)
        self.stopper.refuse_if_stopped(caller)

    @property
    def present_call(self) -> CallRecord | None:
        """The record of the call that a procedure, or one of its clients, is making."""
        return self.call.record if self.call and self._lists_calls else None

    @property
    def _lists_calls(self) -> bool:
        """Whether a report shows its calls."""
        return self.is_procedure or self._execution.phase is RunPhase.TEARDOWN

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

    def sleep(self, seconds: float, caller: FrameType) -> None:
        """Make the call ``time.sleep``."""
        __tracebackhide__ = True
        with self.making_call(CallName(f"time.sleep({format_seconds(seconds)})"), caller):
            self._execution.time.sleep(seconds)
            self.noted(None)

    def note_clock_read(self, caller: FrameType) -> None:
        """Record that a procedure reads the clock."""
        __tracebackhide__ = True
        self._foreign_clocks.note_simulated_read()
        if (clients := self.running_clients) is not None:
            clients.note_clock_read()
        self.note_read(caller)

    def note_read(self, caller: FrameType) -> None:
        """End a procedure that reads the state or the clock forever, and makes no call."""
        __tracebackhide__ = True
        if self._options.is_procedure and self.is_in_own_code:
            self._continue_unwinding(caller)
            if problem := self._loops.note_read(caller, self.stopper.runner):
                self.stop(AssertionError(f"it never finishes: {problem}"))

    def note_wait(self, caller: FrameType) -> None:
        """Record that a procedure or one of its tasks is about to depend on the others."""
        __tracebackhide__ = True
        self._continue_unwinding(caller)
        self._loops.note_progress()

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
        for record, contents in self._unshown_contents:  # only the report of a race shows them
            record.note_contents(contents)
        assert self.process is not None
        assert self.call is not None
        self.process.fork(functions, may_kill=options.restart_after is not None)
        return self.scheduler.run(functions, options, self.call.record.stack)

    def pass_lock_point(self, caller: FrameType) -> None:
        """Pass the switch point of a task that holds one lock, and is about to take another."""
        __tracebackhide__ = True
        assert self.clients is not None
        with self.halting:
            self._continue_unwinding(caller)
            self.clients.interrupter.pass_lock_point(self._record_of_task(LOCK_CALL, caller))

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

    @contextmanager
    def outside_call(self) -> Iterator[None]:
        """Put the present call aside, while other clients make theirs."""
        call = self.call
        self.call = None
        try:
            yield
        finally:
            self.call = call

    def read_in_client[T](self, read: Callable[[], T], caller: FrameType) -> T:
        """Read the state as a call of the running client, at which nothing can be injected."""
        __tracebackhide__ = True
        self._continue_unwinding(caller)
        with self.halting:
            record = self._begin_call(CallName(STATE_READ), caller)
            record.result = f"clock={self._execution.time.clock}"
            self.log.records.append(record)
            state = read()
            assert self.clients is not None
            self.clients.interrupter.after_call(record)
        return state

    # Its calls.

    @property
    def is_in_own_code(self) -> bool:
        """Whether a call that is made now is the rule's, and not part of a call or an invariant."""
        clients = self.clients
        if self.call is not None or (clients and clients.is_scheduling and not clients.running):
            return False
        is_unwinding = clients is not None and (clients.lifetimes.are_abandoned or self.is_stopped)
        return self._execution.running == self._running or bool(is_unwinding)

    @property
    def is_procedures_step(self) -> bool:
        """Whether the run's last step is a procedure's own doing, and was not injected."""
        last = len(self._execution.run.actions) - 1
        is_injected = any(e.step == last and e.interruption is None for e in self.log.injected)
        return self._options.is_procedure and not is_injected

    @contextmanager
    def making_call(
        self, name: CallName, caller: FrameType, site: CallSite = ()
    ) -> Iterator[CallRecord]:
        """Run the block as one call of the rule, after what is planned before it.

        A ``site`` stands for the caller's lines, if the user's code does not make the call.
        """
        __tracebackhide__ = True
        with self.halting:
            yield from self._make_call(name, caller, site)

    def _make_call(self, name: CallName, caller: FrameType, site: CallSite) -> Iterator[CallRecord]:
        __tracebackhide__ = True
        self._continue_unwinding(caller)
        if self.is_procedure:
            self._foreign_clocks.look()
        record = self._begin_call(name, caller)
        if site:
            record.site = record.stack = site
        try:
            self._pass_held_write_before(record)
            with self._in_call(record) as call:
                self._delay(call)
                place = call.place(When.BEFORE)
                while (fault := self.injector.visit(place)) is not None:
                    self._execution.advance_within_call(fault)
                yield record
            self._pass_held_write(call.place(When.AFTER), record)
        except Exception as error:
            if self._options.is_procedure and self._errors.is_violation(error):
                self.stopper.note_error(error)
            else:
                record.result = f"raised {type(error).__name__}"
            raise
        except BaseException as error:  # such as Ctrl-C, which no handler may swallow
            is_own = self.runtime is None or error is self.runtime.processes.present.raised
            if not (is_own or isinstance(error, Unwind | SystemExit)):
                self.stopper.note_error(error)
            raise
        if (clients := self.running_clients) is not None:
            clients.interrupter.after_call(record)
        elif self.clients is not None and method_of(name) != "concurrently":
            self.clients.interrupter.pass_procedures_point(record, When.AFTER)

    def _begin_call(self, name: CallName, caller: FrameType) -> CallRecord:
        """Return the record of a call, once it is its turn. End a rule that never finishes."""
        __tracebackhide__ = True
        if self.clients is None or self.clients.running is None:
            record = self.record_here(str(name), caller)
            self._check_progress(name, record.site)
            self._note_stack(record.stack, caller)
            if self.clients is not None and method_of(name) != "concurrently":
                self.clients.note_procedures_call()
                self.clients.interrupter.pass_procedures_point(record, When.BEFORE)
                record.note_start(self.second, len(self._execution.run.actions))
            return record
        self.check_deadline()
        self._loops.note_progress()
        record = self._record_of_task(str(name), caller)
        self._note_stack(record.stack, caller)
        if self.clients.present.kind is TaskKind.CONNECTION:
            self.remarks.note_call(self.clients.present, record)
        self.clients.note_call(record, caller)
        self.clients.interrupter.before_call(record)
        record.note_start(self.second, len(self._execution.run.actions))
        return record

    def record_here(self, name: str, caller: FrameType) -> CallRecord:
        """Return the record of what the procedure or its running task does in this frame."""
        if self.running_clients is not None:
            return self._record_of_task(name, caller)
        stack = call_stack(caller, self._code)
        return evolve(self.new_record(name, site_of(stack)), stack=stack)

    def _record_of_task(self, name: str, caller: FrameType) -> CallRecord:
        assert self.runtime is not None
        assert self.clients is not None
        task = self.clients.present.principal
        origin = self.runtime.origin(caller)
        thread = task.name.partition(" of ")[0]
        is_thread = task.kind is TaskKind.THREAD and not task.is_librarys_thread
        return evolve(
            self.new_record(name, site_of(origin.lines)),
            stack=origin.stack,
            client=self.clients.present.client,
            function=f"{origin.function}, {thread}" if is_thread else origin.function,
            routine=origin.routine,
            is_background=task.is_background,
        )

    def _note_stack(self, stack: Sequence[SourceLine], caller: FrameType) -> None:
        """A library that makes a call is a part of the program. End an endless recursion."""
        __tracebackhide__ = True
        if self.runtime is not None:
            self.runtime.processes.modules.note_files([each.file for each in stack])
            self.runtime.check_depth(caller, self.stopper.runner)

    def _delay(self, call: PresentCall) -> None:
        """Let the planned time pass before a call. It is no part of that call, and has no place."""
        __tracebackhide__ = True
        if not (seconds := self.injector.delay_before(call)):
            return
        execution = self._execution
        self.call = None
        self._pass_time(seconds)
        self.call = call._replace(clock=execution.time.clock, steps=len(execution.run.actions))
        call.record.note_start(self.second, self.call.steps)

    @property
    def second(self) -> float:
        """The time since the rule was called."""
        return self._execution.time.now - self.began

    def new_record(self, name: str, site: CallSite) -> CallRecord:
        """Return the record of a call that begins now."""
        is_of_fixture = self.stage is Stage.FIXTURES or self._is_in_fixtures_task
        steps = len(self._execution.run.actions)
        home = self.log.file or self.file
        return CallRecord(name, site, self.second, steps, is_of_fixture=is_of_fixture, home=home)

    @property
    def _is_in_fixtures_task(self) -> bool:
        task = self.clients and self.clients.running
        if task and (task.serves_fixture or task.kind is TaskKind.CONNECTION):
            return task.serves_fixture
        return self.runtime is not None and self.runtime.is_in_fixtures_coroutine

    def _place_before(self, record: CallRecord) -> Place:
        """Return the first place of a call that is about to be made."""
        if (clients := self.running_clients) is not None:
            return clients.interrupter.place_of(record, When.BEFORE)
        return Place(record.name, self._calls_by_name[record.name] + 1, When.BEFORE)

    @contextmanager
    def _in_call(self, record: CallRecord) -> Iterator[PresentCall]:
        execution = self._execution
        place = self._place_before(record)
        name = place.call
        number = self._calls_by_name[name] = place.number
        position = len(self.log.records)
        self.log.calls.append(name)
        self.log.records.append(record)
        self.call = call = PresentCall(
            name, number, record, position, execution.time.clock, record.steps
        )
        try:
            yield call
        finally:
            self.call = None
            run = execution.run
            contents = describe_request(record.name, run, record.steps)
            if self.log.clients is not None:
                record.note_contents(contents)
            elif contents:
                self._unshown_contents.append((record, contents))
            if self._options.is_procedure and not self.log.injected:
                actions = () if self.log.clients else run.actions[call.steps :]
                if any(is_disturbance(run.model, each) for each in actions):
                    self.log.last_change = name, record.site
            if (places := self.injector.place_list) is not None:
                # The time of a client's wait passes in `concurrently`.
                waited = 0 if record.client else execution.time.clock - call.clock
                places.note_end_of_call(position, waited)

    def note_result(self, result: object) -> None:
        """Visit the place after the present call."""
        __tracebackhide__ = True
        assert self.call is not None
        if self._lists_calls:
            self.noted(result)
        if self._options.is_procedure and len(self._execution.run.actions) > self.call.steps:
            self.injector.visit(self.call.place(When.AFTER))

    def noted[T](self, result: T) -> T:
        """Return the result of the present call, and remember it if it is a failure."""
        assert self.call is not None
        record = self.call.record
        record.note_result(result, self._execution.kubectl.error, is_short=self._lists_calls)
        has_waited = self.call.position + 1 < len(self.log.records) or self.second > record.second
        if record.client and has_waited and record.result and not record.injected:
            record.note_answer(len(self.log.records), self.second)
        has_verdict = isinstance(result, bool) or type(result).__module__.startswith("wavetank.")
        if has_verdict and not result:
            if (places := self.injector.place_list) is not None:
                places.note_failed_call()
            if record.result != NOTHING_TO_CHANGE:
                reason = record.error or repr(result)
                self.log.failed_call = f"{record.name} on {record.first_line} returned: {reason}"
        return result

    # The events of the network.

    def pass_reply(self) -> None:
        """Pass the point at which a client can be cut off from the reply to the present call."""
        if self.call is not None and (clients := self.running_clients) is not None:
            clients.interrupter.pass_cut_off_point(self.call.record, self.call.place(When.AFTER))

    def note_step(self) -> None:
        """Record which client, if any, is about to take an action."""
        if self.call is not None and self.call.record.client:
            self.log.client_calls[len(self._execution.run.actions)] = self.call.record

    def note_loss(self, *, is_reply: bool) -> None:
        """Record that the request of the present call, or its reply, does not arrive."""
        assert self.call is not None
        self.log.losses.append((len(self._execution.run.actions), self.call.record, is_reply))

    def _pass_held_write_before(self, call: CallRecord) -> None:
        """This place differs from that after the last call only by a read of the state."""
        __tracebackhide__ = True
        steps = len(self._execution.run.actions)
        if self.injector.held_write is not None and self._execution.steps_before_read == steps:
            self._pass_held_write(self._place_before(call), call)
            call.note_start(self.second, len(self._execution.run.actions))

    def _pass_held_write(self, place: Place, call: CallRecord) -> None:
        """Let the held write arrive as a call of its own, if that is planned here."""
        __tracebackhide__ = True
        if (held := self.injector.arriving_write(place, call)) is not None:
            record = held.new_record(self.second, len(self._execution.run.actions))
            with self._in_call(record):
                self.injector.record(Injection(place, Interruption.LATE_WRITE))
                held.arrive(self._execution, record, place.when)

    # Failures.

    def check_deadline(self) -> None:
        """End a procedure that has taken longer than ``within``."""
        __tracebackhide__ = True
        absent = self.log.clients.absent_seconds if self.log.clients else 0
        seconds = self._execution.time.clock - self._stage_began - ceil(absent)
        limit = self._options.within
        if limit is not None and self.has_deadline and seconds > limit:
            self.stop(AssertionError(f"it takes {seconds:,} s or more, and within={limit}"))

    def _check_progress(self, name: CallName, site: CallSite) -> None:
        """End a procedure that loops forever, or a plain rule that an injection makes do so."""
        __tracebackhide__ = True
        if not (self._options.is_procedure or self.log.injected):
            return
        self.check_deadline()
        clock = self._execution.time.clock
        if problem := self._loops.note_call(name, site, clock):
            self.stop(AssertionError(f"it never finishes: {problem}"))

    def _handle_own_error(self, error: BaseException) -> None:
        """Make it a procedure's failure. After a fault, only warn of a plain rule's."""
        __tracebackhide__ = True
        if self._options.is_procedure:
            self.log.failure = f"{type(error).__name__}: {error}".partition("\n")[0][:200]
            self.log.faults_left = self._errors.faults_in_place()
            if isinstance(error, BadInput):
                raise AssertionError(str(error)).with_traceback(error.__traceback__) from None
        elif any(each.interruption is not Interruption.LAG for each in self.log.injected):
            self._errors.discard_run(error)
