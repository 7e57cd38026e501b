"""One call of a user's rule: injects what is planned inside it, and ends it if it never returns.

The rule is ordinary Python, and no thread suspends it. Each method that it calls reports here
(``runtime/rule_calls.py``), and so does the fair schedule whenever time is about to pass. So do the
calls of a procedure's concurrent clients, which also pass through their scheduler.
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, nullcontext
from inspect import unwrap
from math import ceil
from types import FrameType
from typing import TYPE_CHECKING, Any, NamedTuple, NoReturn, TypeVar

from attrs import evolve

from wavetank.core.errors import BadInput
from wavetank.core.interrupts.deadlines import ExternalTimeout
from wavetank.core.interrupts.ending import ending_on_interrupt
from wavetank.core.runs.run import why_not_enabled
from wavetank.core.traces.disturbances import is_disturbance
from wavetank.core.traces.places import (
    DELAY_EVENTS,
    LOSS_EVENTS,
    RESTART_CALL,
    Injection,
    InjectionRecord,
    Interruption,
    Place,
    When,
    format_seconds,
)
from wavetank.model.cluster.clock import PassTime
from wavetank.model.interface import Action
from wavetank.stateful.calls.call_delays import may_be_late
from wavetank.stateful.calls.call_records import NOTHING_TO_CHANGE, CallRecord
from wavetank.stateful.calls.concurrency.call_texts import describe_request
from wavetank.stateful.calls.concurrency.finalizers import finalize_young_objects
from wavetank.stateful.calls.concurrency.origins import Origin
from wavetank.stateful.calls.concurrency.runtime import Runtime
from wavetank.stateful.calls.concurrency.scheduler import ClientOptions, Scheduler
from wavetank.stateful.calls.concurrency.tasks import TaskKind
from wavetank.stateful.calls.endless_loops import LoopDetector
from wavetank.stateful.calls.foreign_clocks import ForeignClockGuard
from wavetank.stateful.calls.late_writes import HeldWrite
from wavetank.stateful.calls.rule_errors import RuleErrors
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.calls.rule_places import PlaceList, early_repairs
from wavetank.stateful.calls.unwinding import Unwind, failure_of_exit, is_exit_expected
from wavetank.stateful.calls.user_clock import clock_of
from wavetank.stateful.options.rule_options import RuleOptions
from wavetank.stateful.pass_warnings import Unreached, is_plain_test, note_gap
from wavetank.stateful.runtime.callers import NotSimulated, users_line
from wavetank.stateful.runtime.repeatable import repeatable_randomness
from wavetank.stateful.runtime.run_status import RunPhase
from wavetank.stateful.user_code.call_sites import (
    STATE_READ,
    CallName,
    CallSite,
    call_stack,
    describe_injection,
    method_of,
    site_of,
)
from wavetank.stateful.user_code.snapshots import copy_containers, restore_point
from wavetank.stateful.user_code.user_source import place_of

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution

T = TypeVar("T")

CALLS_USERS_FUNCTIONS = True
"""Gives a rule that an installed package defines the simulated clock."""

_INTERRUPTS = (KeyboardInterrupt, ExternalTimeout)


class _Call(NamedTuple):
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
        return Place(self.name, self.number, when, second)


class RuleRun:
    """Runs a ``rule`` with the injections of a ``plan``, and records what happens in ``log``.

    An injection is left out if the rule does not reach its place, or if it is not possible there.
    ``began`` is the clock when it was called.
    A procedure ``has_process`` from its call until its tasks have ended.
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
        self._name = rule.__name__
        self._code = getattr(unwrap(rule), "__code__", None)
        self._options = options
        self._pending = list(plan)
        self._running = execution.running
        self.began = execution.time.clock
        self._first_step = len(execution.run.actions)
        self._call: _Call | None = None
        self._calls_by_name: Counter[str] = Counter()
        self._loops = LoopDetector(options)
        self._seconds_between_calls = 0
        self._unwind: Unwind | None = None
        self._runner: FrameType
        self._forced_exit = ExitStack()
        self._undo_cleanup: Callable[[], None] = lambda: None
        self._list: PlaceList | None = None
        self._unshown_contents: list[tuple[CallRecord, str]] = []
        self._repair_steps: Iterator[Action] = iter(())
        self._foreign_clocks = ForeignClockGuard(execution.time, self.stop)
        self._held: HeldWrite | None = None
        self.log = RuleLog()
        self._errors = RuleErrors(execution, rule, self.log)
        self.runtime = Runtime(execution, self) if options.is_procedure else None
        self.clients: Scheduler | None = None
        self.has_process = False

    # The rule.

    def run(self, function: Callable[..., T], arguments: dict[str, Any]) -> T | None:
        """Call the rule's function, and again after a kill."""
        __tracebackhide__ = True
        with ending_on_interrupt():
            return self._run(function, arguments)

    def _run(self, function: Callable[..., T], arguments: dict[str, Any]) -> T | None:
        __tracebackhide__ = True
        execution = self._execution
        self._begin_listing()
        is_procedure = self._options.is_procedure
        earlier = len(execution.calls.procedures)  # each of them has had other random values
        if is_procedure:
            execution.calls.note_procedure(self._name, self.log)
        watcher = execution.setup.watcher
        slice_limits = nullcontext() if watcher is None else watcher.despite_handlers()
        try:
            with execution.running_rule(self), clock_of(execution), ExitStack() as patches:
                patches.enter_context(slice_limits)
                if self.runtime is not None:
                    patches.enter_context(repeatable_randomness(earlier))
                    patches.enter_context(self._foreign_clocks)
                    patches.enter_context(self.runtime)
                    execution.machine._wavetank_start_servers(self.runtime)
                result = self._run_to_end(function, arguments)
        except BaseException as error:
            if self._errors.is_own(error):
                self._handle_own_error(error)
            raise
        self.log.seconds = execution.time.clock - self.began
        if is_procedure and self._name in vars(type(execution.machine)):  # else it is inherited
            self._note_effect()
        self.log.place_list = self._list
        return result

    def _note_effect(self) -> None:
        """A procedure that gives up at its first check is safe, but that shows nothing."""
        steps = len(self._execution.run.actions) - self._first_step
        has_acted = steps > len(self.log.injected) or bool(self.log.clients)
        gap = Unreached(
            f"the procedure {self._name} always returned before it changed anything or waited "
            f"({place_of(self._rule)}); check its conditions, or make it a @rule"
        )
        note_gap(self._execution.gaps, f"procedure {self._name}", "" if has_acted else gap)

    def _run_to_end(self, function: Callable[..., T], arguments: dict[str, Any]) -> T | None:
        __tracebackhide__ = True
        is_killed = any(each.event is Interruption.KILL for each in self._pending)
        unchanged = arguments
        if is_killed:  # a Bundle's values outlive the process, as the machine's attributes do
            unchanged = copy_containers(arguments, self._execution.arguments.bundles.results())
        try:
            with self._forced_exit:
                result = self._call_function(function, arguments)
            if self._unwind is None:  # it may have caught the exception
                self.check_deadline()
                return result
        except BaseException as raised:
            if self._unwind is None or isinstance(raised, _INTERRUPTS):
                raise
        unwind = self._unwind
        self._unwind = None
        if unwind.retried_line is not None:
            self.warn(
                "handler",
                f"retries in a loop that catches every exception, even Ctrl-C "
                f"({unwind.retried_line}); write `except Exception:`",
            )
        if (error := unwind.error) is not None:
            raise error.with_traceback(error.__traceback__ or unwind.origin or unwind.__traceback__)
        self._wait_for_restart()
        return self._run_to_end(function, unchanged)

    def _call_function(self, function: Callable[..., T], arguments: dict[str, Any]) -> T | None:
        __tracebackhide__ = True
        self._runner = sys._getframe()
        try:
            with self._as_process():
                return function(**arguments)
        except SystemExit as request:
            if not self._options.is_procedure:
                raise
            is_plain = is_plain_test(self._execution.machine)
            if is_plain and is_exit_expected(self._runner):
                raise
            if request.code not in (None, 0):
                raise failure_of_exit(request, is_plain_test=is_plain) from None
            return None

    @contextmanager
    def _as_process(self) -> Iterator[None]:
        """End a procedure's threads with the block. A failure that a library hid comes first."""
        __tracebackhide__ = True
        if self.runtime is None:
            yield
            return
        self.has_process = True
        try:
            yield
            if self.clients is not None and self._unwind is None:
                self.clients.wait_for_threads()
        finally:
            hidden = self.runtime.hidden_failure()
            self._end_process(self.runtime)
            if self.log.library_work:
                self._run_finalizers()
            if hidden is not None and not isinstance(sys.exception(), _INTERRUPTS):
                self.stop(hidden)

    def _end_process(self, runtime: Runtime) -> None:
        __tracebackhide__ = True
        try:
            if self.clients is not None:
                self.clients.close()
        finally:
            self.has_process = False
            self.clients = None
            runtime.end_process()

    def _run_finalizers(self) -> None:
        """Run those of the ended process now, while every call and wait is refused."""
        unwind = self._unwind
        self._unwind = Unwind(None, self._runner)
        try:
            finalize_young_objects()
        finally:
            self._unwind = unwind

    def _wait_for_restart(self) -> None:
        """Undo what ``finally`` blocks have stored, since a killed process runs none."""
        execution = self._execution
        self._undo_cleanup()
        if seconds := self._options.restart_after:
            with self._in_call(self._new_record(RESTART_CALL, ())) as call:
                execution.time.take_fair_steps(execution.time.timing.run_for(seconds))
                call.record.result = ""

    def stop(self, error: BaseException | None) -> NoReturn:
        """End the rule with an error that it cannot catch, or kill it."""
        __tracebackhide__ = True
        self._unwind = Unwind(error, self._runner)
        raise self._unwind

    def _continue_unwinding(self, caller: FrameType) -> None:
        __tracebackhide__ = True
        if (clients := self.running_clients) is not None:
            clients.refuse_if_abandoned(caller)
        if self._unwind is not None:
            self._unwind.raise_again(caller, self._forced_exit)

    @property
    def present_call(self) -> CallRecord | None:
        """The record of the call that a procedure, or one of its clients, is making."""
        return self._call.record if self._call and self._lists_calls else None

    @property
    def _lists_calls(self) -> bool:
        """Whether a report shows its calls."""
        return self.is_procedure or self._execution.phase is RunPhase.TEARDOWN

    @property
    def is_stopped(self) -> bool:
        """Whether :meth:`stop` is ending the rule."""
        return self._unwind is not None

    def raise_if_stopped(self) -> None:
        """Go on ending the rule, although a client has caught the exception."""
        __tracebackhide__ = True
        if self._unwind is not None:
            raise self._unwind

    def warn(self, key: str, problem: str) -> None:
        """Give a pass a warning, and a failure a line."""
        text = self.log.warnings.setdefault(key, f"{self._name} {problem}")
        self._execution.gaps[f"{key} in {self._name}"] = text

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
            if problem := self._loops.note_read(caller, self._runner):
                self.stop(AssertionError(f"it never finishes: {problem}"))

    def note_wait(self, caller: FrameType) -> None:
        """Record that a procedure or one of its tasks is about to depend on the others."""
        __tracebackhide__ = True
        self._continue_unwinding(caller)
        self._loops.note_progress()

    # Its concurrent clients.

    @property
    def scheduler(self) -> Scheduler:
        """The scheduler of a procedure's tasks. It begins at its first use, and never too late."""
        __tracebackhide__ = True
        assert self.runtime is not None
        if not self.has_process:
            self.raise_if_stopped()
            raise NotSimulated(
                f"{users_line(sys._getframe())}this waits for something of a run of {self._name} "
                "that has ended; create it in the procedure that uses it"
            )
        self.clients = self.clients or Scheduler(self._execution, self, self.runtime, self._runner)
        return self.clients

    def run_clients(
        self, functions: Sequence[Callable[[], object]], options: ClientOptions
    ) -> list[object]:
        """Run the functions of ``concurrently``, and return their results."""
        __tracebackhide__ = True
        for record, contents in self._unshown_contents:  # only the report of a race shows them
            record.note_contents(contents)
        return self.scheduler.run(functions, options)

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
        return self._options.within is not None

    @contextmanager
    def outside_call(self) -> Iterator[None]:
        """Put the present call aside, while other clients make theirs."""
        call = self._call
        self._call = None
        try:
            yield
        finally:
            self._call = call

    def read_in_client(self, read: Callable[[], T], caller: FrameType) -> T:
        """Read the state as a call of the running client, at which nothing can be injected."""
        __tracebackhide__ = True
        self._continue_unwinding(caller)
        record = self._begin_call(CallName(STATE_READ), caller)
        record.result = f"clock={self._execution.time.clock}"
        self.log.records.append(record)
        state = read()
        assert self.clients is not None
        self.clients.after_call(record)
        return state

    def planned_interruption(self, place: Place, *events: Interruption) -> Injection | None:
        """Return one of these events that is planned for a client's place, with any length."""
        planned = (each for each in self._pending if each.event in events)
        return next((each for each in planned if each.place.without_numbers() == place), None)

    def is_planned(self, injection: Injection) -> bool:
        """Return whether an injection is planned, and has not happened."""
        return injection in self._pending

    def record_turn(self, turn: Injection, origin: Origin) -> None:
        """Record that a task is about to run out of order, while the procedure waits."""
        waiting = self._new_record("concurrently()", site_of(origin.lines))
        self.record_interruption(turn, turn, self._call.record if self._call else waiting)

    def record_interruption(self, planned: Injection, actual: Injection, call: CallRecord) -> None:
        """Record that a client is about to be interrupted before or after a call."""
        record = evolve(call, injected=[], answered=None, interrupted=call)
        record.note_start(self._second, len(self._execution.run.actions))
        self.log.records.append(record)
        self._pending[self._pending.index(planned)] = actual
        self._record(actual, record)

    # Its calls.

    @property
    def is_in_own_code(self) -> bool:
        """Whether a call that is made now is the rule's, and not part of a call or an invariant."""
        clients = self.clients
        if self._call is not None or (clients and clients.is_scheduling and not clients.running):
            return False
        is_unwinding = clients is not None and (clients.is_abandoned or self._unwind)
        return self._execution.running == self._running or bool(is_unwinding)

    @property
    def is_procedures_step(self) -> bool:
        """Whether the run's last step is a procedure's own doing, and was not injected."""
        last = len(self._execution.run.actions) - 1
        is_injected = any(e.step == last and e.interruption is None for e in self.log.injected)
        return self._options.is_procedure and not is_injected

    @contextmanager
    def making_call(self, name: CallName, caller: FrameType) -> Iterator[CallRecord]:
        """Run the block as one call of the rule, after what is planned before it."""
        __tracebackhide__ = True
        self._continue_unwinding(caller)
        if self.is_procedure:
            self._foreign_clocks.look()
        record = self._begin_call(name, caller)
        try:
            self._pass_held_write_before(record)
            with self._in_call(record) as call:
                self._delay(call)
                place = call.place(When.BEFORE)
                while (fault := self._visit(place)) is not None:
                    self._execution.advance_within_call(fault)
                yield record
            self._pass_held_write(call.place(When.AFTER), record)
        except Exception as error:
            if self._options.is_procedure and self._errors.is_violation(error):
                self._unwind = Unwind(error, self._runner)
            else:
                record.result = f"raised {type(error).__name__}"
            raise
        except BaseException as error:  # such as Ctrl-C, which no handler may swallow
            if self._options.is_procedure and not isinstance(error, Unwind | SystemExit):
                self._unwind = Unwind(error, self._runner)
            raise
        if (clients := self.running_clients) is not None:
            clients.after_call(record)
        elif self.clients is not None and method_of(name) != "concurrently":
            self.clients.pass_procedures_point(record, When.AFTER)

    def _begin_call(self, name: CallName, caller: FrameType) -> CallRecord:
        """Return the record of a call, once it is its turn. End a rule that never finishes."""
        __tracebackhide__ = True
        if self.clients is None or self.clients.running is None:
            stack = call_stack(caller, self._code)
            self._check_progress(name, site_of(stack))
            record = evolve(self._new_record(str(name), site_of(stack)), stack=stack)
            if self.clients is not None and method_of(name) != "concurrently":
                self.clients.pass_procedures_point(record, When.BEFORE)
                record.note_start(self._second, len(self._execution.run.actions))
            return record
        assert self.runtime is not None
        self.check_deadline()
        self._loops.note_progress()
        task = self.clients.running.principal
        origin = self.runtime.origin(caller)
        thread = task.name.partition(" of ")[0]
        is_thread = task.kind is TaskKind.THREAD and not task.is_librarys_thread
        record = evolve(
            self._new_record(str(name), site_of(origin.lines)),
            stack=origin.stack,
            client=self.clients.running.client,
            function=f"{origin.function}, {thread}" if is_thread else origin.function,
            is_background=task.is_background,
        )
        self.clients.before_call(record, caller)
        record.note_start(self._second, len(self._execution.run.actions))
        return record

    def _delay(self, call: _Call) -> None:
        """Let the planned time pass before a call. It is no part of that call, and has no place."""
        __tracebackhide__ = True
        seconds = self._seconds_between_calls
        for each in tuple(self._pending):
            if each.event in DELAY_EVENTS and each.place == call.place(
                When.BEFORE, each.place.second
            ):
                self._record(each)
                seconds = each.place.second
                if each.event is Interruption.DELAYS:
                    self._seconds_between_calls = seconds
        if not (seconds and may_be_late(call.name)):
            return
        execution = self._execution
        self._call = None
        execution.time.take_fair_steps(execution.time.timing.run_for(seconds))
        self._call = call._replace(clock=execution.time.clock, steps=len(execution.run.actions))
        call.record.note_start(self._second, self._call.steps)

    @property
    def _second(self) -> float:
        return self._execution.time.now - self.began

    def _new_record(self, name: str, site: CallSite) -> CallRecord:
        return CallRecord(name, site, self._second, len(self._execution.run.actions))

    def _place_before(self, record: CallRecord) -> Place:
        """Return the first place of a call that is about to be made."""
        if (clients := self.running_clients) is not None:
            return clients.place_of(record, When.BEFORE)
        return Place(record.name, self._calls_by_name[record.name] + 1, When.BEFORE)

    @contextmanager
    def _in_call(self, record: CallRecord) -> Iterator[_Call]:
        execution = self._execution
        place = self._place_before(record)
        name = place.call
        number = self._calls_by_name[name] = place.number
        position = len(self.log.records)
        self.log.calls.append(name)
        self.log.records.append(record)
        self._call = call = _Call(
            name, number, record, position, execution.time.clock, record.steps
        )
        try:
            yield call
        finally:
            self._call = None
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
            if self._list is not None:  # the time of a client's wait passes in `concurrently`
                waited = 0 if record.client else execution.time.clock - call.clock
                self._list.note_end_of_call(position, waited)

    def note_result(self, result: object) -> None:
        """Visit the place after the present call."""
        __tracebackhide__ = True
        assert self._call is not None
        if self._lists_calls:
            self.noted(result)
        if self._options.is_procedure and len(self._execution.run.actions) > self._call.steps:
            self._visit(self._call.place(When.AFTER))

    def noted(self, result: T) -> T:
        """Return the result of the present call, and remember it if it is a failure."""
        assert self._call is not None
        record = self._call.record
        record.note_result(result, self._execution.kubectl.error, is_short=self._lists_calls)
        has_waited = self._call.position + 1 < len(self.log.records) or self._second > record.second
        if record.client and has_waited and record.result and not record.injected:
            record.note_answer(len(self.log.records), self._second)
        has_verdict = isinstance(result, bool) or type(result).__module__.startswith("wavetank.")
        if has_verdict and not result:
            if self._list is not None:
                self._list.note_failed_call()
            if record.result != NOTHING_TO_CHANGE:
                line = record.site[0].number
                reason = record.error or repr(result)
                self.log.failed_call = f"{record.name} on line {line} returned: {reason}"
        return result

    def before_time_passes(self, seconds: int) -> Action | int:
        """Return the fault that is planned for now, or else the seconds that may pass."""
        __tracebackhide__ = True
        call = self._call
        if call is None or self._execution.running != self._running:
            return seconds
        waited = self._execution.time.clock - call.clock
        if (fault := self._visit(call.place(When.DURING, waited))) is not None:
            return fault
        places = (each.place for each in self._pending)
        later = (each.second for each in places if each == call.place(When.DURING, each.second))
        return min((seconds, *(second - waited for second in later if second > waited)))

    def limit_jump(self, seconds: int) -> int:
        """Return how many idle seconds of a lease may pass at once, without losing a place."""
        return seconds if self._list is None else self._list.limit_jump(seconds, self._may_kill)

    def pass_time(self, seconds: int) -> Iterator[Action]:
        """Yield the steps of a wait that does not follow the fair schedule, with its faults."""
        while seconds > 0:
            step = self.before_time_passes(seconds)
            if not isinstance(step, Action):
                seconds -= step
                step = PassTime(step)
            yield step

    # The events of the network.

    @property
    def may_lose(self) -> bool:
        """Whether the present call may lose its request, its reply or its watch."""
        has_lost = any(map(self._has_happened, LOSS_EVENTS))
        return self._options.lost_replies and self._call is not None and not has_lost

    def offer(self, event: Interruption, when: When, second: int = 0, pause: float = 0) -> None:
        """Let the search try an event in the present call. The numbers are those of its place."""
        if self._list is not None and self._call is not None:
            self._list.offer(event, self._call.place(when), second, pause)

    def inject(self, event: Interruption, when: When) -> Place | None:
        """If an event is planned for the present call, record it, and return its place."""
        if self._call is None:
            return None
        place = self._call.place(when)
        for each in self._pending:
            if each.event is event and each.place.without_numbers() == place:
                self._record(each)
                return each.place
        return None

    def pass_reply(self) -> None:
        """Pass the point at which a client can be cut off from the reply to the present call."""
        if self._call is not None and (clients := self.running_clients) is not None:
            clients.pass_cut_off_point(self._call.record, self._call.place(When.AFTER))

    def note_step(self) -> None:
        """Record which client, if any, is about to take an action."""
        if self._call is not None and self._call.record.client:
            self.log.client_calls[len(self._execution.run.actions)] = self._call.record

    def note_loss(self, *, is_reply: bool) -> None:
        """Record that the request of the present call, or its reply, does not arrive."""
        assert self._call is not None
        self.log.losses.append((len(self._execution.run.actions), self._call.record, is_reply))

    def hold_write(self, send: Callable[[], object], seconds: float) -> None:
        """Keep the lost write of the present call, which may arrive within that many seconds."""
        assert self._call is not None
        self.log.has_held_write = True
        self._held = HeldWrite(send, self._call.record, self._execution.time.after(seconds))

    def _pass_held_write_before(self, call: CallRecord) -> None:
        """This place differs from that after the last call only by a read of the state."""
        __tracebackhide__ = True
        steps = len(self._execution.run.actions)
        if self._held is not None and self._execution.steps_before_read == steps:
            self._pass_held_write(self._place_before(call), call)
            call.note_start(self._second, len(self._execution.run.actions))

    def _pass_held_write(self, place: Place, call: CallRecord) -> None:
        """Let the held write arrive if that is planned here, or else list that it could."""
        __tracebackhide__ = True
        held = self._held
        if held is None or self._execution.time.now > held.deadline:
            return
        arrival = Injection(place, Interruption.LATE_WRITE)
        if arrival in self._pending:
            self._held = None
            record = held.new_record(self._second, len(self._execution.run.actions))
            with self._in_call(record):
                self._record(arrival)
                held.arrive(self._execution, record, place.when)
        elif self._list is not None:
            self._list.offer_late_write(arrival, (call.client, call.stack, place.when))

    # Injections.

    def _has_happened(self, interruption: Interruption) -> bool:
        return any(each.interruption is interruption for each in self.log.injected)

    @property
    def _may_kill(self) -> bool:
        is_allowed = self._options.restart_after is not None
        return is_allowed and not self._has_happened(Interruption.KILL)

    def _early_repairs(self) -> list[Action]:
        return early_repairs(self._execution, self._options, self.log.injected)

    def _trial_repair(self) -> Action | None:
        """Return a repair of the fault whose part in a failure this run tests."""
        healed = self._execution.calls.healed_fault
        if healed is None or not self.is_procedure:
            return None
        run = self._execution.run
        repairs = (each for each, fault in self._execution.time.held_repairs() if fault == healed)
        return next((e for e in repairs if why_not_enabled(run.model, run.state, e) is None), None)

    def _visit(self, place: Place) -> Action | None:
        """Return the next action of a place, or kill the rule, or list what is possible there."""
        __tracebackhide__ = True
        run = self._execution.run
        if place.when is not When.AFTER and (step := next(self._repair_steps, None)) is not None:
            return step
        if place.when is not When.AFTER and (repair := self._trial_repair()) is not None:
            return repair
        for each in (each for each in self._pending if each.place == place):
            if each.event is Interruption.REPAIR and (repairs := self._early_repairs()):
                self._record(each)
                self._repair_steps = self._execution.time.schedule.heal(repairs)
                return self._visit(place)
            if each.event is Interruption.KILL and self._may_kill:
                self._record(each)
                self._undo_cleanup = restore_point(self._execution.machine)
                self.stop(None)
            if isinstance(each.event, Interruption):
                continue
            if why_not_enabled(run.model, run.state, each.event) is None:
                self._record(each)
                return each.event
        if self._list is not None:
            assert self._call is not None
            position = self._call.position
            self._list.note(place, position, may_kill=self._may_kill)
        return None

    def _record(self, injection: Injection, call: CallRecord | None = None) -> None:
        """Record that an injection is about to happen, by default in the present call."""
        execution = self._execution
        if call is None:
            assert self._call is not None
            call = self._call.record
        is_second_run = self._has_happened(Interruption.KILL)
        call.injected.append(injection)
        text = describe_injection(injection, call.site, is_second_run=is_second_run)
        if call.is_interruption:
            text = call.describe_interruption()
        if injection.event is Interruption.KILL:
            text += f", and runs again {self._options.restart_after} s later"
        interruption = injection.event if isinstance(injection.event, Interruption) else None
        steps = len(execution.run.actions)
        source = tuple(map(str, call.site))
        self.log.injected.append(
            InjectionRecord(injection.place, steps, interruption, text, source)
        )
        if self.log.clients is not None:
            self.log.clients.note_injection()
        self._pending.remove(injection)
        if not self._pending:
            execution.calls.note_last_injection()
        self._begin_listing()

    def _begin_listing(self) -> None:
        """Places before the last injection belong to a run with fewer injections."""
        if self._execution.calls.lists_places and not self._pending:
            self._list = PlaceList(self._execution, self._options, self.log)

    # Failures.

    def check_deadline(self) -> None:
        """End a procedure that has taken longer than ``within``."""
        __tracebackhide__ = True
        absent = self.log.clients.absent_seconds if self.log.clients else 0
        seconds = self._execution.time.clock - self.began - ceil(absent)
        limit = self._options.within
        if limit is not None and seconds > limit:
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
