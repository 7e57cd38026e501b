"""Operations on a set of values that is stored as a sorted tuple (``Ascending``)."""

from __future__ import annotations

from typing import TypeVar

T = TypeVar("T", bound=int | str | tuple[int | str, ...])


def with_item(items: tuple[T, ...], item: T) -> tuple[T, ...]:
    """Return the items with ``item`` in its place, unless it is among them."""
    return items if item in items else tuple(sorted((*items, item)))


def without_item(items: tuple[T, ...], item: T) -> tuple[T, ...]:
    """Return the items other than ``item``."""
    return tuple([each for each in items if each != item])
