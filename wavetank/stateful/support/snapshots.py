"""Compares two copies of what a user's rule can change."""

from __future__ import annotations

from types import NoneType
from typing import Any


def is_same_snapshot(before: Any, after: Any) -> bool:
    """Return whether two snapshots are certainly equal. Other objects may have changed in place."""
    if type(before) is not type(after):
        return False
    if type(before) is dict:
        before = list(before.items())
        after = list(after.items())
    if type(before) in (list, tuple):
        return len(before) == len(after) and all(map(is_same_snapshot, before, after))
    return type(before) in (int, str, bool, float, set, frozenset, NoneType) and before == after
