"""Follows the progress of a scheduler's tasks, and ends a run in which no client would finish."""

from __future__ import annotations

from types import FrameType
from typing import TYPE_CHECKING, Any

from wavetank.stateful.calls.call_records import CallRecord
from wavetank.stateful.calls.concurrency.client_log import ClientLog
from wavetank.stateful.calls.concurrency.leases import live_leases
from wavetank.stateful.calls.concurrency.quiet_waits import may_end_quiet_wait
from wavetank.stateful.calls.concurrency.runaways import Limit
from wavetank.stateful.calls.concurrency.stalls import (
    MAX_QUIET_SECONDS,
    SpinDetector,
    StallDetector,
    clients_among,
)
from wavetank.stateful.calls.concurrency.tasks import Task, counters_in

if TYPE_CHECKING:
    from wavetank.stateful.calls.concurrency.scheduler import Scheduler
    from wavetank.stateful.calls.procedure_run import ProcedureRun
    from wavetank.stateful.execution.execution import Execution


class Watchdog:
    """Watches the tasks in the ``queue`` of a ``scheduler``.

    ``spins`` slows down those that never wait, and ``stalls`` counts what they repeat.
    """

    def __init__(
        self,
        execution: Execution[Any],
        rule_run: ProcedureRun,
        scheduler: Scheduler,
        queue: list[Task],
        log: ClientLog,
    ) -> None:
        self._execution = execution
        self._time = execution.time
        self._rule_run = rule_run
        self._scheduler = scheduler
        self._queue = queue
        self._log = log
        self.spins = SpinDetector(rule_run.began)
        self.stalls = StallDetector(self._time.now)
        self._calls: dict[Task, CallRecord] = {}
        self._waits_without_call = 0

    # What the running task does.

    def note_clock_read(self) -> None:
        """Record that the running task has read the clock."""
        if not self._scheduler.present.is_background:
            self.stalls.note_news(self._time.now)

    def note_local_wait(self) -> None:
        """Record that the running task waits as on a lock or a socket, which is no call."""
        __tracebackhide__ = True
        self._waits_without_call += 1
        self._scheduler.runtime.check_limit(Limit.WAITS, self._waits_without_call)

    def last_call(self, task: Task) -> CallRecord | None:
        """Return the latest call or read of a task."""
        return self._calls.get(task)

    def note_procedures_call(self) -> None:
        """Record that the procedure itself begins a call."""
        self._waits_without_call = 0

    def note_call(self, call: CallRecord, caller: FrameType) -> None:
        """Record that the running task begins a call."""
        __tracebackhide__ = True
        task = self._scheduler.present.principal
        self._waits_without_call = 0
        previous = self._calls.get(task)
        self._calls[task] = call
        if previous is not None:  # a read has its result only by now
            self._check_progress(previous, caller)

    def _check_progress(self, call: CallRecord, caller: FrameType) -> None:
        """Slow down a task that spins, and end the run if no client would ever finish."""
        __tracebackhide__ = True
        task = self._scheduler.present
        principal = task.principal
        now = self._time.now
        if self._is_open_ended() and not task.is_ending:
            # Reading variables is slow, and only the clients of `concurrently` are judged by them.
            is_judged = self._scheduler.runs_clients and not principal.is_background
            counters = counters_in(principal.present_frames(caller)) if is_judged else ()
            self.stalls.note_call(principal, call, counters, now)
            if not task.is_background:
                self._stop_if_stuck(caller)
        if seconds := self.spins.seconds_for(principal, call, now):
            self._scheduler.slow_down(seconds)

    def _stop_if_stuck(self, caller: FrameType) -> None:
        __tracebackhide__ = True
        now = self._time.now
        if not self.stalls.are_stuck(self._queue, self._calls, caller, now, self._longest_lease()):
            return
        clients = clients_among(self._queue)
        self._log.stuck.extend(self._calls[each] for each in clients)
        names = " and ".join(each.name for each in clients)
        verb = "waits" if len(clients) == 1 else "wait"
        self._rule_run.stop(AssertionError(f"it never finishes: {names} {verb} forever"))

    # While all tasks wait.

    def is_deadlock(self) -> bool:
        """Return whether the clients have blocked for so long that they would never finish."""
        __tracebackhide__ = True
        clients = clients_among(self._queue)
        is_stuck = self._is_open_ended() and self.stalls.is_blocked_forever(clients, self._time.now)
        return is_stuck and not self.may_cluster_end_wait()

    def may_cluster_end_wait(self) -> bool:
        """Return whether a task waits for the cluster, which time alone will still change."""
        quiet_seconds = self.stalls.quiet_seconds(self._time.now)
        is_watched = self._scheduler.waits_for_model
        return is_watched and may_end_quiet_wait(self._execution, quiet_seconds)

    def has_time_left(self) -> bool:
        """Return whether the procedure has a ``within``. If that has passed, end the procedure."""
        __tracebackhide__ = True
        self._rule_run.check_deadline()
        return self._rule_run.has_deadline

    def longest_quiet_wait(self) -> int:
        """Return the seconds for which all may wait without a deadline."""
        return MAX_QUIET_SECONDS + self._longest_lease()

    def _longest_lease(self) -> int:
        return max((each.seconds for each in live_leases(self._execution)), default=0)

    def _is_open_ended(self) -> bool:
        """Return whether nothing but the clients themselves ends the wait for them."""
        is_open = not (self._scheduler.has_timed_end or self._rule_run.has_deadline)
        if not is_open:
            self._rule_run.check_deadline()
            self.stalls.note_progress(self._time.now)
        return is_open
