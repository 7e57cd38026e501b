"""Stands in for the calls of grpcio's blocking channels, and for the thread of their callbacks."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from types import TracebackType
from typing import Any, Self

import grpc

from wavetank.stateful.calls.user_clock import present_execution
from wavetank.stateful.libraries.etcd_service import Status
from wavetank.stateful.libraries.grpc_calls import (
    CANCELLED,
    DEADLINE_EXCEEDED,
    OK,
    ClientEnd,
    log_or_raise,
)

CALLS_USERS_FUNCTIONS = True
"""A callback may be a library's code, so its waits are simulated."""

_COLLECTED = Status("CANCELLED", "Cancelled upon garbage collection!")


def run_callback(callback: Callable[[], object]) -> None:
    """Call a function on a channel's thread, which survives its errors."""
    __tracebackhide__ = True
    try:
        callback()
    except Exception as error:
        log_or_raise(error, "Exception in callback")


class Callbacks:
    """Runs the callbacks of a channel's calls one after another, on a thread of each client."""

    def __init__(self) -> None:
        self._pending: dict[object, dict[ClientEnd, list[Callable[[], object]]]] = {}

    def add(self, end: ClientEnd, callback: Callable[[], object]) -> None:
        """Run a function when the call has ended."""
        __tracebackhide__ = True
        execution = present_execution()
        clients = execution and execution.running_clients
        process = end.runtime.processes.of_client(clients.present.client if clients else 0)
        has_thread = process in self._pending
        self._pending.setdefault(process, {}).setdefault(end, []).append(callback)
        if not has_thread:
            end.runtime.start(partial(self._run, process))

    def _run(self, process: object) -> None:
        __tracebackhide__ = True
        pending = self._pending[process]
        try:
            while pending:
                ended = next(filter(ClientEnd.has_ended, pending), None)
                if ended is None:
                    _wait_for_any(pending)
                else:
                    for callback in pending.pop(ended):
                        run_callback(callback)
        finally:
            del self._pending[process]


def _wait_for_any(pending: dict[ClientEnd, Any]) -> None:
    """Wait until one of the calls ends, or another is added."""
    __tracebackhide__ = True
    ends = list(pending)
    timed = [each for each in ends if each.seconds_left is not None]
    first = min(timed, key=lambda each: each.seconds_left or 0, default=ends[0])

    def has_changed() -> bool:
        return len(pending) > len(ends) or any(each.has_ended() for each in ends)

    with ExitStack() as waits:
        for end in timed:
            waits.enter_context(end.awaited())
        if not first.runtime.wait(has_changed, first.seconds_left):
            first.end(DEADLINE_EXCEEDED)


class RpcCall(grpc.RpcError, grpc.Call, grpc.Future):  # type: ignore[misc]
    """As in grpcio, a call is also its future, the iterator of its responses, and its error."""

    def __init__(self, end: ClientEnd, callbacks: Callbacks) -> None:
        super().__init__()
        self._end = end
        self._callbacks = callbacks

    def __del__(self) -> None:
        if hasattr(self, "_end"):  # copy and pickle fail in the constructor
            self._end.end(_COLLECTED)

    def __repr__(self) -> str:
        return self._end.describe()

    __str__ = __repr__

    def _wait(self, is_ready: Callable[[], bool], timeout: float | None = None) -> None:
        """Wait for a condition that the end of the call makes true."""
        __tracebackhide__ = True
        end = self._end
        if is_ready() and not end.runtime.controls(sys._getframe()):
            return
        seconds_left = end.seconds_left
        with end.awaited():
            if timeout is not None and (seconds_left is None or timeout < seconds_left):
                if not end.runtime.wait(is_ready, timeout):
                    raise grpc.FutureTimeoutError
            elif not end.runtime.wait(is_ready, seconds_left):
                end.end(DEADLINE_EXCEEDED)

    def _final_status(self, timeout: float | None = None) -> Status:
        __tracebackhide__ = True
        self._wait(self._end.has_ended, timeout)
        assert self._end.status is not None
        return self._end.status

    # The iterator.

    def __iter__(self) -> Iterator[Any]:
        return self

    def __next__(self) -> Any:
        __tracebackhide__ = True
        end = self._end
        with end.awaited():
            self._wait(end.has_news)
            response = end.take()
        if response is not None:
            return response
        if end.status == OK:
            raise StopIteration
        raise self

    next = __next__

    # grpc.Future.

    def result(self, timeout: float | None = None) -> Any:
        """Wait for the response."""
        __tracebackhide__ = True
        if self.exception(timeout) is not None:
            raise self
        return self._end.only_response

    def exception(self, timeout: float | None = None) -> Self | None:
        """Wait for the end, and return the error, if any."""
        __tracebackhide__ = True
        status = self._final_status(timeout)
        if status == CANCELLED:
            raise grpc.FutureCancelledError
        return None if status == OK else self

    def traceback(self, timeout: float | None = None) -> TracebackType | None:
        """Wait for the end, and return the traceback of the error, if any."""
        __tracebackhide__ = True
        try:
            self.result(timeout)
        except grpc.RpcError as error:
            traceback: TracebackType | None = error.__traceback__
            return traceback
        return None

    def done(self) -> bool:
        """Return whether the call has ended. A loop that polls this lets the others run."""
        __tracebackhide__ = True
        end = self._end
        if not end.has_ended() and end.runtime.controls(sys._getframe(1)):
            end.runtime.wait(end.has_ended, 0)
        return end.has_ended()

    def running(self) -> bool:
        """Return whether the call has yet to end."""
        __tracebackhide__ = True
        return not self.done()

    is_active = running

    def cancel(self) -> bool:
        """End the call, and return whether it was running."""
        return not self._end.has_ended() and self._end.end(CANCELLED)

    def cancelled(self) -> bool:
        """Return whether :meth:`cancel` has ended the call."""
        return self._end.status == CANCELLED

    def add_done_callback(self, fn: Callable[[Self], object]) -> None:
        """Pass the call to a function when it has ended, which may be now."""
        __tracebackhide__ = True
        if not self.add_callback(partial(fn, self)):
            fn(self)

    # grpc.Call.

    def add_callback(self, callback: Callable[[], object]) -> bool:
        """Call a function when the call ends. Return False if it has ended."""
        __tracebackhide__ = True
        if self._end.has_ended():
            return False
        self._callbacks.add(self._end, callback)
        return True

    def time_remaining(self) -> float | None:
        """Return the seconds until the deadline, if there is one."""
        return self._end.seconds_left

    def code(self) -> Any:
        """Wait for the end, and return its ``StatusCode``."""
        __tracebackhide__ = True
        return grpc.StatusCode[self._final_status().code]

    def details(self) -> str:
        """Wait for the end, and return its message."""
        __tracebackhide__ = True
        return self._final_status().message

    debug_error_string = details

    def initial_metadata(self) -> tuple[()]:
        """Wait for the first response. etcd sends no metadata."""
        __tracebackhide__ = True
        self._wait(self._end.has_metadata)
        return ()

    def trailing_metadata(self) -> tuple[()]:
        """Wait for the end."""
        __tracebackhide__ = True
        self._final_status()
        return ()
