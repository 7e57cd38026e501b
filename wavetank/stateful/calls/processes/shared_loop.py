"""Runs an asynchronous test function on the event loop of its fixtures.

A kill ends only the function's tasks. The loop and the fixtures' tasks survive it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine
from contextvars import ContextVar, copy_context
from typing import Any

from wavetank.core.context_variables import with_own_variables
from wavetank.stateful.calls.concurrency.left_tasks import close_coroutine_of

CALLS_USERS_FUNCTIONS = True
"""Simulates the loop while this module runs it."""

_FUNCTION_CALL: ContextVar[object | None] = ContextVar("function call", default=None)
"""Marks the tasks and timers that one call of the function has created."""


class SharedLoop:
    """The running loop, with the context variables that the fixtures have set."""

    def __init__(self) -> None:
        self._loop: Any = asyncio.get_running_loop()
        self._context = copy_context()
        self._call: object | None = None

    @property
    def is_in_fixtures_task(self) -> bool:
        """Whether the caller runs on the loop, and is no part of the function."""
        return asyncio._get_running_loop() is self._loop and _FUNCTION_CALL.get() is None

    def run(self, function: Coroutine[Any, Any, object]) -> None:
        """Run the loop until the function has ended."""
        __tracebackhide__ = True
        call = self._call = object()
        context = with_own_variables(self._context)
        context.run(_FUNCTION_CALL.set, call)

        def stop(_: object) -> None:
            if self._call is call:
                self._loop.stop()

        task = self._loop.create_task(function, context=context)
        task.add_done_callback(stop)
        try:
            self._loop.run_forever()
        finally:
            if self._call is call:
                self._call = None
            else:  # it was killed, and is unwound now that the run has its verdict
                self._close_tasks(call)
        task.result()

    def halt_function(self) -> None:
        """Let no task or timer of the killed function go on, and let the loop run again."""
        call = self._call
        self._call = None
        self._loop._thread_id = None
        self._drop_callbacks(call, self._tasks_of(call))

    def _drop_callbacks(self, call: object, tasks: list[asyncio.Task[Any]]) -> None:
        # Other callbacks stay: a connection that the function has opened may serve a fixture.
        for task in tasks:
            _stop_waiting(task)
        for handle in self._loop._ready:
            if any(getattr(handle._callback, "__self__", None) is each for each in tasks):
                handle.cancel()
        for timer in self._loop._scheduled:
            if timer.get_context().get(_FUNCTION_CALL) is call:
                timer.cancel()

    def _tasks_of(self, call: object) -> list[asyncio.Task[Any]]:
        tasks = asyncio.all_tasks(self._loop)
        return [each for each in tasks if each.get_context().get(_FUNCTION_CALL) is call]

    def _close_tasks(self, call: object) -> None:
        # The plugin that closes the loop would wait for these tasks forever.
        tasks = self._tasks_of(call)
        for task in tasks:
            close_coroutine_of(task)
            asyncio.Future.cancel(task)
        self._drop_callbacks(call, tasks)


def _stop_waiting(task: Any) -> None:
    future = task._fut_waiter
    callbacks = getattr(future, "_callbacks", None) or ()
    for callback, _ in list(callbacks):
        if getattr(callback, "__self__", None) is task:
            future.remove_done_callback(callback)
