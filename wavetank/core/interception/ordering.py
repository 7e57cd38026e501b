"""Keeps memory addresses, and a clock that stands still, from deciding the order of events.

asyncio and ``concurrent.futures`` keep futures in sets, and timers in a heap that is not stable.
"""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Callable, Collection, Iterable
from concurrent import futures
from itertools import count
from typing import Any

from wavetank.core.interception.patches import Patches
from wavetank.core.interception.simulator import Threads


class _Numbered:
    """An object hashed by creation order, so set order does not depend on memory addresses."""

    def __init__(self, number: int, *args: Any, **more: Any) -> None:
        self._number = number
        super().__init__(*args, **more)

    def __hash__(self) -> int:
        return self._number


class NumberedFuture(_Numbered, asyncio.Future[Any]):
    """A future hashed by creation order."""


class NumberedTask(_Numbered, asyncio.Task[Any]):
    """A task hashed by creation order."""


class Future(futures.Future[Any]):
    """A future of a thread that is hashed by creation order. It is printed like any other."""

    _number: int

    def __hash__(self) -> int:
        return self._number


class Deadline(float):
    """The time of a timer. Of two equal ones, the older is the earlier, as on a real clock."""

    __slots__ = ("_number",)
    _numbers = count()

    def __init__(self, when: float) -> None:
        self._number = next(self._numbers)

    def __lt__(self, other: float) -> bool:
        if isinstance(other, Deadline) and self == other:
            return self._number < other._number
        return super().__lt__(other)


def move_timers(loop: Any, move: Callable[[float], float]) -> None:
    """Change the time of each timer of a loop, with a function that keeps their order."""
    loop._scheduled.sort()  # that is a heap too
    for timer in loop._scheduled:
        timer._when = Deadline(move(timer._when))


def _distinct(awaitables: Iterable[Any] = ()) -> Collection[Any]:
    """Stand in for ``set``, in whose order ``asyncio.as_completed`` would start its coroutines."""
    distinct = dict.fromkeys(awaitables)
    return set(distinct) if all(map(asyncio.isfuture, distinct)) else distinct


def _all_tasks(real: Any, loop: Any = None) -> set[Any]:
    # A set's order also depends on that of its insertions, and so on the tasks of other loops.
    return set(sorted(real(loop), key=hash))  # noqa: C414


def patch_ordering(patches: Patches, threads: Threads) -> None:
    """Order the functions that take or return sets of futures."""
    numbers = count(1)

    def number_future(real: Any, future: Any, *arguments: Any, **options: Any) -> None:
        real(future, *arguments, **options)
        if type(future) is futures.Future and threads.controls(sys._getframe(1)):
            vars(future)["_number"] = next(numbers)
            future.__class__ = Future

    patches.replace(futures.Future, __init__=number_future)
    patches.set(asyncio.tasks, set=_distinct)
    patches.replace(asyncio.tasks, all_tasks=_all_tasks)
    patches.replace(asyncio, all_tasks=_all_tasks)
