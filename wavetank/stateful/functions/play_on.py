"""The time after a test function has returned, in which its claims are decided."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from threading import Thread
from typing import Any

from wavetank.invariants.deadlines.timers import has_cluster_changed
from wavetank.stateful.calls.rule_run import RuleRun
from wavetank.stateful.calls.stages import Stage
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.execution.faults import heal_faults
from wavetank.stateful.options.definitions import MachineKind
from wavetank.stateful.user_code.call_sites import AFTER_FUNCTION, CallName, SourceLine

CALLS_USERS_FUNCTIONS = True
"""Makes the threads that run the event loops of fixtures simulated ones."""

QUIET_SECONDS = 120
"""While threads run, a cluster is idle once it has not changed for this long."""

QUIET_SECONDS_WITH_FAULTS = 480
"""That time while a fault is in place. The pods of a lost node are evicted after 350 seconds."""

SECONDS_FOR_THREADS = 600
"""The longest wait for the non-daemon threads that a function has left running."""

SECONDS_PER_LOOK = 60

MAX_SECONDS = 3600
"""Threads may keep a cluster changing forever."""

HEALING = "heal()"


def wait_for_threads(rule_run: RuleRun) -> None:
    """Let those that the function has started do their work, while the fixtures are in place."""
    __tracebackhide__ = True
    rule_run.enter(Stage.PLAY_ON)
    if rule_run.clients is not None:
        rule_run.clients.lifetimes.wait_for_threads_of_function(SECONDS_FOR_THREADS)


def play_on(execution: Execution[Any], rule_run: RuleRun, line: SourceLine) -> None:
    """Wait until the cluster is idle, with its faults. That is one more call, with injections."""
    __tracebackhide__ = True
    if execution.definitions.kind is MachineKind.CLUSTER:
        execution.time.schedule.order = execution.order_after_function
    with running_loops(rule_run), _as_call(rule_run, AFTER_FUNCTION, line):
        rule_run.log.state_after_function = execution.run.state
        _wait_until_idle(execution, rule_run)


def heal(execution: Execution[Any], rule_run: RuleRun, line: SourceLine) -> None:
    """End the faults that are in place, and wait until the cluster is idle."""
    __tracebackhide__ = True
    rule_run.enter(Stage.FIXTURES)
    if any(execution.time.held_repairs()):
        with running_loops(rule_run), _as_call(rule_run, HEALING, line):
            heal_faults(execution, None, ())
            _wait_until_idle(execution, rule_run)


@contextmanager
def _as_call(rule_run: RuleRun, name: str, line: SourceLine) -> Iterator[None]:
    __tracebackhide__ = True
    with rule_run.calls.making_call(CallName(name), sys._getframe(), (line,)) as record:
        record.result = ""
        yield


@contextmanager
def running_loops(rule_run: RuleRun) -> Iterator[None]:
    """Let the tasks that an asynchronous fixture has started go on, as its threads do."""
    __tracebackhide__ = True
    assert rule_run.runtime is not None
    with ExitStack() as stack:
        for loop in rule_run.runtime.idle_loops():
            thread = Thread(target=loop.run_forever, daemon=True)
            thread.start()
            stack.enter_context(_stopping(loop, thread, rule_run))
        yield


@contextmanager
def _stopping(loop: Any, thread: Thread, rule_run: RuleRun) -> Iterator[None]:
    """Even after a failure, the fixture needs its loop for its teardown."""
    __tracebackhide__ = True
    with ExitStack() as stack:
        try:
            yield
        except BaseException:
            stack.enter_context(rule_run.unrecorded())
            raise
        finally:
            loop.call_soon_threadsafe(loop.stop)
            thread.join()


def _wait_until_idle(execution: Execution[Any], rule_run: RuleRun) -> None:
    """Threads run only while the procedure waits in their scheduler, and have their own timers."""
    __tracebackhide__ = True
    time = execution.time
    if rule_run.clients is None or not rule_run.clients.has_threads:
        time.play_out()
    elif execution.definitions.kind is not MachineKind.CLUSTER:
        time.sleep(SECONDS_PER_LOOK)
    else:
        _wait_until_quiet(execution)
    execution.check_last_action()  # the claims end before the procedure returns


def _wait_until_quiet(execution: Execution[Any]) -> None:
    __tracebackhide__ = True
    time = execution.time
    began = changed = time.clock
    while time.clock < began + MAX_SECONDS:
        quiet = QUIET_SECONDS_WITH_FAULTS if any(time.held_repairs()) else QUIET_SECONDS
        if time.clock >= max(changed + quiet, time.last_open_deadline()):
            return
        before = execution.plane
        time.run_for(SECONDS_PER_LOOK)
        if has_cluster_changed(before, execution.plane):
            changed = time.clock
    time.run_for(max(time.last_open_deadline() - time.clock, 0))
