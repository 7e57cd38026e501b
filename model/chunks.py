"""Chunked sorted storage behind a large :class:`~wavetank.model.frozen_map.FrozenMap`.

Entries are stored in chunks: small dicts of adjacent keys that are never modified. An update copies
one chunk and the short tuples that index the chunks.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import ItemsView, Iterator, Mapping, ValuesView
from itertools import chain, islice
from typing import Any, TypeVar

K = TypeVar("K")
V = TypeVar("V")

MAX_UNCHUNKED_SIZE = 256
"""Maximum number of entries in a map stored as a single dict.

The built-in ghost variables must fit, because the checker reads dozens of them in every step.
"""

CHUNK_SIZE = 64
"""Number of entries in a new chunk, which is split once it has more than twice as many.

Adjacent chunks with at most this many in total are merged.
"""


def insert_sorted[K, V](entries: Mapping[K, V], key: K, value: V) -> dict[K, V]:
    """Return a copy of a sorted dict with a new key inserted in order."""
    pairs = iter(entries.items())
    result = dict(islice(pairs, count_keys_before(entries, key)))
    result[key] = value
    result.update(pairs)
    return result


def count_keys_before[K](entries: Mapping[K, Any], key: K) -> int:
    """Return the number of keys in a sorted dict that are smaller than ``key``."""
    return bisect_left(list(entries), key)  # type: ignore[call-overload, no-any-return]


class Chunk[K, V]:
    """A non-empty run of adjacent entries in key order, with the cached sum of their hashes."""

    __slots__ = ("_total", "entries")

    def __init__(self, entries: dict[K, V]) -> None:
        self.entries = entries
        self._total: int | None = None

    def total(self) -> int:
        """Return the sum of the entries' hashes. Sums make a map's hash independent of chunking."""
        if self._total is None:
            self._total = sum(map(hash, self.entries.items()))
        return self._total


class ChunkedMap[K, V](Mapping[K, V]):
    """A sorted mapping stored in ``chunks``; ``firsts`` holds the first key of each chunk."""

    __slots__ = ("_size", "chunks", "firsts")
    __hash__ = None  # type: ignore[assignment]

    def __init__(self, firsts: tuple[K, ...], chunks: tuple[Chunk[K, V], ...], size: int) -> None:
        self.firsts: tuple[Any, ...] = firsts
        self.chunks = chunks
        self._size = size

    @classmethod
    def of(cls, in_order: dict[K, V]) -> ChunkedMap[K, V]:
        """Split a dict that is in key order into chunks."""
        pairs = iter(in_order.items())
        chunks = []
        while entries := dict(islice(pairs, CHUNK_SIZE)):
            chunks.append(Chunk(entries))
        return cls(tuple(next(iter(c.entries)) for c in chunks), tuple(chunks), len(in_order))

    def _place(self, key: Any) -> int:
        """Return the index of the chunk that holds the key, or would hold it."""
        return max(bisect_right(self.firsts, key) - 1, 0)

    def _with(self, place: int, until: int, fresh: list[dict[K, V]], size: int) -> ChunkedMap[K, V]:
        """Return a copy with the chunks from ``index`` up to, but excluding, ``stop`` replaced."""
        firsts = tuple(next(iter(entries)) for entries in fresh)
        chunks = tuple(Chunk(entries) for entries in fresh)
        return ChunkedMap(
            self.firsts[:place] + firsts + self.firsts[until:],
            self.chunks[:place] + chunks + self.chunks[until:],
            size,
        )

    def set(self, key: K, value: V) -> ChunkedMap[K, V]:
        """Return a copy with ``key`` set to ``value``, or ``self`` if it already is."""
        index = self._place(key)
        entries = self.chunks[index].entries
        if key in entries:
            if entries[key] is value:
                return self
            chunks = list(self.chunks)
            chunks[index] = Chunk({**entries, key: value})
            return ChunkedMap(self.firsts, tuple(chunks), self._size)
        grown = insert_sorted(entries, key, value)
        replacements = [grown]
        if len(grown) > 2 * CHUNK_SIZE:
            pairs = iter(grown.items())
            replacements = [dict(islice(pairs, len(grown) // 2)), dict(pairs)]
        return self._with(index, index + 1, replacements, self._size + 1)

    def discard(self, key: K) -> ChunkedMap[K, V]:
        """Return a copy without ``key``, which must be present. Small chunks are merged."""
        index = self._place(key)
        remaining = self.chunks[index].entries.copy()
        del remaining[key]
        stop = index + 1
        if (
            stop < len(self.chunks)
            and len(remaining) + len(self.chunks[stop].entries) <= CHUNK_SIZE
        ):
            remaining.update(self.chunks[stop].entries)
            stop += 1
        return self._with(index, stop, [remaining] if remaining else [], self._size - 1)

    def items_from(self, first: K) -> Iterator[tuple[K, V]]:
        """Iterate in key order over the entries whose key is at least ``first``."""
        index = self._place(first)
        entries = self.chunks[index].entries
        return chain(
            islice(entries.items(), count_keys_before(entries, first), None),
            chain.from_iterable(c.entries.items() for c in islice(self.chunks, index + 1, None)),
        )

    def without_those_of(self, other: ChunkedMap[K, V]) -> dict[K, V]:
        """Return, in key order, the entries of the chunks that are not shared with ``other``."""
        shared = set(self.chunks).intersection(other.chunks)
        unshared = (chunk.entries.items() for chunk in self.chunks if chunk not in shared)
        return dict(chain.from_iterable(unshared))

    def total(self) -> int:
        """Return the sum of the hashes of all entries."""
        return sum(chunk.total() for chunk in self.chunks)

    def entries_for_key(self, key: Any) -> dict[K, V]:
        """Return the entries of the only chunk that can contain the key.

        A key that is below the first key, or not comparable with the keys, is in no chunk, so any
        chunk will do.
        """
        try:
            return self.chunks[bisect_right(self.firsts, key) - 1].entries
        except TypeError:
            return self.chunks[0].entries

    def __getitem__(self, key: K) -> V:
        return self.entries_for_key(key)[key]

    def get(self, key: Any, default: Any = None) -> Any:
        """Return the value for ``key``, or ``default``."""
        return self.entries_for_key(key).get(key, default)

    def __contains__(self, key: object) -> bool:
        return key in self.entries_for_key(key)

    def __iter__(self) -> Iterator[K]:
        return chain.from_iterable(chunk.entries for chunk in self.chunks)

    def __len__(self) -> int:
        return self._size

    def values(self) -> ValuesView[V]:
        """Return the values in key order."""
        return _ChunkedValuesView(self)

    def items(self) -> ItemsView[K, V]:
        """Return the (key, value) pairs in key order."""
        return _ChunkedItemsView(self)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, ChunkedMap) or self._size != other._size:
            return False
        if self.firsts == other.firsts:
            return all(
                mine is theirs or mine.entries == theirs.entries
                for mine, theirs in zip(self.chunks, other.chunks, strict=True)
            )
        return all(mine == theirs for mine, theirs in zip(self.items(), other.items(), strict=True))


class _ChunkedValuesView(ValuesView[V]):
    """A values view that iterates over the chunks directly, without a lookup per key."""

    __slots__ = ()
    _mapping: ChunkedMap[Any, V]

    def __iter__(self) -> Iterator[V]:
        return chain.from_iterable(chunk.entries.values() for chunk in self._mapping.chunks)


class _ChunkedItemsView(ItemsView[K, V]):
    """An items view that iterates over the chunks directly, without a lookup per key."""

    __slots__ = ()
    _mapping: ChunkedMap[K, V]

    def __iter__(self) -> Iterator[tuple[K, V]]:
        return chain.from_iterable(chunk.entries.items() for chunk in self._mapping.chunks)
