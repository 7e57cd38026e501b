"""A memo table: like ``functools.cache``, but a lookup is as cheap as in a dict."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import TypeVar

K = TypeVar("K", bound=Hashable)
V = TypeVar("V")


class MemoTable(dict[K, V]):
    """A dict that computes and stores the value of a missing key on first lookup."""

    __slots__ = ("_make",)

    def __init__(self, make: Callable[[K], V]) -> None:
        self._make = make

    def __missing__(self, key: K) -> V:
        value = self[key] = self._make(key)
        return value
