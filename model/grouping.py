"""Grouping of items by a key."""

from __future__ import annotations

from collections.abc import Callable, Iterable


def group_pairs[K, T](pairs: Iterable[tuple[K, T]]) -> dict[K, list[T]]:
    """Return the values of each key. Keys and values keep the order in which they come."""
    groups: dict[K, list[T]] = {}
    for key, value in pairs:
        groups.setdefault(key, []).append(value)
    return groups


def group_by[T, K](items: Iterable[T], key: Callable[[T], K]) -> dict[K, list[T]]:
    """Return the items of each key. Unlike ``itertools.groupby``, it needs no sorted input."""
    return group_pairs((key(item), item) for item in items)
