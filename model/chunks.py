"""Many entries in key order: what a large :class:`~wavetank.model.frozen_map.FrozenMap` holds.

Rules of this file: entries lie in chunks, small dicts of neighbours that nobody changes; a change
copies one of them and the short rows that list them.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import ItemsView, Iterator, Mapping, ValuesView
from itertools import chain, islice
from typing import Any, Generic, TypeVar

K = TypeVar("K")
V = TypeVar("V")

SMALL = 128
"""The number of entries up to which a map is one dict, and so the largest chunk."""

FULL = 64
"""The number of entries of a new chunk; two neighbours that have no more together become one."""


def with_new(entries: Mapping[K, V], key: K, value: V) -> dict[K, V]:
    """A copy with one more key, in order."""
    pairs = iter(entries.items())
    made = dict(islice(pairs, before(entries, key)))
    made[key] = value
    made.update(pairs)
    return made


def before(entries: Mapping[K, Any], key: K) -> int:
    """How many keys of a dict that is in key order are smaller than this one."""
    return bisect_left(list(entries), key)  # type: ignore[call-overload, no-any-return]


class Chunk(Generic[K, V]):
    """Some neighbouring entries in key order, at least one, and the sum of their hashes."""

    __slots__ = ("_total", "entries")

    def __init__(self, entries: dict[K, V]) -> None:
        self.entries = entries
        self._total: int | None = None

    def total(self) -> int:
        """The sum of the entries' hashes: the same in whatever chunks the entries lie."""
        if self._total is None:
            self._total = sum(map(hash, self.entries.items()))
        return self._total


class Chunks(Mapping[K, V], Generic[K, V]):
    """Many entries in key order: each once.

    ``firsts`` is the first key of each of the ``chunks``.
    """

    __slots__ = ("_size", "chunks", "firsts")
    __hash__ = None  # type: ignore[assignment]

    def __init__(self, firsts: tuple[K, ...], chunks: tuple[Chunk[K, V], ...], size: int) -> None:
        self.firsts: tuple[Any, ...] = firsts
        self.chunks = chunks
        self._size = size

    @classmethod
    def of(cls, in_order: dict[K, V]) -> Chunks[K, V]:
        """The entries of a dict that is in key order, cut into chunks."""
        pairs = iter(in_order.items())
        chunks = []
        while taken := dict(islice(pairs, FULL)):
            chunks.append(Chunk(taken))
        return cls(tuple(next(iter(c.entries)) for c in chunks), tuple(chunks), len(in_order))

    def _place(self, key: Any) -> int:
        """The number of the chunk in which the key is, or would be."""
        return max(bisect_right(self.firsts, key) - 1, 0)

    def _with(self, place: int, until: int, fresh: list[dict[K, V]], size: int) -> Chunks[K, V]:
        """The same with the chunks from ``place`` to before ``until`` replaced."""
        firsts = tuple(next(iter(entries)) for entries in fresh)
        chunks = tuple(Chunk(entries) for entries in fresh)
        return Chunks(
            self.firsts[:place] + firsts + self.firsts[until:],
            self.chunks[:place] + chunks + self.chunks[until:],
            size,
        )

    def set(self, key: K, value: V) -> Chunks[K, V]:
        """As in :class:`FrozenMap`."""
        place = self._place(key)
        entries = self.chunks[place].entries
        if key in entries:
            if entries[key] is value:
                return self
            chunks = list(self.chunks)
            chunks[place] = Chunk({**entries, key: value})
            return Chunks(self.firsts, tuple(chunks), self._size)
        grown = with_new(entries, key, value)
        fresh = [grown]
        if len(grown) > SMALL:
            pairs = iter(grown.items())
            fresh = [dict(islice(pairs, len(grown) // 2)), dict(pairs)]
        return self._with(place, place + 1, fresh, self._size + 1)

    def discard(self, key: K) -> Chunks[K, V]:
        """The same without a key that is there; chunks that have become small are joined."""
        place = self._place(key)
        left = self.chunks[place].entries.copy()
        del left[key]
        until = place + 1
        if until < len(self.chunks) and len(left) + len(self.chunks[until].entries) <= FULL:
            left.update(self.chunks[until].entries)
            until += 1
        return self._with(place, until, [left] if left else [], self._size - 1)

    def items_from(self, first: K) -> Iterator[tuple[K, V]]:
        """As in :class:`FrozenMap`."""
        place = self._place(first)
        entries = self.chunks[place].entries
        return chain(
            islice(entries.items(), before(entries, first), None),
            chain.from_iterable(c.entries.items() for c in islice(self.chunks, place + 1, None)),
        )

    def without_those_of(self, other: Chunks[K, V]) -> dict[K, V]:
        """The entries, in order, of the chunks that the other does not have too."""
        shared = set(self.chunks).intersection(other.chunks)
        fresh = (chunk.entries.items() for chunk in self.chunks if chunk not in shared)
        return dict(chain.from_iterable(fresh))

    def total(self) -> int:
        """The sum of the hashes of all entries."""
        return sum(chunk.total() for chunk in self.chunks)

    def _chunk(self, key: Any) -> dict[K, V]:
        """The entries among which the key is if it is anywhere.

        A key before the first, or that cannot be compared with the keys, is in none: any will do.
        """
        try:
            return self.chunks[bisect_right(self.firsts, key) - 1].entries
        except TypeError:
            return self.chunks[0].entries

    def __getitem__(self, key: K) -> V:
        return self._chunk(key)[key]

    def get(self, key: Any, default: Any = None) -> Any:
        """The value of ``key``, or ``default``."""
        return self._chunk(key).get(key, default)

    def __contains__(self, key: object) -> bool:
        return key in self._chunk(key)

    def __iter__(self) -> Iterator[K]:
        return chain.from_iterable(chunk.entries for chunk in self.chunks)

    def __len__(self) -> int:
        return self._size

    def values(self) -> ValuesView[V]:
        """The values, in ascending order of their keys."""
        return _Values(self)

    def items(self) -> ItemsView[K, V]:
        """The (key, value) pairs, ascending by key."""
        return _Items(self)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Chunks) or self._size != other._size:
            return False
        if self.firsts == other.firsts:
            return all(
                mine is theirs or mine.entries == theirs.entries
                for mine, theirs in zip(self.chunks, other.chunks, strict=True)
            )
        return all(mine == theirs for mine, theirs in zip(self.items(), other.items(), strict=True))


class _Values(ValuesView[V]):
    """The values of some chunks, without looking each key up."""

    __slots__ = ()
    _mapping: Chunks[Any, V]

    def __iter__(self) -> Iterator[V]:
        return chain.from_iterable(chunk.entries.values() for chunk in self._mapping.chunks)


class _Items(ItemsView[K, V]):
    """The entries of some chunks, without looking each key up."""

    __slots__ = ()
    _mapping: Chunks[K, V]

    def __iter__(self) -> Iterator[tuple[K, V]]:
        return chain.from_iterable(chunk.entries.items() for chunk in self._mapping.chunks)
