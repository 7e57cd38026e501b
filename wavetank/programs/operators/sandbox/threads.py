"""Puts ``threading`` and ``queue`` under the control of the :class:`Scheduler`.

Conditions, events, semaphores, queues and thread pools are all built on locks, so it is enough to
patch the locks and the start and end of a thread.
"""

from __future__ import annotations

import queue
import threading
from typing import Any
from weakref import WeakSet

from wavetank.core.interception.locks import acquire_really, patch_locks
from wavetank.core.interception.patches import Patches
from wavetank.programs.operators.sandbox.scheduler import Scheduler


def install_threads(patches: Patches, scheduler: Scheduler) -> None:
    """Patch this process."""
    patch_locks(patches, scheduler)
    real_start = threading.Thread.start
    running: WeakSet[threading.Thread] = WeakSet([threading.current_thread()])

    def start(thread: Any) -> None:
        scheduler.require_started()
        if thread._started.is_set():
            raise RuntimeError("threads can only be started once")
        run, waiter = thread._bootstrap_inner, scheduler.enqueue_new()

        def run_in_turn() -> None:
            acquire_really(waiter.gate)
            try:
                run()
            finally:
                running.discard(thread)
                scheduler.hand_over()

        thread._bootstrap_inner = run_in_turn
        running.add(thread)
        real_start(thread)

    def join(thread: threading.Thread, timeout: float | None = None) -> None:
        if thread.ident is None or thread is threading.current_thread():
            raise RuntimeError("cannot join the current thread, or one that has not started")
        scheduler.wait(lambda: thread not in running, timeout)

    patched: Any = threading
    patched.Thread.start, patched.Thread.join = start, join
    patched.Thread.is_alive = lambda thread: thread in running
    vars(queue).update(SimpleQueue=vars(queue)["_PySimpleQueue"])
