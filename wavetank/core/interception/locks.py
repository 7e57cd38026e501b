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
from contextlib import suppress
from types import FrameType
from typing import Any, NamedTuple, Protocol
from weakref import WeakKeyDictionary

from wavetank.core.interception.patches import Patches
from wavetank.core.interception.simulator import Threads

acquire_really = LockType.acquire
"""Acquires a ``Lock`` without the scheduler."""

_REAL_METHODS = {LockType: dict(vars(LockType)), RLock: dict(vars(RLock))}

_CONDITION_METHODS = ("acquire", "release", "_is_owned", "_release_save", "_acquire_restore")


class LockPolicy(Protocol):
    """What a simulator with several processes decides about their locks."""

    def own_lock[T](self, lock: T) -> T:
        """Return the lock that the caller's process has in the place of this one."""

    def is_watched(self, caller: FrameType) -> bool:
        """Return whether the order matters in which the code in this frame takes its locks."""

    def before_nested_lock(self, caller: FrameType) -> None:
        """Note that watched code is about to take a lock while its thread holds another."""

    def before_wait(self, lock: object, holder: object) -> None:
        """Note that the caller finds a lock held by this thread."""


class _Hold(NamedTuple):
    """A ``thread`` has acquired a lock ``depth`` times, the first time in watched code or not."""

    thread: object
    depth: int
    is_watched: bool


class Locks:
    """The patched methods of all locks, also of those that exist already.

    Each gets the ``real`` one that it replaces.
    """

    def __init__(self, threads: Threads, policy: LockPolicy | None = None) -> None:
        self._threads = threads
        self._policy = policy
        self._holds: WeakKeyDictionary[Any, _Hold] = WeakKeyDictionary()

    def patch(self, patches: Patches) -> None:
        """Patch ``Lock``, ``RLock`` and ``Condition``."""
        acquiring = dict.fromkeys(("acquire", "__enter__"), self._acquire)
        releasing = dict.fromkeys(("release", "__exit__"), self._release)
        patches.replace(LockType, locked=self._is_locked, **acquiring, **releasing)
        patches.replace(
            RLock,
            locked=self._is_locked,
            _is_owned=self._is_owned,
            _release_save=self._release_fully,
            _acquire_restore=self._acquire_restore,
            _at_fork_reinit=self._release_fully,
            **acquiring,
            **releasing,
        )
        forwarded = {name: _forwarded_to_lock(name) for name in _CONDITION_METHODS}
        patches.set(threading.Condition, **forwarded)

    def release_all(self, is_chosen: Callable[[object, object], bool]) -> None:
        """Release each lock for which the function, given the lock and its thread, is true."""
        for lock, hold in list(self._holds.items()):
            if is_chosen(lock, hold.thread):
                del self._holds[lock]
                with suppress(RuntimeError):
                    name = "release" if type(lock) is LockType else "_release_save"
                    _real_method(lock, name)(lock)

    def _own(self, lock: Any) -> Any:
        is_simulated = self._policy is not None and self._threads.current_thread() is not None
        return self._policy.own_lock(lock) if self._policy and is_simulated else lock

    def _holder_for(self, lock: Any, thread: object) -> object | None:
        """Return the simulated thread for which this one would have to wait."""
        hold = self._holds.get(lock)
        if hold is None:
            return None
        if type(lock) is LockType:
            return hold.thread if _real_method(lock, "locked")(lock) else None
        return None if hold.thread == thread else hold.thread

    def _acquire(self, _real: Any, lock: Any, blocking: bool = True, timeout: float = -1) -> bool:
        __tracebackhide__ = True
        acquire = _real_method(lock, "acquire")
        if (thread := self._threads.current_thread()) is None:
            return bool(acquire(lock, blocking, timeout))
        caller = sys._getframe(2)
        policy = self._policy
        is_watched = policy is not None and policy.is_watched(caller)
        lock = lock if policy is None else policy.own_lock(lock)
        if policy is not None and is_watched and self._holds_another(lock, thread):
            policy.before_nested_lock(caller)
        holder = self._holder_for(lock, thread)
        is_probe = not blocking and holder == thread  # a Condition asks so whether it has its lock
        if holder is not None and not is_probe and self._threads.controls(caller):
            if policy is not None:
                policy.before_wait(lock, holder)
            if not (blocking and self._wait_for(lock, thread, timeout)):
                return False
        if not acquire(lock, blocking, timeout):  # a real thread may hold it
            return False
        hold = None if type(lock) is LockType else self._holds.get(lock)
        depth = 1 if hold is None else hold.depth + 1
        self._holds[lock] = _Hold(
            thread, depth, is_watched or (hold is not None and hold.is_watched)
        )
        return True

    def _holds_another(self, lock: object, thread: object) -> bool:
        own = [
            each for each, hold in self._holds.items() if hold.is_watched and hold.thread == thread
        ]
        return bool(own) and lock not in own

    def _wait_for(self, lock: object, thread: object, timeout: float) -> bool:
        __tracebackhide__ = True
        seconds = None if timeout < 0 else timeout
        return self._threads.wait(lambda: self._holder_for(lock, thread) is None, seconds)

    def _is_held_by_other(self, lock: Any) -> bool:
        hold = self._holds.get(lock)
        return hold is not None and hold.thread != self._threads.current_thread()

    def _release(self, real: Any, lock: Any, *exception: object) -> None:
        lock = self._own(lock)
        if type(lock) is not LockType and self._is_held_by_other(lock):
            raise RuntimeError("cannot release un-acquired lock")
        if (hold := self._holds.pop(lock, None)) is not None and hold.depth > 1:
            self._holds[lock] = hold._replace(depth=hold.depth - 1)
        real(lock, *exception)

    def _is_locked(self, real: Any, lock: Any) -> Any:
        return real(self._own(lock))

    def _is_owned(self, real: Any, lock: RLock) -> bool:
        lock = self._own(lock)
        return real(lock) and not self._is_held_by_other(lock)

    def _release_fully(self, real: Any, lock: RLock) -> object:
        # A real thread may restore the result only after the simulation has ended.
        lock = self._own(lock)
        self._holds.pop(lock, None)
        return real(lock)

    def _acquire_restore(self, real: Any, lock: RLock, saved: tuple[int, int]) -> None:
        __tracebackhide__ = True
        for _ in range(saved[0]):
            self._acquire(real, lock)


def _real_method(lock: object, name: str) -> Any:
    return _REAL_METHODS[LockType if type(lock) is LockType else RLock][name]


def _forwarded_to_lock(name: str) -> property:
    """Return a property that looks up a method of a ``Condition``'s lock at each use.

    A ``Condition`` binds them when it is created. It keeps the real ones for after the simulation.
    """
    fallback: Any = vars(threading.Condition).get(name)

    def read(condition: Any) -> Any:
        return getattr(condition._lock, name, None) or fallback.__get__(condition)

    def store(condition: Any, method: Any) -> None:
        lock = getattr(method, "__self__", None)
        real = _REAL_METHODS.get(type(lock), {}).get(name)
        vars(condition)[name] = method if real is None else real.__get__(lock)

    return property(read, store)
