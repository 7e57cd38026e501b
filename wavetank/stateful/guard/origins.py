"""Knows whose code is running, also in the threads, jobs and asyncio tasks that it has started."""

from __future__ import annotations

import sys
import threading
from concurrent.futures import thread as thread_pools
from contextlib import suppress
from contextvars import ContextVar
from types import FrameType
from weakref import WeakKeyDictionary

from wavetank.core.interception.patches import Patches


class Origin:
    """A test or a fixture. ``owner`` names it in errors, and is "" unless it is wavetank's."""

    def __init__(self, owner: str = "") -> None:
        self.owner = owner

    @property
    def is_allowed(self) -> bool:
        """Whether the code of this origin may use a real cluster on purpose now."""
        return False


OTHER_CODE = Origin()

_of_context: ContextVar[Origin | None] = ContextVar("origin", default=None)
"""The origin of the running code. An asyncio task inherits it, but a thread does not."""

_of_workers: WeakKeyDictionary[object, Origin] = WeakKeyDictionary()
"""The origin of each thread, and of each job of a ``ThreadPoolExecutor``."""


def present_origin() -> Origin:
    """Return the origin of the caller."""
    return _of_context.get() or _of_workers.get(threading.current_thread(), OTHER_CODE)


def set_origin(origin: Origin) -> None:
    """Set the origin of the caller, and of all that it starts from now on."""
    _of_context.set(origin)


def switch_origin(origin: Origin) -> None:
    """Set the origin of pytest's own thread.

    anyio runs all tests that share a wider asynchronous fixture in one task, which follows.
    """
    set_origin(origin)
    runner = getattr(sys.modules.get("anyio.pytest_plugin"), "_current_runner", None)
    if task := getattr(runner, "_runner_task", None):
        with suppress(RuntimeError):  # that task is the caller
            task.get_context().run(set_origin, origin)


def adopt_threads() -> None:
    """Give the caller's origin to each thread that has none, as one that a simulation started."""
    for thread in threading.enumerate():
        _of_workers.setdefault(thread, present_origin())


def track_origins(patches: Patches) -> None:
    """Give a thread the origin of its starter, and a pool's worker that of its present job."""
    patches.call_before(threading.Thread, "start", _inherit)
    patches.call_before(thread_pools._WorkItem, "__init__", _inherit)
    patches.call_before(thread_pools._WorkItem, "run", _take_job)


def _inherit(_caller: FrameType, worker: object, *_: object) -> None:
    _of_workers[worker] = present_origin()


def _take_job(_caller: FrameType, job: object, *_: object) -> None:
    _of_workers[threading.current_thread()] = _of_workers.get(job, OTHER_CODE)
