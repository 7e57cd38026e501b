"""Records the calls that a running rule makes, and visits the injection points around each.

Each method that the rule calls reports here (``runtime/rule_calls.py``). So do the calls of a
procedure's concurrent clients, which also pass through their scheduler. ``injector.py`` decides
what happens at those injection points.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from types import CodeType, FrameType
from typing import TYPE_CHECKING, Any, NamedTuple

from attrs import evolve

from wavetank.core.traces.disturbances import is_disturbance
from wavetank.core.traces.places import Injection, Interruption, Place, When, format_seconds
from wavetank.stateful.calls.call_records import NOTHING_TO_CHANGE, CallRecord, Remark, Topic
from wavetank.stateful.calls.concurrency.call_texts import describe_request
from wavetank.stateful.calls.concurrency.tasks import TaskKind
from wavetank.stateful.calls.endless_loops import LoopDetector
from wavetank.stateful.calls.stages import Stage
from wavetank.stateful.calls.unwinding import Unwind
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

if TYPE_CHECKING:
    from wavetank.stateful.calls.concurrency.scheduler import Scheduler
    from wavetank.stateful.calls.rule_log import RuleLog
    from wavetank.stateful.calls.rule_run import RuleRun
    from wavetank.stateful.execution.execution import Execution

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
        """Return an injection point of this call."""
        return Place(self.name, self.number, when, second)

    def has(self, place: Place, when: When) -> bool:
        """Return whether an injection point is at this moment of the call, in any second."""
        return place == self.place(when, place.second)


class CallRecorder:
    """Records the calls of a ``rule_run``, whose function has ``code``. ``call`` is in progress."""

    def __init__(self, execution: Execution[Any], rule_run: RuleRun, code: CodeType | None) -> None:
        self._execution = execution
        self._time = execution.time
        self._rule_run = rule_run
        self._injector = rule_run.injector
        self._stopper = rule_run.stopper
        self._options = rule_run.options
        self._code = code
        self._running = execution.running
        self.call: PresentCall | None = None
        self._calls_by_name: Counter[str] = Counter()
        self._loops = LoopDetector(self._options)
        self._unshown_contents: list[tuple[CallRecord, str]] = []

    @property
    def _log(self) -> RuleLog:
        # A test function swaps the log while its fixtures are torn down, so it is not kept here.
        return self._rule_run.log

    # The present call.

    @property
    def present_call(self) -> CallRecord | None:
        """The record of the call that a procedure, or one of its clients, is making."""
        return self.call.record if self.call and self._lists_calls else None

    @property
    def _lists_calls(self) -> bool:
        """Whether a report shows the rule's calls."""
        return self._rule_run.is_procedure or self._execution.phase is RunPhase.TEARDOWN

    @property
    def is_in_own_code(self) -> bool:
        """Whether a call that is made now is the rule's, and not part of a call or an invariant."""
        clients = self._rule_run.clients
        if self.call is not None or (clients and clients.is_scheduling and not clients.running):
            return False
        is_unwinding = clients is not None and (
            clients.lifetimes.are_abandoned or self._rule_run.is_stopped
        )
        return self._execution.running == self._running or bool(is_unwinding)

    @property
    def second(self) -> float:
        """The time since the rule was called."""
        return self._time.now - self._rule_run.began

    @contextmanager
    def outside_call(self) -> Iterator[None]:
        """Put the present call aside, while other clients make theirs."""
        call = self.call
        self.call = None
        try:
            yield
        finally:
            self.call = call

    def show_contents(self) -> None:
        """Add to the calls so far what they have sent, which only the report of a race shows."""
        for record, contents in self._unshown_contents:
            record.note_contents(contents)

    # Between calls.

    def note_read(self, caller: FrameType) -> None:
        """End a procedure that reads the state or the clock forever, and makes no call."""
        __tracebackhide__ = True
        if self._options.is_procedure and self.is_in_own_code:
            self._continue_unwinding(caller)
            if problem := self._loops.note_read(caller, self._stopper.runner):
                self._rule_run.stop(AssertionError(f"it never finishes: {problem}"))

    def note_wait(self, caller: FrameType) -> None:
        """Record that a procedure or one of its tasks is about to depend on the others."""
        __tracebackhide__ = True
        self._continue_unwinding(caller)
        self._loops.note_progress()

    def _continue_unwinding(self, caller: FrameType) -> None:
        __tracebackhide__ = True
        if (clients := self._rule_run.running_clients) is not None:
            clients.refuse_if_abandoned(caller)
        self._stopper.refuse_if_stopped(caller)

    def pass_lock_point(self, clients: Scheduler, caller: FrameType) -> None:
        """Pass the switch point of a task that holds one lock, and is about to take another."""
        __tracebackhide__ = True
        with self._rule_run.halting:
            self._continue_unwinding(caller)
            clients.interrupter.pass_lock_point(self._record_of_task(clients, LOCK_CALL, caller))

    def _check_progress(self, name: CallName, site: CallSite) -> None:
        """End a procedure that loops forever, or a plain rule that an injection makes do so."""
        __tracebackhide__ = True
        if not (self._options.is_procedure or self._log.injected):
            return
        self._rule_run.check_deadline()
        if problem := self._loops.note_call(name, site, self._time.clock):
            self._rule_run.stop(AssertionError(f"it never finishes: {problem}"))

    # One call.

    def sleep(self, seconds: float, caller: FrameType) -> None:
        """Make the call ``time.sleep``."""
        __tracebackhide__ = True
        name = CallName(f"time.sleep({format_seconds(seconds)})")
        with self.making_call(name, caller) as record:
            if asyncio._get_running_loop() is not None:
                record.note_blocked_loop(seconds)
            self._time.sleep(seconds)
            self.noted(None)

    def wait_as_call(self, name: str, seconds: int) -> None:
        """Record a wait that is no call of the user's, and let the time pass."""
        with self._in_call(self.new_record(name, ())) as call:
            self._rule_run.pass_time(seconds)
            call.record.result = ""

    def read_in_client[T](self, read: Callable[[], T], caller: FrameType) -> T:
        """Read the state as a call of the running client, at which nothing can be injected."""
        __tracebackhide__ = True
        self._continue_unwinding(caller)
        with self._rule_run.halting:
            record = self._begin_call(CallName(STATE_READ), caller)
            record.result = f"clock={self._time.clock}"
            self._log.records.append(record)
            state = read()
            clients = self._rule_run.clients
            assert clients is not None
            clients.interrupter.after_call(record)
        return state

    @contextmanager
    def making_call(
        self, name: CallName, caller: FrameType, site: CallSite = ()
    ) -> Iterator[CallRecord]:
        """Run the block as one call of the rule, after what is planned before it.

        A ``site`` stands for the caller's lines, if the user's code does not make the call.
        """
        __tracebackhide__ = True
        with self._rule_run.halting:
            yield from self._make_call(name, caller, site)

    def _make_call(self, name: CallName, caller: FrameType, site: CallSite) -> Iterator[CallRecord]:
        __tracebackhide__ = True
        self._continue_unwinding(caller)
        if (process := self._rule_run.process) is not None:
            process.foreign_clocks.look()
        record = self._begin_call(name, caller)
        if site:
            record.site = record.stack = site
        try:
            self._pass_held_write_before(record)
            with self._in_call(record) as call:
                self._delay(call)
                place = call.place(When.BEFORE)
                while (fault := self._injector.visit(place)) is not None:
                    self._execution.advance_within_call(fault)
                yield record
            self._pass_held_write(call.place(When.AFTER), record)
        except Exception as error:
            if self._options.is_procedure and self._rule_run.errors.is_violation(error):
                self._stopper.note_error(error)
            else:
                record.result = f"raised {type(error).__name__}"
            raise
        except BaseException as error:  # such as Ctrl-C, which no handler may swallow
            runtime = self._rule_run.runtime
            is_own = runtime is None or error is runtime.processes.present.raised
            if not (is_own or isinstance(error, Unwind | SystemExit)):
                self._stopper.note_error(error)
            raise
        clients = self._rule_run.clients
        if clients and clients.running:
            clients.interrupter.after_call(record)
        elif clients and method_of(name) != "concurrently":
            clients.interrupter.pass_procedures_point(record, When.AFTER)

    def _begin_call(self, name: CallName, caller: FrameType) -> CallRecord:
        """Return the record of a call, once it is its turn. End a rule that never finishes."""
        __tracebackhide__ = True
        clients = self._rule_run.clients
        if clients and clients.running:
            return self._begin_call_of_task(clients, name, caller)
        record = self.record_here(str(name), caller)
        self._check_progress(name, record.site)
        self._note_stack(record.stack, caller)
        if clients and method_of(name) != "concurrently":
            clients.watchdog.note_procedures_call()
            clients.interrupter.pass_procedures_point(record, When.BEFORE)
            self._note_start(record)
        return record

    def _begin_call_of_task(
        self, clients: Scheduler, name: CallName, caller: FrameType
    ) -> CallRecord:
        __tracebackhide__ = True
        self._rule_run.check_deadline()
        self._loops.note_progress()
        record = self._record_of_task(clients, str(name), caller)
        self._note_stack(record.stack, caller)
        if clients.present.kind is TaskKind.CONNECTION:
            clients.runtime.timeouts.note_call(clients.present, record)
        clients.watchdog.note_call(record, caller)
        clients.interrupter.before_call(record)
        self._note_start(record)
        return record

    def _note_start(self, record: CallRecord) -> None:
        record.note_start(self.second, self._execution.step_count)

    def _note_stack(self, stack: Sequence[SourceLine], caller: FrameType) -> None:
        """Count the libraries on the stack as parts of the program. End an endless recursion."""
        __tracebackhide__ = True
        if (runtime := self._rule_run.runtime) is not None:
            runtime.processes.modules.note_files([each.file for each in stack])
            runtime.check_depth(caller, self._stopper.runner)

    def _delay(self, call: PresentCall) -> None:
        """Let the planned time pass before a call. That time has no injection points."""
        __tracebackhide__ = True
        if not (seconds := self._injector.delay_before(call)):
            return
        self.call = None
        self._rule_run.pass_time(seconds)
        self.call = call._replace(clock=self._time.clock, steps=self._execution.step_count)
        self._note_start(call.record)

    def _place_before(self, record: CallRecord) -> Place:
        """Return the first injection point of a call that is about to be made."""
        if (clients := self._rule_run.running_clients) is not None:
            return clients.interrupter.place_of(record, When.BEFORE)
        return Place(record.name, self._calls_by_name[record.name] + 1, When.BEFORE)

    @contextmanager
    def _in_call(self, record: CallRecord) -> Iterator[PresentCall]:
        """Add a call to the log, and make it the present call during the block."""
        place = self._place_before(record)
        name = place.call
        number = self._calls_by_name[name] = place.number
        log = self._log
        position = len(log.records)
        log.calls.append(name)
        log.records.append(record)
        call = PresentCall(name, number, record, position, self._time.clock, record.steps)
        self.call = call
        try:
            yield call
        finally:
            self.call = None
            self._end_call(call)

    def _end_call(self, call: PresentCall) -> None:
        run = self._execution.run
        log = self._log
        record = call.record
        contents = describe_request(record.name, run, record.steps)
        if log.clients is not None:
            record.note_contents(contents)
        elif contents:
            self._unshown_contents.append((record, contents))
        is_undisturbed = self._options.is_procedure and not (log.injected or log.clients)
        actions = run.actions[call.steps :] if is_undisturbed else ()
        if any(is_disturbance(run.model, each) for each in actions):
            log.last_change = call.name, record.site
        if (places := self._injector.place_list) is not None:
            # The time of a client's wait passes in `concurrently`.
            waited = 0 if record.client else self._time.clock - call.clock
            places.note_end_of_call(call.position, waited)

    def note_result(self, result: object) -> None:
        """Record the result of the present call, and visit the injection point after it."""
        __tracebackhide__ = True
        assert self.call is not None
        if self._lists_calls:  # the calls of the clients stand for the result of `concurrently`
            self.noted(None if method_of(self.call.record.name) == "concurrently" else result)
        if self._options.is_procedure and self._execution.step_count > self.call.steps:
            self._injector.visit(self.call.place(When.AFTER))

    def noted[T](self, result: T) -> T:
        """Return the result of the present call, and remember it if it is a failure."""
        assert self.call is not None
        record = self.call.record
        record.note_result(result, self._execution.kubectl.error, is_short=self._lists_calls)
        log = self._log
        has_waited = self.call.position + 1 < len(log.records) or self.second > record.second
        if record.client and has_waited and record.result and not record.injected:
            record.note_answer(len(log.records), self.second)
        has_verdict = isinstance(result, bool) or type(result).__module__.startswith("wavetank.")
        if has_verdict and not result:
            if (places := self._injector.place_list) is not None:
                places.note_failed_call()
            if record.result != NOTHING_TO_CHANGE:
                log.has_failed_call = True
                log.failed_calls.note_failure(record, record.error or repr(result))
        elif has_verdict:
            log.failed_calls.note_success(record)
        return result

    # Records.

    def record_here(self, name: str, caller: FrameType) -> CallRecord:
        """Return the record of what the procedure or its running task does in this frame."""
        if (clients := self._rule_run.running_clients) is not None:
            return self._record_of_task(clients, name, caller)
        stack = call_stack(caller, self._code)
        record = self.new_record(name, site_of(stack))
        record.stack = stack
        return record

    def _record_of_task(self, clients: Scheduler, name: str, caller: FrameType) -> CallRecord:
        task = clients.present.principal
        origin = clients.runtime.origin(caller)
        thread = task.name.partition(" of ")[0]
        client = clients.present.client
        # A library's thread counts as the client that it works for. Without one, it needs a name.
        is_thread = task.kind is TaskKind.THREAD and not (client and task.is_librarys_thread)
        record = self.new_record(name, site_of(origin.lines))
        record.stack = origin.stack
        record.client = client
        record.function = f"{origin.function}, {thread}" if is_thread else origin.function
        record.routine = origin.routine
        record.is_background = task.is_background
        return record

    def new_record(self, name: str, site: CallSite) -> CallRecord:
        """Return the record of a call that begins now."""
        is_of_fixture = self._rule_run.stage is Stage.FIXTURES or self._is_in_fixtures_task
        steps = self._execution.step_count
        home = self._log.file or self._rule_run.file
        return CallRecord(name, site, self.second, steps, is_of_fixture=is_of_fixture, home=home)

    @property
    def _is_in_fixtures_task(self) -> bool:
        clients = self._rule_run.clients
        task = clients and clients.running
        if task and (task.serves_fixture or task.kind is TaskKind.CONNECTION):
            return task.serves_fixture
        runtime = self._rule_run.runtime
        return runtime is not None and runtime.is_in_fixtures_coroutine

    # Remarks. A report lists them among the calls, but the search never reads them.

    @property
    def next_position(self) -> int:
        """The number of records in the log so far."""
        return len(self._log.records)

    def origin_of_remark(self, name: str, caller: FrameType) -> CallRecord:
        """Return a record with the present time and client, and the user's lines for this frame."""
        record = self.record_here(name, caller)
        runtime = self._rule_run.runtime
        if runtime is not None and runtime.has_had_tasks:
            # A library's task of asyncio has the user's lines that have created it.
            return evolve(record, site=site_of(runtime.origin(caller).lines))
        return record

    def add_remark(
        self, origin: CallRecord, topic: Topic, text: str, subject: str, position: int | None = None
    ) -> None:
        """Add a remark to the log, by default after the latest record."""
        position = self.next_position if position is None else position
        self._log.remarks.append(Remark.at(origin, topic, text, subject, position))

    # The events of the network.

    def pass_reply(self) -> None:
        """Pass the point at which a client can be cut off from the reply to the present call."""
        if self.call is not None and (clients := self._rule_run.running_clients) is not None:
            clients.interrupter.pass_cut_off_point(self.call.record, self.call.place(When.AFTER))

    def note_step(self) -> None:
        """Record which client, if any, is about to take an action."""
        if self.call is not None and self.call.record.client:
            self._log.client_calls[self._execution.step_count] = self.call.record

    def note_loss(self, *, is_reply: bool) -> None:
        """Record that the request of the present call, or its reply, does not arrive."""
        assert self.call is not None
        self._log.losses.append((self._execution.step_count, self.call.record, is_reply))

    def _pass_held_write_before(self, call: CallRecord) -> None:
        """Visit the injection point of a late write before a call, if the state was just read.

        Without that read, the point would be the same as the one after the last call.
        """
        __tracebackhide__ = True
        if self._injector.held_write is None:
            return
        if self._execution.reads.steps_before_last == self._execution.step_count:
            self._pass_held_write(self._place_before(call), call)
            self._note_start(call)

    def _pass_held_write(self, place: Place, call: CallRecord) -> None:
        """Perform the late write as a call of its own, if it is planned at this injection point."""
        __tracebackhide__ = True
        if (held := self._injector.take_late_write(place, call)) is not None:
            record = held.new_record(self.second, self._execution.step_count)
            with self._in_call(record):
                self._injector.record(Injection(place, Interruption.LATE_WRITE))
                held.perform(self._execution.checks, self._execution.kubectl, record, place.when)
