"""Makes a thread that needs a ``Lock`` or an ``RLock`` wait in a simulator's scheduler.

The locks stay the real ones, so real threads can share them with simulated ones. The patches record
which simulated thread holds each lock, and acquire it only when no other does. Conditions, events,
semaphores and queues are all built on locks.
"""

from __future__ import annotations

import sys
import threading
from _thread import LockType, RLock
from collections.abc import Callable
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from wavetank.core.interception.patches import Patches
from wavetank.core.interception.simulator import Threads

acquire_really = LockType.acquire
"""Acquires a ``Lock`` without the scheduler."""

_REAL_METHODS = {LockType: dict(vars(LockType)), RLock: dict(vars(RLock))}

_CONDITION_METHODS = ("acquire", "release", "_is_owned", "_release_save", "_acquire_restore")


class _Hold(NamedTuple):
    """A ``thread`` has acquired a lock ``depth`` times."""

    thread: object
    depth: int


def patch_locks(patches: Patches, threads: Threads) -> None:
    """Patch all locks, also those that exist already."""
    _patch_lock(patches, threads)
    _patch_reentrant_lock(patches, threads)
    forwarded = {name: _forwarded_to_lock(name) for name in _CONDITION_METHODS}
    patches.set(threading.Condition, **forwarded)


def _wait_for_lock(
    threads: Threads, is_free: Callable[[], bool], blocking: bool, timeout: float
) -> bool:
    """Return whether the real lock is to be acquired now."""
    __tracebackhide__ = True
    if is_free() or not threads.controls(sys._getframe(2)):
        return True
    return blocking and threads.wait(is_free, None if timeout < 0 else timeout)


def _patch_lock(patches: Patches, threads: Threads) -> None:
    held: WeakKeyDictionary[LockType, object] = WeakKeyDictionary()

    def acquire(_real: Any, lock: LockType, blocking: bool = True, timeout: float = -1) -> bool:
        __tracebackhide__ = True
        if (thread := threads.current_thread()) is None:
            return acquire_really(lock, blocking, timeout)

        def is_free() -> bool:
            return not (lock.locked() and lock in held)

        if not _wait_for_lock(threads, is_free, blocking, timeout):
            return False
        is_acquired = acquire_really(lock, blocking, timeout)  # a real thread may hold it
        if is_acquired:
            held[lock] = thread
        return is_acquired

    def release(real: Any, lock: LockType, *exception: object) -> None:
        held.pop(lock, None)
        real(lock, *exception)

    patches.replace(LockType, acquire=acquire, __enter__=acquire, release=release, __exit__=release)


def _patch_reentrant_lock(patches: Patches, threads: Threads) -> None:
    holds: WeakKeyDictionary[RLock, _Hold] = WeakKeyDictionary()
    real_acquire = RLock.acquire

    def is_held_by_other(lock: RLock) -> bool:
        return lock in holds and holds[lock].thread != threads.current_thread()

    def acquire(_real: Any, lock: RLock, blocking: bool = True, timeout: float = -1) -> bool:
        __tracebackhide__ = True
        if (thread := threads.current_thread()) is None:
            return real_acquire(lock, blocking, timeout)
        if is_held_by_other(lock) and not _wait_for_lock(
            threads, lambda: lock not in holds, blocking, timeout
        ):
            return False
        is_acquired = real_acquire(lock, blocking, timeout)
        if is_acquired:
            holds[lock] = _Hold(thread, holds[lock].depth + 1 if lock in holds else 1)
        return is_acquired

    def release(real: Any, lock: RLock, *exception: object) -> None:
        if is_held_by_other(lock):
            raise RuntimeError("cannot release un-acquired lock")
        if (hold := holds.pop(lock, None)) is not None and hold.depth > 1:
            holds[lock] = _Hold(hold.thread, hold.depth - 1)
        real(lock, *exception)

    def is_owned(real: Any, lock: RLock) -> bool:
        return real(lock) and not is_held_by_other(lock)

    def release_fully(real: Any, lock: RLock) -> object:
        """A real thread may restore the result only after the simulation has ended."""
        holds.pop(lock, None)
        return real(lock)

    def acquire_restore(real: Any, lock: RLock, saved: tuple[int, int]) -> None:
        __tracebackhide__ = True
        for _ in range(saved[0]):
            acquire(real, lock)

    patches.replace(
        RLock,
        acquire=acquire,
        __enter__=acquire,
        release=release,
        __exit__=release,
        _is_owned=is_owned,
        _release_save=release_fully,
        _acquire_restore=acquire_restore,
        _at_fork_reinit=release_fully,
    )


def _forwarded_to_lock(name: str) -> property:
    """A ``Condition`` binds its lock's methods when it is created. Look them up at each use.

    It keeps the real ones for the time after the simulation.
    """
    fallback: Any = vars(threading.Condition).get(name)

    def read(condition: Any) -> Any:
        return getattr(condition._lock, name, None) or fallback.__get__(condition)

    def store(condition: Any, method: Any) -> None:
        lock = getattr(method, "__self__", None)
        real = _REAL_METHODS.get(type(lock), {}).get(name)
        vars(condition)[name] = method if real is None else real.__get__(lock)

    return property(read, store)
