"""The time after a test function has returned, in which its claims are decided."""

from __future__ import annotations

import sys
from asyncio import AbstractEventLoop
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from threading import Thread
from typing import TYPE_CHECKING, Any

from wavetank.invariants.deadlines.timers import has_cluster_changed
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.execution.faults import heal_faults
from wavetank.stateful.options.definitions import MachineKind
from wavetank.stateful.user_code.call_sites import AFTER_FUNCTION, CallName, SourceLine

if TYPE_CHECKING:
    from wavetank.stateful.functions.run import FunctionRun

CALLS_USERS_FUNCTIONS = True
"""Makes the threads that run the event loops of fixtures simulated ones."""

QUIET_SECONDS = 120
"""While threads run, a cluster is idle once it has not changed for this long."""

QUIET_SECONDS_WITH_FAULTS = 480
"""The quiet time while a fault is in place. The pods of a lost node are evicted after 350 s."""

SECONDS_PER_LOOK = 60

MAX_SECONDS = 3600
"""The longest wait, since threads may keep a cluster changing forever."""

HEALING = "heal()"


class PlayOn:
    """Lets time pass in a function's ``run``. Reports show each wait as a call on that ``line``."""

    def __init__(self, execution: Execution[Any], run: FunctionRun, line: SourceLine) -> None:
        self._execution = execution
        self._time = execution.time
        self._run = run
        self._line = line

    def wait_with_faults(self) -> None:
        """Wait until the cluster is idle. The search injects into this call as into any other."""
        __tracebackhide__ = True
        self._time.begin_planned_order()
        with self.running_loops(), self._as_call(AFTER_FUNCTION):
            self._run.log.state_after_function = self._execution.state
            self._wait_until_idle()

    def heal(self) -> None:
        """End the faults that are in place, and wait until the cluster is idle."""
        __tracebackhide__ = True
        if any(self._time.held_repairs()):
            with self.running_loops(), self._as_call(HEALING):
                heal_faults(self._execution, None, ())
                self._wait_until_idle()

    @contextmanager
    def _as_call(self, name: str) -> Iterator[None]:
        __tracebackhide__ = True
        with self._run.calls.making_call(CallName(name), sys._getframe(), (self._line,)) as record:
            record.result = ""
            yield

    @contextmanager
    def running_loops(self) -> Iterator[None]:
        """Let the tasks that an asynchronous fixture has started go on, as its threads do."""
        __tracebackhide__ = True
        with ExitStack() as stack:
            for loop in self._run.runtime.idle_loops():
                thread = Thread(target=loop.run_forever, daemon=True)
                thread.start()
                stack.enter_context(self._stopping(loop, thread))
            yield

    @contextmanager
    def _stopping(self, loop: AbstractEventLoop, thread: Thread) -> Iterator[None]:
        """Stop a loop after the block. Even after a failure, its fixture's teardown needs it."""
        __tracebackhide__ = True
        with ExitStack() as stack:
            try:
                yield
            except BaseException:
                stack.enter_context(self._run.unrecorded())
                raise
            finally:
                loop.call_soon_threadsafe(loop.stop)
                thread.join()

    def _wait_until_idle(self) -> None:
        __tracebackhide__ = True
        # Threads run only while the procedure waits in their scheduler, and have their own timers.
        clients = self._run.clients
        if clients is None or not clients.has_threads:
            self._time.play_out()
        elif self._execution.kind is not MachineKind.CLUSTER:
            self._time.sleep(SECONDS_PER_LOOK)
        else:
            self._wait_until_quiet()
        self._execution.check_last_action()  # the claims end before the procedure returns

    def _wait_until_quiet(self) -> None:
        __tracebackhide__ = True
        time = self._time
        began = changed = time.clock
        while time.clock < began + MAX_SECONDS:
            quiet = QUIET_SECONDS_WITH_FAULTS if any(time.held_repairs()) else QUIET_SECONDS
            if time.clock >= max(changed + quiet, time.last_open_deadline()):
                return
            before = self._execution.plane
            time.run_for(SECONDS_PER_LOOK)
            if has_cluster_changed(before, self._execution.plane):
                changed = time.clock
        time.run_for(max(time.last_open_deadline() - time.clock, 0))
