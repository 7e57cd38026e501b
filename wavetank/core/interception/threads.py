"""Puts ``threading`` and ``queue`` under the control of a simulator's scheduler.

Conditions, events, semaphores, queues and thread pools are all built on locks. So it is enough to
patch the locks, the one queue that is written in C, and the start and end of a thread.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from queue import Empty, SimpleQueue
from threading import Thread, current_thread
from types import FrameType
from typing import Any
from weakref import WeakKeyDictionary

from wavetank.core.interception.locks import LockPolicy, Locks
from wavetank.core.interception.patches import Patches, calling_frame
from wavetank.core.interception.simulator import Threads

start_really = Thread.start
join_really = Thread.join


def patch_threads(
    patches: Patches,
    threads: Threads,
    start_outside: Callable[[Thread, FrameType], bool] = lambda thread, caller: False,
    policy: LockPolicy | None = None,
) -> Locks:
    """Simulate all locks and queues, and the threads that simulated code starts.

    ``start_outside`` may start such a thread as a real one instead, and returns whether it has.
    """
    locks = Locks(threads, policy)
    locks.patch(patches)
    _patch_simple_queue(patches, threads)
    is_running: WeakKeyDictionary[Thread, bool] = WeakKeyDictionary({current_thread(): True})

    def start(real: Any, thread: Thread) -> None:
        __tracebackhide__ = True
        if not threads.controls(sys._getframe(1)):
            real(thread)
            return
        if start_outside(thread, calling_frame()):
            return
        if thread.ident is not None:
            raise RuntimeError("threads can only be started once")
        is_running[thread] = True
        threads.start_thread(thread, lambda: is_running.update({thread: False}))

    def join(real: Any, thread: Thread, timeout: float | None = None) -> None:
        __tracebackhide__ = True
        if thread is current_thread():
            raise RuntimeError("cannot join current thread")
        if thread in is_running:
            seconds = None if timeout is None else max(timeout, 0)
            threads.wait(lambda: not is_running[thread], seconds)
        else:
            real(thread, timeout)

    def is_alive(real: Any, thread: Thread) -> bool:
        return bool(is_running[thread] if thread in is_running else real(thread))

    patches.replace(Thread, start=start, join=join, is_alive=is_alive)
    return locks


def _patch_simple_queue(patches: Patches, threads: Threads) -> None:
    def get(
        real: Any, queue: SimpleQueue[Any], block: bool = True, timeout: float | None = None
    ) -> Any:
        __tracebackhide__ = True
        must_wait = block and queue.empty() and threads.controls(sys._getframe(1))
        if must_wait and not threads.wait(lambda: not queue.empty(), timeout):
            raise Empty
        return real(queue, block, timeout)

    patches.replace(SimpleQueue, get=get)
