"""Runs the tasks of one call of ``concurrently``, one at a time.

A task runs until it waits or returns, and then the first one in the queue that can, unless a *turn*
of another is planned. Time passes only while none can. An *interruption* falls at a *switch point*,
just before or after a call, a read or a wait. A *switch* lets all other tasks go first, and a
*pause* also holds the whole client back while time passes. A client that is *cut off* goes on, but
its requests are held up (``clients/network.py``). The number of interruptions bounds the search,
and turns are free, as in context bounding (Musuvathi and Qadeer, PLDI 2007).
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, nullcontext
from math import inf
from types import FrameType
from typing import TYPE_CHECKING, Any, NamedTuple

from wavetank.core.traces.places import Injection, Interruption, Place, When
from wavetank.model.evolve import evolve
from wavetank.stateful.execution.call_records import CallRecord
from wavetank.stateful.execution.concurrency.blocking import BlockingGuard
from wavetank.stateful.execution.concurrency.client_log import Choice, ClientLog, SwitchPoint
from wavetank.stateful.execution.concurrency.leases import live_leases
from wavetank.stateful.execution.concurrency.pauses import Pauses
from wavetank.stateful.execution.concurrency.stalls import SpinDetector, StallDetector
from wavetank.stateful.execution.concurrency.tasks import Task, Wait, counters_in
from wavetank.stateful.execution.endless_loops import is_in_while_loop
from wavetank.stateful.execution.scripts import is_test_failure
from wavetank.stateful.user_code.call_sites import STATE_READ, method_of

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution
    from wavetank.stateful.execution.rule_run import RuleRun

MAX_POLLED_SECONDS = 600
"""For this long, a condition of the user's is evaluated each second, and not only after steps."""

_RENEWAL = "etcd.lease_keep_alive"


class ClientOptions(NamedTuple):
    """How ``concurrently`` was called.

    - ``pause``: the longest pause, or None for the default.
    - ``uses_results``: the procedure can tell which of two equal functions has returned what.
    - ``cut_off``: the longest time for which a client is cut off.
    """

    pause: float | None
    uses_results: bool
    cut_off: float = 0


class BackgroundTask:
    """A function that a client has started with ``in_background``."""

    def __init__(self, cancel: Callable[[], None]) -> None:
        self._cancel = cancel

    def cancel(self) -> None:
        """End the function, unless it has ended. Its ``finally`` blocks can call, but not wait."""
        __tracebackhide__ = True
        self._cancel()


class Scheduler:
    """``running`` is the task whose turn it is, or None between two turns.

    ``is_abandoned`` says that the run has failed, and that the remaining tasks are being unwound.
    ``origin`` has the lines that lead to the call of ``concurrently``.
    """

    def __init__(
        self, execution: Execution[Any], rule_run: RuleRun, log: ClientLog, options: ClientOptions
    ) -> None:
        self._execution = execution
        self._rule_run = rule_run
        self._log = log
        self._options = options
        self._own_call = rule_run.log.records[-1]
        self._queue: list[Task] = []
        self._keeps_turn: Task | None = None
        self._switched_from: Task | None = None
        self._calls: dict[Task, CallRecord] = {}
        self._numbers: Counter[str] = Counter()
        self._spins = SpinDetector()
        self._stalls = StallDetector(execution.time.now)
        self.pauses = Pauses(execution, log, options.pause)
        self.origin = self._own_call.stack
        self.running: Task | None = None
        self.is_abandoned = False

    def run(self, functions: Sequence[Callable[[], object]]) -> list[object]:
        """Return the results of the functions. The first exception of any task is raised here."""
        __tracebackhide__ = True
        execution = self._execution
        began = execution.time.now
        for function in functions:
            number = self._log.add_client()
            self._queue.append(Task(f"client {number}", number, function, is_background=False))
        clients = tuple(self._queue)
        raft = execution.time.raft_schedule
        guard = BlockingGuard(self._position_in_own_code, self._rule_run.stop)
        with nullcontext() if raft is None else raft.skipping_idle_ticks(), guard.watching():
            try:
                while self._queue:
                    self._take_turn(self._next())
            finally:
                self.pauses.end_all()
                self._abandon()
        self._log.note_duration(execution.time.now - began)
        return [each.result for each in clients]

    def _take_turn(self, task: Task) -> None:
        __tracebackhide__ = True
        self._resume(task)
        if task.has_ended and not task.is_background:
            self._stalls.note_progress(self._execution.time.now)
            while others := [each for each in self._queue if each.client == task.client]:
                self._end(others[0])
        self._rule_run.raise_if_stopped()
        checks = self._execution.checks
        if not checks.is_paused or checks.awaits_only_calls:
            self._execution.check_external_steps()

    def _resume(self, task: Task) -> None:
        __tracebackhide__ = True
        outer = self.running
        self.running = task
        try:
            with self._handing_over():
                task.resume()
        finally:
            self.running = outer
            if task.has_ended:
                self._queue.remove(task)

    def _end(self, task: Task) -> None:
        __tracebackhide__ = True
        if task.has_ended or task.is_ending:
            return
        task.begin_ending()
        if task is self.running:
            task.unwind(sys._getframe())
        self._resume(task)

    def _abandon(self) -> None:
        """Leave no task suspended. What they raise now is only a consequence of the failure."""
        self.is_abandoned = True
        while self._queue:
            try:
                self._end(self._queue[0])
            except BaseException as error:
                if not isinstance(error, Exception) and not is_test_failure(error):
                    raise

    @contextmanager
    def _handing_over(self) -> Iterator[None]:
        """Keep the state of the caller's present call from the tasks that run in the block."""
        with self._rule_run.outside_call(), self._execution.kubectl.for_other_client():
            yield

    def _position_in_own_code(self) -> int | None:
        task = self.running
        is_own = task is not None and task.is_current and self._rule_run.is_in_own_code
        return len(self._rule_run.log.records) if is_own else None

    # Who runs next.

    def _next(self) -> Task:
        """Return the task whose turn it is. Let time pass until there is one."""
        __tracebackhide__ = True
        execution = self._execution
        while True:
            self.pauses.end_due()
            if self._conditions():
                execution.time.step_until(self._have_all_woken, execution.time.now)
            if ready := self._ready():
                return self._choose(ready)
            if (stop := self._next_stop()) == inf:
                self._stop_in_deadlock()
            execution.time.step_until(self._has_one_woken, stop)

    def _stop_in_deadlock(self) -> None:
        """End a run in which each task waits for another."""
        __tracebackhide__ = True
        clients = sorted((e for e in self._queue if not e.is_background), key=lambda e: e.client)
        waits = (f"{each.name} blocks forever{each.describe_line()}" for each in clients)
        raise AssertionError(f"it never finishes: {', and '.join(waits)}")

    def _choose(self, ready: list[Task]) -> Task:
        """Return the task whose turn is planned. Or else return the first, and list the others."""
        kept = self._keeps_turn
        candidates = [each for each in ready if each is not self._switched_from] or ready
        self._keeps_turn = None
        self._switched_from = None
        if kept in ready:
            return kept
        first = min(candidates, key=lambda each: each.is_overtaken)
        if len(candidates) == 1:
            return first
        choice = Choice(self._log.count_choice(), first.name, self._rivals(first, candidates))
        for task in candidates:
            if self._rule_run.is_planned(turn := choice.turn_of(task.name)):
                self._rule_run.record_interruption(turn, turn, self._own_call)
                return task
        self._log.choices.append(choice)
        return first

    def _rivals(self, first: Task, candidates: list[Task]) -> tuple[str, ...]:
        """Return the names of the tasks that could change the run by going before the first."""
        distinct = [first]
        for task in candidates:
            is_mirror = not self._options.uses_results and any(map(task.is_twin_of, distinct))
            if task is not first and not is_mirror:
                distinct.append(task)
        return tuple(each.name for each in distinct[1:])

    def _unpaused(self) -> list[Task]:
        return [each for each in self._queue if not self.pauses.is_paused(each.client)]

    def _ready(self) -> list[Task]:
        now = self._execution.time.now
        return [each for each in self._unpaused() if each.is_due(now)]

    def _conditions(self) -> list[Wait]:
        waits = filter(None, (each.wait for each in self._unpaused()))
        return [each for each in waits if each.condition is not None and not each.is_met]

    def _has_one_woken(self) -> bool:
        return any([each.evaluate() for each in self._conditions()])  # noqa: C419

    def _have_all_woken(self) -> bool:
        return all([each.evaluate() for each in self._conditions()])  # noqa: C419

    def _next_stop(self) -> float:
        next_second = self._execution.time.clock + 1
        stops = [each.wait.deadline for each in self._unpaused() if each.wait is not None]
        stops += (each.end for each in self.pauses.active)
        if any(each.polled_until > next_second for each in self._conditions()):
            stops.append(next_second)
        return min(stops)

    def _move_to_end(self, task: Task) -> None:
        self._queue.remove(task)
        self._queue.append(task)

    # What the running task does.

    @property
    def _task(self) -> Task:
        assert self.running is not None
        return self.running

    def start(self, function: Callable[[], object]) -> BackgroundTask:
        """Add a background function to the running client. It runs next."""
        client = self._task.client
        self._numbers[f"tasks of {client}"] += 1
        name = f"background function {self._numbers[f'tasks of {client}']} of client {client}"
        task = Task(name, client, function, is_background=True)
        last = max(index for index, each in enumerate(self._queue) if each.client == client)
        self._queue.insert(last + 1, task)
        return BackgroundTask(lambda: self._end(task))

    def wait(
        self, condition: Callable[[], object] | None, deadline: float, *, is_users: bool
    ) -> bool:
        """Let the others run until the condition is true or the time has come. Return which."""
        __tracebackhide__ = True
        task = self._task
        now = self._execution.time.now
        self._log.note_duration(deadline - now)
        self._spins.note_wait(task)
        wait = Wait(deadline, condition, now + MAX_POLLED_SECONDS if is_users else -inf)
        if is_users:
            self._stalls.note_clock_read(now)
        self._move_to_end(task)
        self._suspend(wait)
        if not wait.is_met and task in self._calls:
            self.pauses.note_timeout(self._calls[task])
        return wait.is_met

    def block(self, is_ready: Callable[[], object], seconds: float) -> bool:
        """Wait for another task, as on a lock. That is no call. Return whether it is ready."""
        __tracebackhide__ = True
        task = self._task
        time = self._execution.time
        deadline = inf if seconds == inf else time.after(seconds)
        while not is_ready() and time.now < deadline:
            self._move_to_end(task)
            self._suspend(Wait(deadline, is_ready, -inf))
        return bool(is_ready())

    def _suspend(self, wait: Wait | None = None) -> None:
        __tracebackhide__ = True
        with self._handing_over():
            self._task.suspend(wait)

    def note_clock_read(self) -> None:
        """Record that the running task has read the clock."""
        if not self._task.is_background:
            self._stalls.note_clock_read(self._execution.time.now)

    def last_call(self) -> CallRecord | None:
        """Return the latest call or read of the running task."""
        return self._calls.get(self._task)

    def refuse_if_abandoned(self, caller: FrameType) -> None:
        """Keep the ``finally`` blocks of the remaining tasks from changing a failed run."""
        __tracebackhide__ = True
        if self.is_abandoned:
            self._task.unwind(caller)

    def before_call(self, call: CallRecord, caller: FrameType) -> None:
        """Pass the switch point before a call of the running task."""
        __tracebackhide__ = True
        task = self._task
        previous = self._calls.get(task)
        self._calls[task] = call
        if previous is not None:  # a read has its result only by now
            self._check_progress(previous, caller)
        self._numbers[self._name_in_places(call)] += 1
        self._pass_point(call, When.BEFORE)
        if call.name != STATE_READ:
            self.pass_cut_off_point(call, self.place_of(call, When.BEFORE))

    def after_call(self, call: CallRecord) -> None:
        """Pass the switch point after it. The user's records lack its outcome until it returns."""
        __tracebackhide__ = True
        for each in live_leases(self._execution):
            self._log.note_duration(each.seconds)
        self.pauses.note_call_of(call.client)
        if call.name == STATE_READ:
            self.note_clock_read()
        self._pass_point(call, When.AFTER)

    def _name_in_places(self, call: CallRecord) -> str:
        """It has no arguments, since those may be random, or depend on the schedule."""
        return f"{method_of(call.name)} in {self._task.name}"

    def place_of(self, call: CallRecord, when: When) -> Place:
        """Return a place of the running task's present call."""
        name = self._name_in_places(call)
        return Place(name, self._numbers[name], when)

    def _pass_point(self, call: CallRecord, when: When) -> None:
        """Interrupt the running task if that is planned here, or else list that it could be."""
        __tracebackhide__ = True
        task = self._task
        if task.is_ending:
            return
        self.pauses.note_point((task.name, call.stack, when))
        place = self.place_of(call, when)
        planned = self._rule_run.planned_interruption(
            place, Interruption.SWITCH, Interruption.PAUSE
        )
        if planned is not None and planned.event is Interruption.PAUSE:
            seconds = self.pauses.allowed(planned.place.pause)
            happening = Injection(evolve(place, pause=seconds), Interruption.PAUSE)
            self._interrupt(planned, happening if seconds > 0 else None, call)
        elif planned is not None:
            self._interrupt(planned, planned, call)
        else:
            if self._conditions() or (when is When.BEFORE and self._has_unchecked_variables):
                self._let_scheduler_look(when)
            is_renewal = when is When.BEFORE and method_of(call.name) == _RENEWAL
            pause = self.pauses.longest_possible(is_renewal=is_renewal and not task.is_background)
            may_switch = len(self._ready()) > 1
            self._log.points.append(SwitchPoint(place, call.stack, may_switch, pause))

    def pass_cut_off_point(self, call: CallRecord, place: Place) -> None:
        """Cut the running client off if that is planned here, or else list that it could be."""
        longest = self._options.cut_off
        if not longest or self._log.cut_offs or self._task.is_ending:
            return
        planned = self._rule_run.planned_interruption(place, Interruption.CUT_OFF)
        if planned is None:
            self._log.points.append(SwitchPoint(place, call.stack, cut_off=longest))
            return
        seconds = min(planned.place.pause, longest)  # a trace may be older than the argument
        actual = Injection(evolve(planned.place, pause=seconds), Interruption.CUT_OFF)
        self._rule_run.record_interruption(planned, actual, call)
        cut_off = self.pauses.begin(Interruption.CUT_OFF, self._task.client, seconds)
        cut_off.fails_quickly = bool(planned.place.second)

    @property
    def _has_unchecked_variables(self) -> bool:
        """Whether the steps of a call would check no invariant, since another is in flight."""
        execution = self._execution
        return execution.checks.awaits_only_calls and bool(execution.own_invariants.invariants)

    def _let_scheduler_look(self, when: When) -> None:
        """Let it evaluate invariants and conditions. The running task keeps its turn."""
        __tracebackhide__ = True
        task = self._task
        self._queue.remove(task)
        self._queue.insert(0, task)
        self._keeps_turn = task
        self._suspend_at(when)

    def _suspend_at(self, when: When) -> None:
        __tracebackhide__ = True
        with ExitStack() as unchecked:
            if when is When.AFTER:
                unchecked.enter_context(self._execution.checks.as_one_step())
            self._suspend()

    def _interrupt(self, planned: Injection, actual: Injection | None, call: CallRecord) -> None:
        __tracebackhide__ = True
        task = self._task
        actual = actual or Injection(evolve(planned.place, pause=0), Interruption.SWITCH)
        self._rule_run.record_interruption(planned, actual, call)
        held = [task]
        if actual.event is Interruption.PAUSE:
            self.pauses.begin(Interruption.PAUSE, task.client, actual.place.pause)
            held += (each for each in self._queue if each.client == task.client and each != task)
        else:
            self._switched_from = task
        for each in held:
            each.note_overtaken()
            self._move_to_end(each)
        self._suspend_at(planned.place.when)

    def _check_progress(self, call: CallRecord, caller: FrameType) -> None:
        """Slow down a task that spins, and end the run if no client would ever finish."""
        __tracebackhide__ = True
        task = self._task
        now = self._execution.time.now
        if self.pauses.active or self._rule_run.has_deadline:
            self._stalls.note_progress(now)
        elif not task.is_ending:
            self._stalls.note_call(task, call, counters_in(task.frames(caller)), now)
            if not task.is_background:
                self._stop_if_stuck(caller)
        if seconds := self._spins.seconds_for(task, call):
            self._move_to_end(task)
            self._suspend(Wait(now + seconds))

    def _stop_if_stuck(self, caller: FrameType) -> None:
        __tracebackhide__ = True
        stalls = self._stalls
        now = self._execution.time.now
        if not all(stalls.is_repeating(each, self._calls.get(each)) for each in self._queue):
            return
        clients = sorted((e for e in self._queue if not e.is_background), key=lambda e: e.client)
        lease = max((each.seconds for each in live_leases(self._execution)), default=0)
        is_idle = stalls.is_idle(clients, now, lease) and all(
            is_in_while_loop(each.present_frames(caller)) for each in self._queue
        )
        if not (is_idle or stalls.is_endless(clients, now)):
            return
        self._log.stuck.extend(self._calls[each] for each in clients)
        names = " and ".join(each.name for each in clients)
        verb = "waits" if len(clients) == 1 else "wait"
        self._rule_run.stop(AssertionError(f"it never finishes: {names} {verb} forever"))
