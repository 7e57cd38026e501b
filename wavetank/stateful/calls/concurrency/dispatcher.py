"""Decides which task has the next turn, and lets time pass while no task can run.

A task ends its turn by suspending itself, which returns to the scheduler's loop. That loop asks for
the next task. Normally the model first takes the steps that may end other waits, and then the
interrupter chooses among the ready tasks. The turn that has ended can overrule that in three ways:

- A *hand-over* names the successor, which runs before the model takes a step. A client's threads
  and connections wake each other, and until all of them wait, that is still the client's turn:
  the search has no choice there. A new thread also gets its first turn in this way.
- A *look* is a hand-over of a task to itself, but the model does take its steps. At a switch point,
  the task thus learns which other tasks could run, and keeps its turn.
- A *switch* leaves the task out of the next choice, unless no other task is ready.

A successor that is not ready loses its privilege.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING

from wavetank.stateful.calls.concurrency.stalls import deadlock_error
from wavetank.stateful.calls.concurrency.tasks import Task, TaskKind, Wait
from wavetank.stateful.calls.processes.processes import Process
from wavetank.stateful.calls.processes.signals import ring_alarm

if TYPE_CHECKING:
    from wavetank.stateful.calls.concurrency.scheduler import Scheduler
    from wavetank.stateful.execution.simulated_time import SimulatedTime

TIMEOUT_DELAY = 2**-10
"""The seconds after a pause at which a timeout from within it fires, unless the response comes."""


class Dispatcher:
    """Chooses among the tasks in the ``queue`` of a ``scheduler``."""

    def __init__(self, scheduler: Scheduler, queue: list[Task], time: SimulatedTime) -> None:
        self._scheduler = scheduler
        self._queue = queue
        self._runtime = scheduler.runtime
        self._time = time
        self._successor: Task | None = None
        self._looking: Task | None = None
        self._switched_from: Task | None = None

    # The end of a turn.

    def hand_over_to(self, task: Task) -> None:
        """Make a task the successor."""
        self._successor = task

    def hand_over_from(self, task: Task) -> None:
        """Choose a successor in the same client, if a task has blocked, ended or served a call."""
        is_blocked = task.has_ended or (task.wait is not None and task.wait.is_local)
        hands_over = task.kind is TaskKind.CONNECTION or (
            is_blocked and task.kind is not TaskKind.BACKGROUND
        )
        if hands_over and self._successor is None and not task.is_overtaken:
            others = (each for each in self.ready_tasks() if each is not task)
            own = [each for each in others if each.client == task.client and not each.is_overtaken]
            connections = [each for each in own if each.sender is task]
            senders = [each for each in own if each is task.sender]
            self._successor = next(iter((*connections, *senders, *own)), None)

    def has_handed_over(self, task: Task) -> bool:
        """Return whether the task whose turn has ended has another task as its successor."""
        return self._successor not in (None, task)

    def begin_look(self, task: Task) -> None:
        """Give the next turn back to a task, after the model has taken its steps."""
        self._successor = task
        self._looking = task

    def end_look(self) -> None:
        """Record that the looking task has its turn back."""
        self._looking = None

    def switch_from(self, task: Task) -> None:
        """Leave a task out of the next choice."""
        self._switched_from = task

    # The next turn.

    def next_task(self, stop_at: float) -> Task | None:
        """Let time pass until a task has the turn, and return that task, or None at ``stop_at``."""
        __tracebackhide__ = True
        time = self._time
        scheduler = self._scheduler
        successor = self._successor
        self._successor = None
        while time.now < stop_at:
            for client in scheduler.pauses.end_due():
                self.defer_timeouts(client, 0)
                scheduler.watchdog.spins.note_pause(client, time.now)
            for process in self._processes_with_alarm():
                ring_alarm(process, time.now)
            is_handed_over = successor is not None and successor is not self._looking
            if self.waits_on_model() and not is_handed_over:
                time.step_until(self._have_all_woken, time.now)
            if ready := self.ready_tasks():
                candidates = [each for each in ready if each is not self._switched_from] or ready
                self._switched_from = None
                if successor in ready:
                    return successor
                return scheduler.interrupter.choose_turn(candidates)
            self._let_time_pass(stop_at)
        return None

    def ready_tasks(self) -> list[Task]:
        """Return the tasks that could run now, in the order of the queue."""
        now = self._time.now
        return [each for each in self._unpaused() if each.is_due(now)]

    def waits_on_model(self) -> list[Wait]:
        """Return the waits that a step of the model can end."""
        waits = filter(None, (each.wait for each in self._unpaused()))
        return [e for e in waits if e.condition is not None and not (e.is_met or e.is_local)]

    def _unpaused(self) -> list[Task]:
        pauses = self._scheduler.pauses
        tasks = (each for each in self._queue if not each.has_ended)
        if not pauses.active:
            return list(tasks)
        return [each for each in tasks if each.serves_all or not pauses.is_paused(each.client)]

    # Time.

    def defer_timeouts(self, client: int, seconds: float) -> None:
        """Let no request time out only because its own client is held up for so much longer."""
        for task in self._queue:
            if task.client == client and task.sender is not None:
                task.sender.defer_timeouts(self._time.now, seconds + TIMEOUT_DELAY)

    def _let_time_pass(self, stop_at: float) -> None:
        """Take steps until a task can go on. End a run in which no client would ever finish."""
        __tracebackhide__ = True
        workers = self._runtime.real_workers
        if workers.answer_in_time(self._unpaused(), self._wake_from_outside):
            return
        time = self._time
        watchdog = self._scheduler.watchdog
        stop = min((*self._wake_up_times(), stop_at))
        if watchdog.is_deadlock():
            raise deadlock_error(self._queue, self._runtime.processes.stale_variables)
        if stop < inf:
            time.step_until(self._has_one_woken, stop)
            return
        limit = time.now + watchdog.longest_quiet_wait()
        has_woken = self.waits_on_model() and time.step_until(self._has_one_woken, limit)
        has_time_left = not has_woken and self.waits_on_model() and watchdog.has_time_left()
        goes_on = has_woken or has_time_left or watchdog.may_cluster_end_wait()
        if not (goes_on or workers.answer(self._wake_from_outside)):
            raise deadlock_error(self._queue, self._runtime.processes.stale_variables)

    def _wake_up_times(self) -> list[float]:
        """Return the times at which a wait or a pause ends, an alarm rings, or a poll is due."""
        next_second = self._time.clock + 1
        times = [each.wait.deadline for each in self._unpaused() if each.wait is not None]
        times += (each.end for each in self._scheduler.pauses.active)
        times += (each.alarm[0] for each in self._processes_with_alarm())
        if any(each.polled_until > next_second for each in self.waits_on_model()):
            times.append(next_second)
        return times

    def _processes_with_alarm(self) -> list[Process]:
        """Return the processes that have an alarm, and whose main threads wait for their turn."""
        processes = (each.process for each in self._queue if not each.has_ended)
        return [each for each in processes if each is not None and each.alarm[0] < inf]

    def _wake_from_outside(self) -> bool:
        """Return whether a task can go on, after what real threads and processes have done."""
        self._scheduler.lifetimes.wake_blocked(self._scheduler.procedure)
        return bool(self.ready_tasks())

    # Each condition records its result, so these two evaluate all of them.

    def _has_one_woken(self) -> bool:
        return any([each.evaluate() for each in self.waits_on_model()])  # noqa: C419

    def _have_all_woken(self) -> bool:
        return all([each.evaluate() for each in self.waits_on_model()])  # noqa: C419
