"""An immutable sequence that grows at its end and is forgotten from its beginning.

For histories: a change copies one chunk and the short list of chunks, never all that happened so
far. Like a :class:`~wavetank.model.frozen_map.FrozenMap` it is a value: equal lists are equal and
hash equal, whatever way they were made.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, islice
from typing import Any, Generic, TypeVar, overload

T = TypeVar("T")

_FULL = 128
"""The number of items in a chunk that is full."""


class _Chunk(Generic[T]):
    """Neighbouring items, and the sum of their hashes once it was asked for."""

    __slots__ = ("_total", "items")

    def __init__(self, items: tuple[T, ...]) -> None:
        self.items = items
        self._total: int | None = None

    def total(self) -> int:
        """The sum of the items' hashes: the same in whatever chunks the items lie."""
        if self._total is None:
            self._total = sum(map(hash, self.items))
        return self._total


class FrozenList(Sequence[T], Generic[T]):
    """A hashable sequence with cheap :meth:`extend`, :meth:`since` and :meth:`drop`.

    Items must be hashable for ``hash`` to work. A slice is a tuple.
    """

    __slots__ = ("_chunks", "_dropped", "_hash", "_size")
    _chunks: tuple[_Chunk[T], ...]  # all of them full but the last
    _dropped: int  # items of the first chunk that are no longer part of the list
    _size: int
    _hash: int | None

    def __init__(self, items: Iterable[T] = ()) -> None:
        if isinstance(items, FrozenList):
            self._chunks, self._dropped, self._size = items._chunks, items._dropped, items._size
        else:
            given = tuple(items)
            self._chunks, self._dropped, self._size = _cut(given), 0, len(given)
        self._hash = None

    @classmethod
    def _adopt(cls, chunks: tuple[_Chunk[T], ...], dropped: int, size: int) -> FrozenList[T]:
        made: FrozenList[T] = object.__new__(cls)
        made._chunks, made._dropped, made._size, made._hash = chunks, dropped, size, None
        return made

    def append(self, item: T) -> FrozenList[T]:
        """The list with one more item."""
        return self.extend((item,))

    def extend(self, items: tuple[T, ...]) -> FrozenList[T]:
        """The list with these after its own."""
        if not items:
            return self
        chunks = self._chunks
        if chunks and len(chunks[-1].items) < _FULL:
            chunks, items = chunks[:-1], chunks[-1].items + items
            added = len(items) - len(self._chunks[-1].items)
        else:
            added = len(items)
        return self._adopt(chunks + _cut(items), self._dropped, self._size + added)

    def drop(self, count: int) -> FrozenList[T]:
        """The list without its first ``count`` items."""
        if count <= 0:
            return self
        if count >= self._size:
            return FrozenList()
        whole, dropped = divmod(self._dropped + count, _FULL)
        return self._adopt(self._chunks[whole:], dropped, self._size - count)

    def since(self, position: int) -> Iterator[T]:
        """The items from ``position`` on; what comes before costs nothing."""
        whole, start = divmod(self._dropped + max(position, 0), _FULL)
        if whole >= len(self._chunks):
            return iter(())
        return chain(
            islice(self._chunks[whole].items, start, None),
            chain.from_iterable(chunk.items for chunk in islice(self._chunks, whole + 1, None)),
        )

    def after(self, value: Any, key: Callable[[T], Any], until: Any = None) -> tuple[T, ...]:
        """The items whose ``key``, which ascends along the list, is above ``value``.

        ``until``: and not above this. Costs what it gives, not what lies around it.
        """
        chunks = self._chunks
        if self._size > 1 and len(last := chunks[-1].items) > 1 and key(last[-2]) <= value:
            newest = key(last[-1])  # most ask for what has just happened
            return last[-1:] if newest > value and (until is None or newest <= until) else ()
        first = max(len(chunks) - 1, 0)
        if first and key(chunks[first].items[0]) > value:
            first = bisect_right(chunks, value, key=lambda chunk: key(chunk.items[-1]))
        found: list[T] = []
        for place in range(first, len(chunks)):
            items = chunks[place].items
            start = bisect_right(items, value, 0 if place else self._dropped, key=key)
            end = len(items) if until is None else bisect_right(items, until, start, key=key)
            found += items[start:end]
            if end < len(items):
                break
        return tuple(found)

    @overload
    def __getitem__(self, index: int) -> T: ...
    @overload
    def __getitem__(self, index: slice) -> tuple[T, ...]: ...
    def __getitem__(self, index: int | slice) -> T | tuple[T, ...]:
        if isinstance(index, slice):
            start, stop, step = index.indices(self._size)
            if step == 1:
                return tuple(islice(self.since(start), max(stop - start, 0)))
            return tuple(self)[index]
        position = index + self._size if index < 0 else index
        if not 0 <= position < self._size:
            raise IndexError(index)
        whole, rest = divmod(self._dropped + position, _FULL)
        return self._chunks[whole].items[rest]

    def __iter__(self) -> Iterator[T]:
        return self.since(0)

    def __len__(self) -> int:
        return self._size

    def __eq__(self, other: object) -> bool:
        if self is other:
            return True
        if not isinstance(other, FrozenList):
            return NotImplemented
        if self._size != other._size:
            return False
        if self._dropped == other._dropped:
            pairs = zip(self._chunks, other._chunks, strict=True)
            if all(mine is theirs for mine, theirs in pairs):
                return True
        return all(mine == theirs for mine, theirs in zip(self, other, strict=True))

    def __hash__(self) -> int:
        if self._hash is None:
            total = sum(chunk.total() for chunk in self._chunks)
            if self._dropped:
                total -= sum(map(hash, self._chunks[0].items[: self._dropped]))
            self._hash = hash((self._size, total))
        return self._hash

    def __reduce__(self) -> tuple[Any, ...]:
        return (FrozenList, (tuple(self),))

    def __repr__(self) -> str:
        return f"FrozenList({tuple(self)!r})"


def _cut(items: tuple[T, ...]) -> tuple[_Chunk[T], ...]:
    return tuple(_Chunk(items[at : at + _FULL]) for at in range(0, len(items), _FULL))
