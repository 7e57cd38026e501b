"""Compares and restores what a user's rule can change."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Hashable
from copy import copy, deepcopy
from dataclasses import is_dataclass
from types import NoneType
from typing import Any

from wavetank.stateful.user_code.user_source import is_library_class


def copy_containers(value: Any, keep: Collection[Any] = ()) -> Any:
    """Copy containers and mutable dataclasses, except the objects to ``keep``."""
    if any(value is each for each in keep):
        return value
    if is_dataclass(value) and not isinstance(value, Hashable):  # it is mutable
        return deepcopy(value, {id(each): each for each in keep})
    if type(value) in (list, set):
        return type(value)(copy_containers(each, keep) for each in value)
    if type(value) is dict:
        return {key: copy_containers(item, keep) for key, item in value.items()}
    return value


def is_same_snapshot(before: Any, after: Any) -> bool:
    """Return whether two snapshots are certainly equal. Other objects may have changed in place."""
    if type(before) is not type(after):
        return False
    if type(before) is dict:
        before = list(before.items())
        after = list(after.items())
    if type(before) in (list, tuple):
        return len(before) == len(after) and all(map(is_same_snapshot, before, after, strict=False))
    return type(before) in (int, str, bool, float, set, frozenset, NoneType) and before == after


def restore_point(root: object) -> Callable[[], None]:
    """Return a function that undoes later changes to an object and to what it contains.

    It restores containers and the attributes of the user's objects in place.
    """
    saved: dict[int, tuple[Any, Any]] = {}
    pending = [root]
    while pending:
        value = pending.pop()
        if isinstance(value, tuple):
            pending += value
        elif not isinstance(value, dict | list | set | deque):
            if hasattr(value, "__dict__") and not is_library_class(type(value)):
                pending.append(vars(value))
        elif id(value) not in saved:
            saved[id(value)] = value, copy(value)
            pending += value.values() if isinstance(value, dict) else value

    def restore() -> None:
        for container, contents in saved.values():
            container.clear()
            add = container.update if isinstance(container, dict | set) else container.extend
            add(contents)

    return restore
