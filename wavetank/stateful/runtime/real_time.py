"""Notices when a procedure sleeps or reads the real clock, neither of which the cluster follows.

``time.sleep`` is cut to a millisecond, unless the sleeps add up to less than a second, or ten in a
plain test. In a machine with concurrent clients, these functions follow simulated time instead.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import lru_cache, update_wrapper
from inspect import unwrap
from types import FrameType
from typing import Any, Protocol

from wavetank.core.context_variables import setting
from wavetank.core.modules.imported_files import is_users_module

_FRAMEWORKS = sys.stdlib_module_names | {"wavetank", "hypothesis", "_pytest"}


MONOTONIC_ORIGIN = 100_000
"""What ``time.monotonic`` adds to the simulated clock. Code often takes 0 for "long ago"."""


class Listener(Protocol):
    """The run of a procedure."""

    @property
    def is_in_own_code(self) -> bool: ...

    @property
    def simulated_time(self) -> float | None: ...

    def note_sleep(self, seconds: float, caller: FrameType) -> float: ...

    def note_clock_read(self, caller: FrameType) -> None: ...


_LISTENER: ContextVar[Listener | None] = ContextVar("real_time_listener", default=None)


class _Watched:
    """Stands in for a function of ``time``. Outside a procedure's own code, it only calls that."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self.function = function
        update_wrapper(self, function)

    def __call__(self, *args: Any) -> Any:
        __tracebackhide__ = True
        listener = _LISTENER.get()
        if listener is None:
            return self.function(*args)
        caller = sys._getframe(1)
        package = caller.f_globals.get("__name__", "").partition(".")[0]
        if package in _FRAMEWORKS and "CALLS_USERS_FUNCTIONS" not in caller.f_globals:
            return self.function(*args)
        if args:  # only `sleep` takes one
            is_own = listener.is_in_own_code
            seconds = listener.note_sleep(args[0], caller) if is_own else args[0]
            return self.function(seconds)
        if listener.is_in_own_code:
            listener.note_clock_read(caller)
        now = listener.simulated_time
        return self.function() if now is None else self._reading_at(now)

    def _reading_at(self, now: float) -> float:
        name = self.function.__name__
        seconds = float(now if name.startswith("time") else now + MONOTONIC_ORIGIN)
        return round(seconds * 1e9) if name.endswith("_ns") else seconds


_CLOCKS = (time.time, time.monotonic, time.perf_counter)
_NANOSECOND_CLOCKS = (time.time_ns, time.monotonic_ns, time.perf_counter_ns)
_WATCHED = {id(each): _Watched(each) for each in (time.sleep, *_CLOCKS, *_NANOSECOND_CLOCKS)}


@contextmanager
def watching_real_time(procedure: Callable[..., Any], listener: Listener) -> Iterator[None]:
    """Report the block's uses of real time. A function that the test has replaced is left alone."""
    replaced = []
    for namespace, name in _bindings(unwrap(procedure)):
        if watched := _WATCHED.get(id(namespace.get(name))):
            namespace[name] = watched
            replaced.append((namespace, name, watched.function))
    try:
        with setting(_LISTENER, listener):
            yield
    finally:
        for namespace, name, function in replaced:
            namespace[name] = function


@lru_cache(maxsize=32)
def _bindings(procedure: Callable[..., Any]) -> list[tuple[dict[str, Any], str]]:
    """Return the names of the functions, also those from ``from time import sleep``."""
    names = (each for each in list(sys.modules) if each.partition(".")[0] not in _FRAMEWORKS)
    modules = (vars(sys.modules[each]) for each in names if is_users_module(each))
    namespaces = (vars(time), getattr(procedure, "__globals__", {}), *modules)
    return [(each, name) for each in namespaces for name in each if id(each[name]) in _WATCHED]
