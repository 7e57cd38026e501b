"""Lets each greenlet of one real thread look like a thread of its own.

CPython keeps ``threading.local``, asyncio's running loop and the hooks of asynchronous generators
in its state of the real thread. Python has no API that swaps the first of these.
"""

from __future__ import annotations

import _thread
import asyncio
import ctypes
import gc
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from itertools import count
from typing import Any, NamedTuple

from wavetank.core.interception.built_ins import BuiltInFunction
from wavetank.core.interception.patches import Patches
from wavetank.core.interception.threads import join_really, start_really

_GET_IDENT = BuiltInFunction(_thread.get_ident)

real_thread_id = _GET_IDENT.real
"""Returns the identifier of the real thread."""

_identifiers = count(1)
"""None is used twice, so a cache by thread has nothing from an earlier simulation."""

_thread_state = ctypes.PYFUNCTYPE(ctypes.c_void_p)(("PyThreadState_Get", ctypes.pythonapi))
_release = ctypes.PYFUNCTYPE(None, ctypes.c_void_p)(("Py_DecRef", ctypes.pythonapi))


class _Locals:
    """The thread's state has ``threading_local_key`` and ``threading_local_sentinel``."""

    def __init__(self) -> None:
        self._present = (ctypes.c_void_p * 2).from_address(_thread_state() + _offset_of_key())
        self._saved: list[Any] = [None, None]

    def swap(self) -> None:
        present = self._present[:]
        self._present[:] = self._saved
        self._saved = present

    def clear(self) -> None:
        while self._saved:
            _release(self._saved.pop())


@cache
def _offset_of_key() -> int:
    probe = threading.local()
    dicts = (each for each in gc.get_referents(probe) if isinstance(each, dict))
    key = next(key for each in dicts for key in each)
    offsets = count(0, ctypes.sizeof(ctypes.c_void_p))
    state = _thread_state()
    return next(e for e in offsets if ctypes.c_void_p.from_address(state + e).value == id(key))


class _MainThread(threading.Thread):
    """The main thread of a simulated process, which its other threads do not outlive."""

    def is_alive(self) -> bool:
        return True

    def join(self, timeout: float | None = None) -> None:
        if self is threading.current_thread():
            raise RuntimeError("cannot join current thread")
        threading.Event().wait(timeout)


class ThreadStates:
    """The simulated threads of the calling thread. ``present`` is the one that runs, if any."""

    def __init__(self, patches: Patches) -> None:
        self.present: ThreadState | None = None
        self._open: set[ThreadState] = set()
        home = real_thread_id()

        def get_ident() -> int:
            real: int = real_thread_id()
            return real if real != home or self.present is None else self.present.ident

        def main_thread(real: Callable[[], threading.Thread]) -> threading.Thread:
            is_simulated = real_thread_id() == home and self.present is not None
            return self.present.main if self.present and is_simulated else real()

        patches.redirect(_GET_IDENT, get_ident)
        patches.replace(threading, main_thread=main_thread)
        patches.callback(self._close_all)

    def add(self, state: ThreadState) -> None:
        """Make a thread known to ``threading``."""
        self._open.add(state)
        vars(threading)["_active"][state.ident] = state.thread

    def remove(self, state: ThreadState) -> None:
        """Forget a thread that has ended."""
        vars(threading)["_active"].pop(state.ident, None)
        self._open.discard(state)

    def _close_all(self) -> None:
        """Close the threads that are still open, as an interrupt may leave them."""
        for each in tuple(self._open):
            each.close()


class AsyncioState(NamedTuple):
    """A thread's running ``loop`` and ``task``, and its ``hooks`` for asynchronous generators."""

    loop: Any = None
    task: Any = None
    hooks: Any = (None, None)

    @classmethod
    def present(cls) -> AsyncioState:
        """Return the asyncio state of the real thread."""
        loop = asyncio._get_running_loop()
        return cls(loop, loop and asyncio.current_task(loop), sys.get_asyncgen_hooks())

    def swap_in(self) -> AsyncioState:
        """Give the real thread this state, and return its previous one."""
        previous = self.present()
        if previous.loop and previous.task:
            asyncio._leave_task(previous.loop, previous.task)
        asyncio._set_running_loop(self.loop)
        if self.task:
            asyncio._enter_task(self.loop, self.task)
        sys.set_asyncgen_hooks(*self.hooks)
        return previous


class ThreadState:
    """What a ``thread`` has of its own. Without one, it is the ``main`` thread of a process."""

    def __init__(self, states: ThreadStates, thread: threading.Thread | None = None) -> None:
        self._states = states
        self.ident = next(_identifiers)
        self.thread: threading.Thread
        self.main: threading.Thread
        if thread is None:
            self.thread = _MainThread(name="MainThread", daemon=False)
            self.main = self.thread
        else:
            self.main = threading.main_thread()
            self.thread = thread
            _start_and_finish(thread)
        vars(self.thread)["_ident"] = self.ident
        self._locals = _Locals()
        self._asyncio = AsyncioState()
        states.add(self)

    @property
    def loop(self) -> Any:
        """The event loop in which it is suspended, or None."""
        return self._asyncio.loop

    @contextmanager
    def running(self) -> Iterator[None]:
        """Give the real thread this state during the block."""
        outer = self._states.present
        self._swap()
        self._states.present = self
        try:
            yield
        finally:
            self._states.present = outer
            self._swap()

    def _swap(self) -> None:
        self._asyncio = self._asyncio.swap_in()
        self._locals.swap()

    def close(self) -> None:
        """Forget the thread, which has ended."""
        self._states.remove(self)
        self._locals.clear()


def _start_and_finish(thread: threading.Thread) -> None:
    """Run an empty real thread for it, so that it can be joined after the simulation."""
    with Patches() as patches:
        patches.set(thread, run=lambda: None)
        start_really(thread)
        join_really(thread)
