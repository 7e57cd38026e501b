"""Knows whose code is running, also in the threads, jobs and asyncio tasks that it has started."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from concurrent.futures.thread import _WorkItem
from contextlib import contextmanager
from contextvars import ContextVar
from types import FrameType
from weakref import WeakKeyDictionary

from attrs import define

from wavetank.core.interception.patches import Patches


@define(eq=False)
class Origin:
    """A test, a fixture, or a block of ``allow_real_cluster``.

    - ``owner``: the wavetank test or its fixture, as an error names it. Other code has "".
    - ``is_allowed``: the origin is such a block, and that is in force now.
    """

    owner: str = ""
    is_allowed: bool = False


OTHER_CODE = Origin()

_of_context: ContextVar[Origin | None] = ContextVar("origin", default=None)
"""An asyncio task inherits this. A thread does not."""

_of_workers: WeakKeyDictionary[object, Origin] = WeakKeyDictionary()
"""The origin of each thread, and of each job of a ``ThreadPoolExecutor``."""

_open_permissions: list[Origin] = []


def present_origin() -> Origin:
    """Return the origin of the caller."""
    return _of_context.get() or _of_workers.get(threading.current_thread(), OTHER_CODE)


def set_origin(origin: Origin) -> None:
    """Set the origin of the caller, and of all that it starts from now on."""
    _of_context.set(origin)


def is_allowed() -> bool:
    """Return whether the caller is in a block of ``allow_real_cluster``, or works for one."""
    return bool(_open_permissions) and present_origin().is_allowed


@contextmanager
def permitting() -> Iterator[None]:
    """Give the block an origin that is allowed until the block ends."""
    outer = present_origin()
    permission = Origin(outer.owner, is_allowed=True)
    _open_permissions.append(permission)
    set_origin(permission)
    try:
        yield
    finally:
        permission.is_allowed = False
        _open_permissions.remove(permission)
        set_origin(outer)


@contextmanager
def resuming(held: list[Origin]) -> Iterator[None]:
    """Run the set-up or a finalizer of a fixture, which may yield inside ``allow_real_cluster``.

    ``held`` keeps such blocks between the parts. They are not in force while the tests run.
    """
    others = [each for each in _open_permissions if each not in held]
    for each in held:
        each.is_allowed = each in _open_permissions
        set_origin(each)
    try:
        yield
    finally:
        held[:] = [each for each in _open_permissions if each not in others]
        for each in held:
            each.is_allowed = False


def adopt_threads() -> None:
    """Give the caller's origin to each thread that has none, as one that a simulation started."""
    for thread in threading.enumerate():
        _of_workers.setdefault(thread, present_origin())


def track_origins(patches: Patches) -> None:
    """Give a thread the origin of its starter, and a pool's worker that of its present job."""
    patches.call_before(threading.Thread, "start", _inherit)
    patches.call_before(_WorkItem, "__init__", _inherit)
    patches.call_before(_WorkItem, "run", _take_job)


def _inherit(_caller: FrameType, worker: object, *_: object) -> None:
    _of_workers[worker] = present_origin()


def _take_job(_caller: FrameType, job: object, *_: object) -> None:
    _of_workers[threading.current_thread()] = _of_workers.get(job, OTHER_CODE)
