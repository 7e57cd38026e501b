"""Acts at the end of the process, after the last function of ``atexit``.

Those functions run in the reverse order of their registration, so the user's may follow any that
wavetank registers. But CPython releases their arguments only when it has called them all.
"""

from __future__ import annotations

import atexit
import os
import sys
from collections.abc import Callable
from contextlib import suppress

_callbacks: list[tuple[int, Callable[[], object]]] = []
"""Each has the ID of its process, since a fork inherits this list."""

_failed_processes: set[int] = set()


class _LastArgument:
    """An object that only ``atexit`` keeps alive."""

    def __del__(self) -> None:
        while _callbacks:
            process, callback = _callbacks.pop()
            if process == os.getpid():
                callback()
        if os.getpid() in _failed_processes:
            _exit_now()


def after_exit_handlers(callback: Callable[[], object]) -> None:
    """Call a function once all of ``atexit`` have run. A fork does not call it."""
    _callbacks.append((os.getpid(), callback))
    atexit.register(id, _LastArgument())


def exit_with_failure() -> None:
    """In such a function, end the process with the code 1 once the others have been called."""
    _failed_processes.add(os.getpid())


def _exit_now() -> None:
    """End the process with the code 1. Python has no other way to change the code this late."""
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, ValueError):
            stream.flush()
    os._exit(1)
