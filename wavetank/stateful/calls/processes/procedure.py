"""Runs a procedure as a process: starts it, ends it, and kills it."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from contextvars import copy_context
from functools import partial
from types import FrameType
from typing import TYPE_CHECKING, Any, NoReturn

from wavetank.stateful.calls.concurrency.finalizers import finalize_young_objects
from wavetank.stateful.calls.concurrency.left_tasks import close_coroutine_of
from wavetank.stateful.calls.concurrency.runtime import Runtime
from wavetank.stateful.calls.concurrency.scheduler import Scheduler
from wavetank.stateful.calls.concurrency.tasks import TaskKind
from wavetank.stateful.calls.foreign_clocks import ForeignClockGuard
from wavetank.stateful.calls.processes.asserted_variables import describe_asserted_variable
from wavetank.stateful.calls.processes.exit_handlers import run_exit_handlers
from wavetank.stateful.calls.processes.killed_code import KilledCode
from wavetank.stateful.calls.processes.processes import Processes
from wavetank.stateful.calls.unwinding import INTERRUPTS
from wavetank.stateful.module_state.fresh_runs import running_procedure
from wavetank.stateful.module_state.savepoints import files_of_class
from wavetank.stateful.module_state.sharing import Sharing, sharing_of_test
from wavetank.stateful.runtime.callers import NotSimulated, users_line
from wavetank.stateful.runtime.repeatable import repeatable_randomness
from wavetank.stateful.user_code.snapshots import restore_point

if TYPE_CHECKING:
    from wavetank.stateful.calls.procedure_run import ProcedureRun
    from wavetank.stateful.execution.execution import Execution


CALLS_USERS_FUNCTIONS = True
"""Gives a procedure that an installed package defines the simulated clock."""


class ProcedureProcess:
    """The process of one call of a procedure, also after a restart. It lasts as ``patches`` do.

    - ``clients``: the scheduler of its tasks, once it has needed one.
    - ``is_alive``: from its start until its tasks have ended.
    - ``is_killed``: from a kill until then.
    """

    def __init__(
        self, execution: Execution[Any], rule_run: ProcedureRun, patches: ExitStack
    ) -> None:
        self._execution = execution
        self._machine = execution.machine
        self._kubectl = execution.kubectl
        self._rule_run = rule_run
        self._stopper = rule_run.stopper
        self.killed_code = KilledCode()
        self.clients: Scheduler | None = None
        self.is_alive = False
        self.is_killed = False
        modules = patches.enter_context(running_procedure())
        modules.note_files([rule_run.file, *files_of_class(type(execution.machine))])
        seed = len(execution.calls.procedures) - 1  # each earlier one has had other random values
        self._processes = Processes(modules, patches.enter_context(repeatable_randomness(seed)))
        self.runtime = Runtime(execution, rule_run, self._processes)
        self.foreign_clocks = ForeignClockGuard(execution.time, self._stopper.stop)

    def start_runtime(self, patches: ExitStack) -> None:
        """Patch the standard library, and start the servers."""
        patches.enter_context(self.foreign_clocks)
        patches.enter_context(self.runtime)
        self._machine._wavetank_start_servers(self.runtime)
        patches.callback(self._end_killed_code)

    def begin_scheduling(self) -> Scheduler:
        """Return the scheduler. It begins at its first use, and never too late."""
        __tracebackhide__ = True
        if not self.is_alive:
            self._stopper.raise_if_stopped()
            raise NotSimulated(
                f"{users_line(sys._getframe())}this waits for something of a run of "
                f"{self._rule_run.name} that has ended; create it in the code that uses it"
            )
        if self.clients is None:
            self.clients = Scheduler(self._execution, self._rule_run)
        return self.clients

    def note_clock_read(self, caller: FrameType) -> None:
        """Record that the procedure reads the clock."""
        __tracebackhide__ = True
        self.foreign_clocks.note_simulated_read()
        if self.clients is not None and self.clients.running:
            self.clients.watchdog.note_clock_read()
        self._rule_run.calls.note_read(caller)

    def fork(self, functions: Iterable[object], *, may_kill: bool) -> None:
        """Prepare the processes of the clients that have these functions."""
        self.runtime.prepare_clients()
        if may_kill:
            self.runtime.prepare_kills()
        self._processes.fork(self._sharing(functions, self._stopper.runner))

    def _sharing(
        self, functions: Iterable[object] = (), runner: FrameType | None = None
    ) -> Callable[[], Sharing]:
        """Return a function that finds what these clients share, or else what outlives a kill."""
        return partial(sharing_of_test, self._processes.modules, self._machine, functions, runner)

    def call[T](self, function: Callable[[], T], *, will_be_killed: bool) -> T | None:
        """Call the procedure's function, with context variables of its own."""
        __tracebackhide__ = True
        with self._running(will_be_killed=will_be_killed):
            if not will_be_killed:
                return copy_context().run(self._main, function)
            with self._kubectl.for_other_client():
                result = self.killed_code.call_haltable(partial(self._main, function))
            self._stopper.raise_if_stopped()
            return result

    def call_part(self, function: Callable[[], object], *, will_be_killed: bool) -> None:
        """Call a test function between its fixtures. A kill ends only what that has begun."""
        __tracebackhide__ = True
        outer = self._stopper.runner
        try:
            if will_be_killed:
                self._call_killable_part(function)
            else:
                self._run_part(function)
        finally:
            self._run_from(outer)
            hidden = self.runtime.hidden_failure()
            if hidden is not None and not isinstance(sys.exception(), INTERRUPTS):
                self._stopper.stop(hidden)

    def _call_killable_part(self, function: Callable[[], object]) -> None:
        __tracebackhide__ = True
        with self._processes.killable_part(self._sharing()) as undo:
            with self._kubectl.for_other_client():
                self.killed_code.call_haltable(partial(self._run_part, function))
            if self.is_killed:
                if self.clients is not None:
                    self.clients.lifetimes.kill_function()
                self.runtime.halt_coroutines_of_function()
                self.runtime.release_locks_of(self._rule_run)
                undo(self.clients.lifetimes.users_frames() if self.clients else ())
                self.is_killed = False
        self._stopper.raise_if_stopped()

    def _run_part(self, function: Callable[[], object]) -> None:
        __tracebackhide__ = True
        self._run_from(sys._getframe())
        function()

    def _run_from(self, runner: FrameType) -> None:
        """Record that the procedure's code now runs below this frame, on the caller's greenlet."""
        self._stopper.begin(runner)
        if self.clients is not None:
            self.clients.procedure.stand_for_caller(runner)

    def _main[T](self, function: Callable[[], T]) -> T:
        __tracebackhide__ = True
        self._stopper.begin(sys._getframe())
        try:
            result = function()
        except SystemExit:
            self._exit()
            raise
        self._exit()
        return result

    def _exit(self) -> None:
        __tracebackhide__ = True
        if self._stopper.is_stopped:
            return
        if self.clients is None:
            run_exit_handlers(self._processes.procedure)
        else:
            self.clients.lifetimes.exit(self._processes.procedure)

    @contextmanager
    def _running(self, *, will_be_killed: bool) -> Iterator[None]:
        """Keep the process alive during the block. A failure that a library hid comes first."""
        __tracebackhide__ = True
        self._processes.begin(self._sharing() if will_be_killed else None)
        self.is_alive = True
        try:
            yield
        finally:
            hidden = self.runtime.hidden_failure()
            self._end()
            if not self.killed_code.halted:
                self._run_finalizers(has_garbage=bool(self._rule_run.log.library_work))
            if hidden is not None and not isinstance(sys.exception(), INTERRUPTS):
                self._stopper.stop(hidden)

    def _end(self) -> None:
        __tracebackhide__ = True
        runtime = self.runtime
        try:
            if self.clients is not None:
                self.clients.close(is_killed=self.is_killed)
        finally:
            self.is_alive = False
            self.clients = None
            if self.is_killed:
                runtime.release_locks_of(self._rule_run)
            self._processes.end(is_killed=self.is_killed, has_had_tasks=runtime.has_had_tasks)
            runtime.end_process(is_killed=self.is_killed)
            self.is_killed = False
        if problem := describe_asserted_variable(self._processes.changed, self._rule_run.file):
            self._rule_run.warn("variable", problem)

    def _run_finalizers(self, *, has_garbage: bool) -> None:
        """Run the finalizers of the ended processes now, while every call and wait is refused."""
        self._close_dead_tasks()
        with warnings.catch_warnings(action="ignore"), self._stopper.refusing_calls():
            self._processes.drop_ended()
            if has_garbage:
                finalize_young_objects()
        self._close_dead_tasks()  # those that the finalizers have created

    def _close_dead_tasks(self) -> None:
        tasks = self.runtime.left_tasks.take_dead()
        if not tasks:
            return
        with self._without_effect():
            for task in tasks:
                with self._stopper.refusing_calls():
                    close_coroutine_of(task)
            self.runtime.end_process()
            for task in self.runtime.left_tasks.take_dead():  # the finally blocks created them
                close_coroutine_of(task)

    @contextmanager
    def _without_effect(self) -> Iterator[None]:
        """Undo what the code of an ended process stores in the block, and drop its warnings."""
        with warnings.catch_warnings(action="ignore"), ExitStack() as stack:
            stack.callback(restore_point(self._machine))
            stack.enter_context(self._processes.without_effect())
            stack.enter_context(self._kubectl.for_other_client())
            yield

    # Kills.

    @property
    def client_restart(self) -> float | None:
        """The seconds after which the running client would restart, if it can be killed alone."""
        clients = self._rule_run.running_clients
        return clients.options.restart_after if clients and clients.present.client else None

    def kill(self) -> NoReturn:
        """End the process of the running client or else of the procedure, which then runs again."""
        __tracebackhide__ = True
        if self.clients is not None and (seconds := self.client_restart) is not None:
            self.clients.lifetimes.kill_client(seconds)
        self.is_killed = True
        self._stopper.stop(None)

    def halt_if_killed(self) -> None:
        """Keep the exception of a kill from reaching the user's code."""
        __tracebackhide__ = True
        task = self.clients.running if self.clients else None
        if task is None and self.is_killed:
            self.killed_code.halt_procedure()
        elif task and task.kind is not TaskKind.CONNECTION and (task.is_killed or self.is_killed):
            task.halt()

    def _end_killed_code(self) -> None:
        if not self.killed_code.halted:
            return
        with warnings.catch_warnings(action="ignore"), ExitStack() as stack:
            stack.callback(self._run_finalizers, has_garbage=True)
            stack.callback(self.runtime.end_process)
            self.unwind_killed_code()

    def unwind_killed_code(self) -> None:
        """Let killed code end. Undo what its ``finally`` blocks store, and refuse their calls."""
        if not self.killed_code.halted:
            return
        with self._without_effect(), ExitStack() as stack:
            while self.killed_code.halted:
                stack.callback(self._unwind_halted, self.killed_code.halted.pop())

    def _unwind_halted(self, resume: Callable[[], object]) -> None:
        with self._stopper.refusing_calls() as unwind:
            try:
                resume()
            except INTERRUPTS:
                raise
            except BaseException:  # it follows from a refused call
                pass
        if self._rule_run.injector.has_killed:
            self._rule_run.warn_of_handler(unwind)
