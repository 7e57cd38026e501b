"""Closes the coroutines that an ended process has left unfinished.

Python would otherwise close them at any later moment, and report what their ``finally`` blocks
raise without an event loop, or that they were never awaited.
"""

from __future__ import annotations

import asyncio
from typing import Any

from wavetank.core.interception.event_loop import DeterministicEventLoop
from wavetank.stateful.calls.unwinding import INTERRUPTS, MAX_CALLS_WHILE_UNWINDING


class LeftTasks:
    """The tasks of asyncio that a procedure, its threads and its clients have created."""

    def __init__(self) -> None:
        self._may_go_on: dict[asyncio.Task[Any], bool] = {}

    def add(self, task: asyncio.Task[Any], *, may_go_on: bool) -> None:
        """Remember a task. It ``may_go_on`` if a later procedure could run its loop again."""
        self._may_go_on[task] = may_go_on

    def abandon_loops(self, *, is_killed: bool) -> None:
        """Record that the process has ended."""
        for task in self._may_go_on:
            if isinstance(loop := task.get_loop(), DeterministicEventLoop):
                loop.abandon()
        if is_killed:
            self._may_go_on = dict.fromkeys(self._may_go_on, False)

    def take_dead(self) -> list[asyncio.Task[Any]]:
        """Return the unfinished tasks that nothing will run again. Forget all."""
        dead = [each for each in self._may_go_on if self._is_dead(each)]
        self._may_go_on.clear()
        return dead

    def _is_dead(self, task: asyncio.Task[Any]) -> bool:
        loop = task.get_loop()
        has_lost_loop = isinstance(loop, DeterministicEventLoop) and not self._may_go_on[task]
        return not task.done() and (loop.is_closed() or has_lost_loop)


def close_coroutine_of(task: asyncio.Task[Any]) -> None:
    """Close a task's coroutine in the task's context, and ignore what it raises."""
    task.get_context().run(_close, task.get_coro())


def _close(coroutine: Any) -> None:
    # Each `await` in a `finally` block makes `close` raise, and suspends it again.
    for _ in range(MAX_CALLS_WHILE_UNWINDING):
        try:
            coroutine.close()
        except INTERRUPTS:
            raise
        except BaseException:
            continue
        return
