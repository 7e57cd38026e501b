"""Makes modules forget the threads of a run, as if its process had ended.

A library starts its thread at the first use, and keeps it in a singleton or a pool. The next run
would wait for that thread forever.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from threading import Thread
from types import FrameType, ModuleType
from typing import Any

from wavetank.core.interception.thread_pools import remove_worker
from wavetank.stateful.runtime.callers import is_program_module

_is_unset: dict[object, dict[str, bool]] = {}
"""For each module and class, whether each of its attributes was None when it was first seen."""

_seen_modules: set[str] = set()


def note_imported_modules() -> None:
    """Record the attributes of the new modules of the user's and of libraries."""
    if len(_seen_modules) == len(sys.modules):
        return
    for name in sys.modules.keys() - _seen_modules:
        module = sys.modules[name]
        if issubclass(type(module), ModuleType) and is_program_module(name):
            values = object.__getattribute__(module, "__dict__").values()
            classes = [each for each in values if issubclass(type(each), type)]
            for owner in (module, *classes):
                if owner not in _is_unset:
                    _is_unset[owner] = {name: each is None for name, each in _attributes(owner)}
    _seen_modules.clear()
    _seen_modules.update(sys.modules)


def _attributes(owner: object) -> list[tuple[str, object]]:
    try:
        return list(object.__getattribute__(owner, "__dict__").items())
    except AttributeError:
        return []


def possible_owners(frames: Iterable[FrameType]) -> Iterator[object]:
    """Yield the modules, the classes and the executor of the code that starts a thread."""
    for frame in frames:
        yield sys.modules.get(frame.f_globals.get("__name__", ""))
        if frame.f_code.co_argcount:
            first: Any = frame.f_locals.get(frame.f_code.co_varnames[0])
            if issubclass(type(first), ThreadPoolExecutor):
                yield first
            else:
                yield from (first if issubclass(type(first), type) else type(first)).__mro__


def forget_thread(thread: Thread, owners: Iterable[Any]) -> list[str]:
    """Take an ended thread from its executor, and unset the variables that were set to hold it.

    Return the names of all variables that have held it.
    """
    names = []
    for owner in owners:
        if isinstance(owner, ThreadPoolExecutor):
            remove_worker(owner, thread)
        elif (was_none := _is_unset.get(owner)) is not None:
            for name in [name for name, value in _attributes(owner) if _holds(value, thread)]:
                names.append(f"{owner.__name__}.{name}")
                if name not in was_none:
                    delattr(owner, name)
                elif was_none[name]:
                    setattr(owner, name, None)
    return names


def _holds(value: object, thread: Thread) -> bool:
    if issubclass(type(value), type | ModuleType):
        return False
    return value is thread or any(each is thread for _, each in _attributes(value))
