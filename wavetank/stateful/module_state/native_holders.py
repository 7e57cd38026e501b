"""Reads and writes objects that keep their contents in C, such as caches and counters.

Python has no API for the first two, so this uses CPython's own structures, after checking them.
"""

from __future__ import annotations

import ctypes
import gc
import sys
import threading
from _thread import LockType, RLock, allocate_lock
from functools import cache, lru_cache
from itertools import count
from random import Random
from typing import Any, override

from wavetank.core.errors import InternalError
from wavetank.core.interception.thread_state import real_thread_id
from wavetank.stateful.module_state.holders import Contents, DictHolder, Holder

_HEADER = ("_header", ctypes.c_char * object.__basicsize__)


class _Link(ctypes.Structure):
    """``lru_list_elem``."""

    _fields_ = (_HEADER, ("_before_result", ctypes.c_void_p * 4), ("result", ctypes.py_object))


class _Cache(ctypes.Structure):
    """``lru_cache_object``."""

    _fields_ = (
        ("_root", _Link),
        ("_wrapper", ctypes.c_void_p),
        ("typed", ctypes.c_int),
        ("entries", ctypes.c_void_p),
        ("_hits", ctypes.c_ssize_t),
        ("function", ctypes.c_void_p),
        ("maxsize", ctypes.c_ssize_t),
    )


class _Count(ctypes.Structure):
    """``countobject``."""

    _fields_ = (_HEADER, ("next", ctypes.c_ssize_t))


CACHE_TYPE = type(cache(int))


@cache
def _check_structures() -> None:
    probe = lru_cache(7)(int)
    fields = _Cache.from_address(id(probe))
    counter = count(7)
    is_known = fields.function == id(int) and fields.maxsize == 7
    if not is_known or _Count.from_address(id(counter)).next != 7:
        raise InternalError("this Python's caches or counters have an unknown structure")


class CacheHolder(Holder):
    """A function with ``functools.cache`` or ``lru_cache``."""

    __slots__ = ("_entries", "_fields")

    def __init__(self, target: Any) -> None:
        _check_structures()
        self._fields = _Cache.from_address(id(target))
        self._entries = ctypes.cast(self._fields.entries, ctypes.py_object).value
        super().__init__(target)

    def read(self) -> Contents:
        """Return the cached results by their keys."""
        if self._fields.maxsize < 0:
            return dict(self._entries)
        links = list(self._entries.items())
        return {key: _Link.from_address(id(link)).result for key, link in links}

    def write(self, contents: Any) -> None:
        """Fill the cache by calls. Without ``typed``, the arguments of a call are its key."""
        self.target.cache_clear()
        fields = self._fields
        function = fields.function
        typed = fields.typed
        results = iter(contents.values())

        def give_result(*_: object) -> object:
            return next(results)

        try:
            fields.function = id(give_result)
            fields.typed = 0
            for key in contents:
                self.target(*key if type(key) is tuple else (key,))
        finally:
            fields.function = function
            fields.typed = typed

    def containers(self) -> tuple[object, ...]:
        """Return the function, which has the results if their number is limited, and its keys."""
        return self.target, self._entries


class CountHolder(Holder):
    """An ``itertools.count`` of consecutive integers."""

    __slots__ = ()
    has_plain_values = True

    @staticmethod
    def fits(counter: object) -> bool:
        """Return whether a counter yields consecutive integers."""
        _check_structures()
        return bool(_Count.from_address(id(counter)).next != sys.maxsize)

    @override
    def read(self) -> Contents:
        return (_Count.from_address(id(self.target)).next,)

    @override
    def write(self, contents: Any) -> None:
        _Count.from_address(id(self.target)).next = contents[0]


class RandomHolder(Holder):
    """A ``random.Random``."""

    __slots__ = ()
    has_plain_values = True

    @override
    def read(self) -> Contents:
        return Random.getstate(self.target)

    @override
    def write(self, contents: Any) -> None:
        Random.setstate(self.target, contents)


class BytesHolder(Holder):
    """A ``bytearray``."""

    __slots__ = ()
    has_plain_values = True

    @override
    def read(self) -> Contents:
        return (bytes(self.target),)

    @override
    def write(self, contents: Any) -> None:
        self.target[:] = contents[0]


class SimpleQueueHolder(Holder):
    """A ``queue.SimpleQueue``. A thread waits for its contents, so clients cannot swap them."""

    __slots__ = ()
    is_separable = False

    @override
    def read(self) -> Contents:
        return tuple(e for e in gc.get_referents(self.target) if e is not type(self.target))

    @override
    def write(self, contents: Any) -> None:
        while not self.target.empty():
            self.target.get_nowait()
        for each in contents:
            self.target.put(each)


class IteratorHolder(Holder):
    """A generator or another iterator. Its changes can only be noticed."""

    __slots__ = ()
    is_writable = False
    is_separable = False
    has_plain_values = True

    def read(self) -> Contents:
        """Return the iterator's fields, and the identities of what it refers to."""
        size = type(self.target).__basicsize__ - object.__basicsize__
        fields = ctypes.string_at(id(self.target) + object.__basicsize__, size)
        return fields, *map(id, gc.get_referents(self.target))


class LocalHolder(DictHolder):
    """A ``threading.local``, as the test's real thread sees it. A simulated one starts empty."""

    __slots__ = ("_is_known", "_local")
    is_separable = False

    def __init__(self, target: Any) -> None:
        self._local = target
        self._is_known = False
        super().__init__({})
        self.is_busy = True
        self.update()

    def update(self) -> Contents | None:
        """Find the real thread's values first, since a client may have imported the module."""
        if not self._is_known and threading.get_ident() == real_thread_id():
            self._is_known = True
            self.target = threading.local.__getattribute__(self._local, "__dict__")
            self.contents = self.read()
        return super().update()


class LoopHolder(Holder):
    """An event loop, which only one thread can run at a time."""

    __slots__ = ()
    is_writable = False
    is_separable = False
    has_plain_values = True

    @override
    def read(self) -> Contents:
        return (self.target.is_running(),)


class LockHolder(Holder):
    """A lock. Each client uses a twin of the lock instead."""

    __slots__ = ()

    def new_twin(self) -> object:
        """Return a free lock of the same kind."""
        return allocate_lock() if type(self.target) is LockType else RLock()


class PoolHolder(Holder):
    """A pool of threads. A process uses a twin of it."""

    __slots__ = ()

    def containers(self) -> tuple[object, ...]:
        """Return nothing, since a pool has no contents to compare."""
        return ()


TWINNED = (LockHolder, PoolHolder)
