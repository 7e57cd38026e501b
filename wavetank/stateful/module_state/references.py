"""Follows the references between objects, up to modules, classes and the test's tools."""

from __future__ import annotations

import asyncio
import gc
import logging
import socket
import sys
from _thread import LockType
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from threading import Thread
from types import CodeType, FrameType, FunctionType, ModuleType, TracebackType
from typing import Any
from weakref import finalize

from wavetank.core.interception.connections import BufferedConnection

MAX_FOLLOWED = 20_000
"""Most objects that one search looks at besides its roots. The nearest come first."""

TOOLS = frozenset(("wavetank", "hypothesis", "pytest", "_pytest", "pluggy", "xdist", "execnet"))
"""The packages that run the test. Their objects are no part of the program."""

_LEAD_EVERYWHERE = (
    *(ModuleType, type, FunctionType, CodeType, FrameType, TracebackType),
    *(logging.Logger, logging.Handler),
)


def by_class[T](function: Callable[[type], T]) -> Callable[[type], T]:
    """Cache a function of a class. A class can be freed, and its metaclass may redefine ``==``."""
    results: dict[int, T] = {}

    def cached(cls: type) -> T:
        if id(cls) not in results:
            results[id(cls)] = function(cls)
            finalize(cls, results.pop, id(cls)).atexit = False
        return results[id(cls)]

    return cached


def package_of_class(cls: type) -> str:
    """Return the top-level package that defines a class."""
    return module_of_class(cls).partition(".")[0]


def module_of_class(cls: type) -> str:
    """Return the module that defines a class, whatever its metaclass says."""
    try:
        module = vars(type)["__module__"].__get__(cls)
    except AttributeError:
        return ""
    return module if type(module) is str else ""


@by_class
def _is_followed(cls: type) -> bool:
    is_tool = any(package_of_class(each) in TOOLS for each in cls.__mro__)
    return not is_tool and not issubclass(cls, _LEAD_EVERYWHERE)


def reachable(
    roots: Iterable[object],
    beyond: Callable[[Any], Iterable[object]] = lambda value: (),
    is_excluded: Callable[[object], bool] = lambda value: False,
) -> Iterator[Any]:
    """Yield the roots and what they refer to, except excluded objects that are no roots.

    ``beyond`` returns what follows an object such as a function, at which the search would end.
    """
    pending = deque(roots)
    most = MAX_FOLLOWED + len(pending)
    seen: dict[int, object] = {}
    while pending and len(seen) < most:
        value = pending.popleft()
        if id(value) in seen:
            continue
        seen[id(value)] = value
        yield value
        is_globals = type(value) is dict and "__builtins__" in value
        is_followed = _is_followed(type(value)) and not is_globals
        referents = gc.get_referents(value) if is_followed else beyond(value)
        pending += (e for e in referents if type(e) not in (str, int) and not is_excluded(e))


class ResourceSearch:
    """Searches objects for resources, while those objects do not change.

    It does not enter again what a complete search without a result has seen, since hundreds of a
    library's objects can lead to the same graph, as protobuf's descriptors do.
    """

    def __init__(self) -> None:
        self._unused: dict[int, object] = {}

    def is_in_use(self, value: object) -> bool:
        """Return whether a value holds a thread, a connection or a lock with a waiter."""
        seen = {}
        for each in reachable([value], is_excluded=lambda other: id(other) in self._unused):
            if _is_resource(each):
                return True
            seen[id(each)] = each
        if len(seen) <= MAX_FOLLOWED:
            self._unused |= seen
        return False


def _is_resource(value: Any) -> bool:
    cls = type(value)
    if issubclass(cls, Thread):
        return bool(value.is_alive())
    if issubclass(cls, socket.socket):
        return bool(value.fileno() >= 0)
    if issubclass(cls, asyncio.Future):
        return bool(value.get_loop().is_running())
    if issubclass(cls, asyncio.BaseEventLoop):
        return bool(value.is_running())
    return value.locked() if cls is LockType else issubclass(cls, BufferedConnection)


class TaskSearch:
    """Searches objects for simulated threads and tasks, while those objects do not change.

    It does not enter again what a search without a result has seen, since the thousands of entries
    in a large library's caches lead to the same objects. That holds even after a search that has
    reached ``MAX_FOLLOWED``, as each of those can.
    """

    def __init__(self) -> None:
        self._real_threads = set(sys._current_frames())
        self._without_task: dict[int, object] = {}

    def finds_task_in(self, value: object) -> bool:
        """Return whether a value holds a started thread that is no real one, or a pending task."""
        if id(value) in self._without_task:
            return False
        seen = {}
        for each in reachable([value], is_excluded=self._is_excluded):
            if issubclass(type(each), Thread) and each.ident and not self._is_running_really(each):
                return True
            if issubclass(type(each), asyncio.Task) and (each.cancelled() or not each.done()):
                return True
            seen[id(each)] = each
        self._without_task |= seen
        return False

    def _is_excluded(self, value: object) -> bool:
        return id(value) in self._without_task or self._is_running_really(value)

    def _is_running_really(self, value: Any) -> bool:
        return issubclass(type(value), Thread) and value.ident in self._real_threads
