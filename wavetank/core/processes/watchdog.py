"""A watchdog process that cleans up if wavetank is killed with no chance to do so itself.

wavetank registers child processes and temporary folders through a pipe. When the pipe closes,
the watchdog kills and removes those that were not released. Unlike Linux's parent-death signal,
this works on macOS and for children that a thread has started.

This file is also the watchdog's program, so it imports only the standard library.
"""

from __future__ import annotations

import atexit
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import cache
from pathlib import Path

_lock = threading.Lock()


def register_cleanup(target: int | str) -> None:
    """Have a process ID killed, or a folder removed, if this process ends before releasing it."""
    _notify_watchdog(target, is_watched=True)


def unregister_cleanup(target: int | str) -> None:
    """Undo :func:`register_cleanup`.

    Call it as soon as a process has ended, since its ID may be reused.
    """
    _notify_watchdog(target, is_watched=False)


@contextmanager
def guarded_temp_folder(prefix: str) -> Iterator[Path]:
    """Yield a temporary folder that is removed even if this process is killed."""
    with tempfile.TemporaryDirectory(prefix=prefix) as folder:
        register_cleanup(folder)
        yield Path(folder)
    unregister_cleanup(folder)


def stop_watchdog() -> None:
    """Clean up now, and end the watchdog. For a fork, which runs no ``atexit`` handlers."""
    if _start_watchdog.cache_info().currsize:
        _stop_watchdog(_start_watchdog())
        _start_watchdog.cache_clear()


def _notify_watchdog(target: int | str, *, is_watched: bool) -> None:
    if not hasattr(signal, "SIGKILL"):
        return
    with _lock, suppress(OSError, ValueError):  # without a watchdog, normal cleanup still works
        pipe = _start_watchdog().stdin
        assert pipe is not None
        pipe.write(json.dumps([target, is_watched]).encode() + b"\n")


@cache
def _start_watchdog() -> subprocess.Popen[bytes]:
    watchdog = subprocess.Popen(
        [sys.executable, "-I", "-S", __file__],
        bufsize=0,
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        start_new_session=True,
    )
    atexit.register(_stop_watchdog, watchdog)
    return watchdog


def _stop_watchdog(watchdog: subprocess.Popen[bytes]) -> None:
    with suppress(OSError, subprocess.TimeoutExpired):
        watchdog.communicate(timeout=2)


def _reset_watchdog_after_fork() -> None:
    """Make a fork start a watchdog of its own, so that neither process waits for the other."""
    global _lock  # another thread may have held it
    _lock = threading.Lock()
    if _start_watchdog.cache_info().currsize:
        inherited = _start_watchdog()
        assert inherited.stdin is not None
        inherited.stdin.close()
        inherited.returncode = 0  # it is not this process's child
        atexit.unregister(_stop_watchdog)
        _start_watchdog.cache_clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_reset_watchdog_after_fork)


def _clean_up_watched_targets(messages: Iterable[str]) -> None:
    watched = [
        target for target, is_watched in dict(map(json.loads, messages)).items() if is_watched
    ]
    for pid in (each for each in watched if isinstance(each, int)):
        with suppress(OSError):
            os.kill(pid, signal.SIGKILL)
    for folder in (each for each in watched if isinstance(each, str)):
        time.sleep(0.2)  # a killed process may still be writing there
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    _clean_up_watched_targets(sys.stdin)
