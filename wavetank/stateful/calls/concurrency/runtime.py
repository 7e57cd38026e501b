"""Runs the threads, event loops and sockets of a procedure as tasks of its scheduler."""

from __future__ import annotations

import asyncio
import gc
import sys
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import cached_property
from math import inf
from threading import Thread
from types import FrameType
from typing import TYPE_CHECKING, Any, NoReturn, Self

from wavetank.core.interception.event_loop import DeterministicEventLoop, patch_event_loops
from wavetank.core.interception.host_names import LOOPBACK, format_address
from wavetank.core.interception.patches import Patches
from wavetank.core.interception.polling import patch_polling
from wavetank.core.interception.sockets import Sockets
from wavetank.core.interception.thread_pools import ThreadPools
from wavetank.core.interception.thread_state import ThreadStates, real_thread_id
from wavetank.core.interception.threads import patch_threads
from wavetank.stateful.calls.concurrency.finalizers import silence_late_finalizers
from wavetank.stateful.calls.concurrency.origins import Origin
from wavetank.stateful.calls.concurrency.peers import ClientEnd, Peer
from wavetank.stateful.calls.concurrency.process_signals import patch_signals
from wavetank.stateful.calls.concurrency.real_process import patch_process
from wavetank.stateful.calls.concurrency.real_workers import RealWorkers, UnansweredLines
from wavetank.stateful.calls.concurrency.simulated_network import SimulatedNetwork
from wavetank.stateful.calls.concurrency.swallowed import FailedAssertions
from wavetank.stateful.calls.concurrency.tasks import Task, TaskKind
from wavetank.stateful.calls.concurrency.thread_owners import (
    forget_thread,
    note_imported_modules,
    possible_owners,
)
from wavetank.stateful.calls.concurrency.uncaught import AsyncioTasks, fails_test
from wavetank.stateful.calls.user_clock import loop_time, patches_of_test
from wavetank.stateful.runtime.callers import NotSimulated, is_called_by_user

if TYPE_CHECKING:
    from wavetank.stateful.calls.rule_run import RuleRun
    from wavetank.stateful.execution.execution import Execution

CALLS_USERS_FUNCTIONS = True
"""Gives a library's thread simulated time."""

STRAY_REQUEST = (
    "a request to a simulated server cannot be simulated: it comes from an invariant, from the "
    "condition of run_until, or from a thread that was started before the procedure; read "
    "self.state there, and create the library's client in the procedure"
)

CONNECTION_COST = 12
THREAD_COST = 6
WAIT_COST = 1
"""A library's typical work for each of these, as a number of a cluster's small steps."""


class Runtime(ExitStack):
    """The ``Threads`` of one run of a procedure. Its ``patches`` last as long as that.

    - ``numbers``: counts the tasks and their calls by name, also across a kill.
    - ``stale_variables``: those of modules that have held a thread when it was ended.
    """

    shortest_poll = 0.0

    def __init__(self, execution: Execution[Any], rule_run: RuleRun) -> None:
        super().__init__()
        self.patches = Patches()
        self.network = SimulatedNetwork(self, execution.allowed_addresses)
        self.numbers: Counter[str] = Counter()
        self.stale_variables: list[str] = []
        self.real_workers = RealWorkers(execution.test.state_of(UnansweredLines))
        self._execution = execution
        self._rule_run = rule_run
        self._real_thread = real_thread_id()
        self._connections: list[ClientEnd] = []
        self._coroutines: dict[asyncio.Task[Any], Origin] = {}
        self._pools = ThreadPools(self)
        self._asyncio_tasks: AsyncioTasks
        self._assertions: FailedAssertions

    def __enter__(self) -> Self:
        patches = self.enter_context(self.patches)
        if gc.isenabled():  # a finalizer would make its calls at a random moment of a later run
            gc.disable()
            patches.callback(gc.enable)
        note_imported_modules()
        sockets = Sockets(self, self.network)
        sockets.patch(patches)
        patch_threads(patches, self, self.real_workers.start_thread_of_module)
        self._pools.patch(patches)
        patch_polling(patches, sockets)
        patch_event_loops(patches, sockets)
        patch_process(self)
        patch_signals(self)
        self._asyncio_tasks = AsyncioTasks(patches, self._rule_run, self._counts_failures)
        self._assertions = FailedAssertions(patches, self._asyncio_tasks, self._counts_failures)
        return self

    def note_work(self, cost: int) -> None:
        """Add to the estimate of what the libraries have computed."""
        self._rule_run.log.note_library_work(cost)

    # What is simulated.

    def current_thread(self) -> object | None:
        """Return the running task or the procedure's run, or None on another real thread."""
        if real_thread_id() != self._real_thread:
            return None
        clients = self._rule_run.running_clients
        return self._rule_run if clients is None else clients.running

    def controls(self, caller: FrameType) -> bool:
        """Return whether the procedure or one of its tasks runs this frame, outside any call."""
        is_own = real_thread_id() == self._real_thread and self._rule_run.is_in_own_code
        return is_own and is_called_by_user(caller)

    @property
    def is_in_task(self) -> bool:
        """Whether a client or a thread is running, and not the procedure itself."""
        return self._rule_run.running_clients is not None

    @property
    def needs_schedule(self) -> bool:
        """Whether the search counts on controlling the caller's requests, to find their races."""
        clients = self._rule_run.running_clients
        is_client = clients is not None and clients.present.client != 0
        return is_client or bool(self.network.servers)

    def users_line(self) -> str:
        """Return the prefix for an error, such as ``test_lock.py:12: ``."""
        return f"{self.origin(sys._getframe(1)).lines[-1].position()}: "

    def refuse(self, problem: str) -> NoReturn:
        """End the test, because the caller does something that cannot be simulated."""
        __tracebackhide__ = True
        name = self._rule_run.scheduler.present.principal.name
        self._rule_run.stop(NotSimulated(f"{self.users_line()}{name} {problem}"))

    def origin(self, caller: FrameType) -> Origin:
        """Return where the user's code has caused what the running task does in this frame."""
        loop = asyncio._get_running_loop()
        coroutine = asyncio.current_task(loop) if loop else None
        inherited = self._coroutines.get(coroutine) if coroutine else None
        return self._rule_run.scheduler.present.origin_at(caller, inherited)

    # Threads.

    @cached_property
    def thread_states(self) -> ThreadStates:
        """Gives the tasks their identities as threads."""
        return ThreadStates(self.patches)

    def monotonic(self, reader: FrameType | None = None) -> float:
        """Return the time of an event loop."""
        return loop_time(self._execution, reader)

    def note_task(self, task: asyncio.Task[Any]) -> None:
        """Remember the lines that have created a task of asyncio."""
        if real_thread_id() == self._real_thread and self._rule_run.has_process:
            self._coroutines[task] = self.origin(sys._getframe(1))
            self._asyncio_tasks.add(task, sys._getframe(1))

    def wait(
        self,
        is_ready: Callable[[], object],
        timeout: float | None = None,
        *,
        reads_model: bool = False,
    ) -> bool:
        """Let the other tasks run until ``is_ready()`` or the timeout. Return whether it is."""
        __tracebackhide__ = True
        self._require_simulated_caller()
        self.note_work(WAIT_COST)
        seconds = inf if timeout is None else timeout
        return self._rule_run.scheduler.block(is_ready, seconds, reads_model=reads_model)

    def _require_simulated_caller(self) -> None:
        __tracebackhide__ = True
        is_own = self.is_in_task or self._rule_run.is_in_own_code
        if real_thread_id() != self._real_thread or not is_own:
            raise NotSimulated(STRAY_REQUEST)

    def start(self, function: Callable[[], object]) -> None:
        """Start a daemon thread of the running client."""
        __tracebackhide__ = True
        self.start_thread(Thread(target=function, daemon=True), lambda: None)

    def start_thread(self, thread: Thread, on_end: Callable[[], object]) -> None:
        """Run a thread as a task of the running client. It goes first."""
        __tracebackhide__ = True
        caller = sys._getframe(1)
        scheduler = self._rule_run.scheduler
        owners = list(possible_owners(scheduler.present.frames(caller)))

        def run() -> None:
            __tracebackhide__ = True
            try:
                with suppress(SystemExit):
                    thread.run()
            except Exception as error:
                if fails_test(error, "thread", self._rule_run):
                    raise
            finally:
                on_end()
                if scheduler.present.is_ending or self._rule_run.is_stopped:
                    self.stale_variables += forget_thread(thread, owners)

        self._rule_run.note_wait(caller)
        self.note_work(THREAD_COST)
        self._rule_run.log.has_threads = True
        scheduler.start_thread(thread, run, self.origin(caller))

    # Connections.

    def listen(self, port: int, serve: Callable[[Peer], object]) -> None:
        """Lead each connection to this port of the loopback address to a task with ``serve``."""
        self.network.servers[format_address((LOOPBACK, port))] = serve
        if (patches := patches_of_test()) is not None:
            silence_late_finalizers(patches)

    def open(
        self, serve: Callable[[Peer], object], address: tuple[str, int] = (LOOPBACK, 0)
    ) -> ClientEnd:
        """Return a connection whose other end ``serve`` gets."""
        self.note_work(CONNECTION_COST)
        self._connections.append(connection := ClientEnd(self, address, serve))
        return connection

    def hand_to_server(self, task: Task | None, serve: Callable[[], object]) -> Task:
        """Let a connection's task, or a new one, act for the caller."""
        __tracebackhide__ = True
        self._require_simulated_caller()
        caller = sys._getframe(1)
        self._rule_run.note_wait(caller)
        scheduler = self._rule_run.scheduler
        task = task or scheduler.add(TaskKind.CONNECTION, serve)
        task.act_for(scheduler.present, self.origin(caller))
        return task

    # Failures.

    def _counts_failures(self) -> bool:
        if real_thread_id() != self._real_thread or not self._rule_run.is_in_own_code:
            return False
        clients = self._rule_run.running_clients
        return not (self._rule_run.is_stopped or (clients and clients.present.is_ending))

    def raise_if_swallowed(self) -> None:
        """End the run if a library has caught a failed assertion, and gone on."""
        __tracebackhide__ = True
        if (error := self._assertions.swallowed_for_good()) is not None:
            self._rule_run.stop(error)

    def hidden_failure(self) -> BaseException | None:
        """Return an error that the user's code has not seen, and that explains any later one."""
        swallowed = self._assertions.take_unhandled()
        unretrieved = self._asyncio_tasks.take_failure()
        return unretrieved if swallowed is None else swallowed

    def end_process(self) -> None:
        """Let go of the connections, pools and loops of a procedure whose tasks have ended."""
        self._pools.forget_workers()
        for connection in self._connections:
            connection.end()
        for coroutine in self._coroutines:
            if isinstance(loop := coroutine.get_loop(), DeterministicEventLoop):
                loop.abandon()
        self._connections.clear()
        self._coroutines.clear()
