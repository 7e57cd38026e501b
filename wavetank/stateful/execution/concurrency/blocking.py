"""Ends a client that blocks the one thread on which all clients run.

Most primitives of ``threading`` and ``queue`` wait on a ``Condition``, which first allocates a
lock. That gives them away at once. A timer notices any other wait, and a loop without a call.
"""

from __future__ import annotations

import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from traceback import walk_stack
from typing import NoReturn

from wavetank.core.interrupts.deadlines import timer
from wavetank.stateful.runtime.callers import NotSimulated
from wavetank.stateful.user_code.call_sites import SourceLine

TICK_SECONDS = 0.25

MAX_BLOCKED_SECONDS = 2
"""The real time for which the clients of one run may block in their own code."""

MAX_BUSY_SECONDS = 5
"""The CPU time for which a client may compute between two calls."""

BLOCKED_CPU_SHARE = 0.01

_THREAD_STARTERS = ("_start_new_thread", "_start_joinable_thread")
_DEBUGGERS = ("bdb", "pydevd", "_pydevd_bundle")

_WAIT_INSTEAD = (
    "all clients share one thread; wait with time.sleep(seconds) or "
    "self.run_until(condition, within=seconds)"
)


class BlockingGuard:
    """Calls ``stop`` with the error for a client that blocks.

    ``position`` returns the number of calls so far while a client's own code runs, and else None.
    """

    def __init__(
        self, position: Callable[[], int | None], stop: Callable[[BaseException], NoReturn]
    ) -> None:
        self._position = position
        self._stop = stop
        self._cpu_at_tick = time.thread_time()
        self._position_at_tick: int | None = None
        self._blocked_seconds = 0.0
        self._busy_seconds = 0.0

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Watch the clients that the block runs."""
        names = vars(threading)
        originals = {e: names[e] for e in ("_allocate_lock", *_THREAD_STARTERS) if e in names}
        for name, original in originals.items():
            watch = self._start_thread if name in _THREAD_STARTERS else self._allocate_lock
            names[name] = partial(watch, original)
        try:
            with timer(TICK_SECONDS, self._tick, repeat=True):
                yield
        finally:
            names.update(originals)

    def _allocate_lock(self, original: Callable[[], object]) -> object:
        __tracebackhide__ = True
        caller = sys._getframe(1)
        if caller.f_code is threading.Condition.wait.__code__:
            timeout = caller.f_locals["timeout"]
            if timeout is None or timeout > 0:
                self._reject(f"waits on a primitive of threading or queue, but {_WAIT_INSTEAD}")
        return original()

    def _start_thread(
        self, original: Callable[..., object], *args: object, **options: object
    ) -> object:
        __tracebackhide__ = True
        self._reject(
            "starts a thread, which no schedule controls; use self.in_background(function)"
        )
        return original(*args, **options)

    def _tick(self) -> None:
        __tracebackhide__ = True
        used = time.thread_time() - self._cpu_at_tick
        self._cpu_at_tick += used
        position = self._position()
        has_moved = position != self._position_at_tick
        self._position_at_tick = position
        if position is None:
            return
        self._busy_seconds = 0 if has_moved else self._busy_seconds + used
        if used < BLOCKED_CPU_SHARE * TICK_SECONDS:
            self._blocked_seconds += TICK_SECONDS
            if self._blocked_seconds >= MAX_BLOCKED_SECONDS:
                self._reject(f"blocks in real time, as on a pipe, but {_WAIT_INSTEAD}")
        elif self._busy_seconds >= MAX_BUSY_SECONDS:
            self._reject(f"loops without a call or a wait, but {_WAIT_INSTEAD}")

    def _reject(self, problem: str) -> None:
        """End the run, unless the caller is no client or is being debugged."""
        __tracebackhide__ = True
        if self._position() is None:
            return
        lines = []
        for frame, number in walk_stack(sys._getframe()):
            package = frame.f_globals.get("__name__", "").partition(".")[0]
            if package in _DEBUGGERS:
                self._blocked_seconds = 0
                return
            if package not in sys.stdlib_module_names and package != "wavetank":
                lines.append(SourceLine(frame.f_code.co_filename, number))
        where = f"{Path(lines[0].file).name}:{lines[0].number}: " if lines else ""
        self._stop(NotSimulated(f"{where}a client {problem}"))
