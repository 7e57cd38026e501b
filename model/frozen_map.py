"""Immutable mapping that always iterates in key order.

A :class:`FrozenMap` is a value. Maps with the same entries compare equal, hash equal and iterate in
the same order however they were built, so replay and shrinking never depend on hash seeds or
insertion order. (Persistent tries iterate in hash order, which can differ between equal maps or
between hash seeds.)

A small map is a read-only ``dict`` that is copied on update. That is fastest for tens of entries,
and a lookup runs no Python code. A map with more than ``MAX_UNCHUNKED_SIZE`` entries holds chunks
of such dicts, and an update copies one chunk. The representation depends only on the number of
entries. Chunk boundaries depend on the update history, so equality, hash and order must not depend
on them.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import ItemsView, Iterable, Iterator, KeysView, Mapping, ValuesView
from itertools import islice, takewhile
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Generic, NoReturn, TypeAlias, TypeVar

from wavetank.model.chunks import (
    CHUNK_SIZE,
    MAX_UNCHUNKED_SIZE,
    ChunkedMap,
    count_keys_before,
    insert_sorted,
)
from wavetank.model.identity_cache import memoize_last_call, memoize_recent_calls

K = TypeVar("K")
V = TypeVar("V")

if TYPE_CHECKING:
    _Table = Mapping  # type checkers see only the read-only interface
else:

    class _Table(dict):
        """The writable base of a map. A new map is filled as this class, and then frozen."""

        __slots__ = ("_hash", "_way")


EntryChange: TypeAlias = tuple[K, V | None, V | None]
"""A key, its old value and its new value. None stands for an absent value."""


def _reject_mutation(self: Any, *_: Any) -> NoReturn:
    raise TypeError(
        "a FrozenMap is immutable; use set(), discard() or update(), which return a new map"
    )


class FrozenMap(Generic[K, V], _Table[K, V]):  # noqa: UP046 - Generic has to come first
    """A hashable mapping, iterated in ascending key order.

    Keys must be comparable with each other; values must be hashable for ``hash`` to work.
    """

    __slots__ = ()
    _hash: int
    _way: _UpdateHistory | None

    def __new__(cls, entries: Mapping[K, V] | Iterable[tuple[K, V]] = ()) -> FrozenMap[K, V]:
        """Return a map of these entries, or ``entries`` itself if it is already a FrozenMap."""
        if isinstance(entries, FrozenMap):
            return entries
        pairs = dict(entries)
        if len(pairs) <= 1:
            return _new_small_map(pairs)
        return _from_sorted_entries(dict(sorted(pairs.items())))

    if TYPE_CHECKING:

        def __init__(self, entries: Mapping[K, V] | Iterable[tuple[K, V]] = ()) -> None: ...
        def __getitem__(self, key: K) -> V: ...
        def __iter__(self) -> Iterator[K]: ...
        def __len__(self) -> int: ...

    else:
        __init__ = object.__init__  # does nothing; ``__new__`` has built the map
        __setitem__ = __delitem__ = __ior__ = clear = pop = popitem = setdefault = _reject_mutation

    @staticmethod
    def in_order(entries: dict[K, V]) -> FrozenMap[K, V]:
        """Build a map from entries that are already in key order."""
        return _from_sorted_entries(entries)

    def set(self, key: K, value: V) -> FrozenMap[K, V]:
        """Return a copy with ``key`` set to ``value``, or ``self`` if it already is."""
        old = self.get(key, _ABSENT)  # faster than `in` and `[]` on a subclass of dict
        if old is value:
            return self
        if old is _ABSENT:
            # A new key that does not sort last cannot simply be appended.
            if self and not _max_key(self) < key:
                return _record_update(
                    self, key, _from_sorted_entries(insert_sorted(self, key, value))
                )
            if len(self) == MAX_UNCHUNKED_SIZE:
                return _record_update(self, key, _from_sorted_entries({**self, key: value}))
        changed = _writable()
        changed |= self
        changed[key] = value
        # _record_update(), inlined: this is the most frequent update in a model.
        history = self._way
        if history is None or history[2] == _MAX_HISTORY_LENGTH:
            history = self._way = (None, key, 0)
        changed._way = (history, key, history[2] + 1)
        changed.__class__ = FrozenMap
        return changed  # type: ignore[no-any-return]

    def update(self, changes: Mapping[K, V]) -> FrozenMap[K, V]:
        """Return a copy with all entries of ``changes`` set."""
        if not changes:
            return self
        if len(changes) * CHUNK_SIZE < len(self):
            result = self
            for key, value in changes.items():
                result = result.set(key, value)
            return result
        merged = {**self, **changes}
        has_new_key = len(merged) > len(self)
        return FrozenMap(merged) if has_new_key else _from_sorted_entries(merged)

    def discard(self, key: K) -> FrozenMap[K, V]:
        """Return a copy without ``key``, or ``self`` if the key is absent."""
        if key not in self:
            return self
        result = _new_small_map(self)
        _dict_delitem(result, key)
        return _record_update(self, key, result)

    def items_from(self, first: K) -> Iterator[tuple[K, V]]:
        """Iterate in key order over the (key, value) pairs whose key is at least ``first``.

        The cost depends on the number of pairs yielded, not on the number skipped.
        """
        return islice(self.items(), count_keys_before(self, first), None)

    def items_between(self, first: K, last: K) -> Iterator[tuple[K, V]]:
        """Iterate in key order over the (key, value) pairs with ``first <= key < last``.

        The cost depends on the number of pairs yielded, not on the size of the map.
        """
        keys: list[Any] = list(self)
        start = bisect_left(keys, first)  # type: ignore[call-overload]
        end = bisect_left(keys, last)  # type: ignore[call-overload]
        return islice(self.items(), start, end) if start < end else iter(())

    def changes_from(self, before: FrozenMap[K, V]) -> tuple[EntryChange[K, V], ...]:
        """Return (key, old value, new value) for each value that is not identical in ``before``.

        The result is sorted by key, with None for an absent value. A map records the last few
        updates that produced it, which is the fast path. Otherwise, for large maps, only the chunks
        that differ are compared.
        """
        # A history is (previous history, changed key, chain length).
        history = self._way
        # Common case: one update.
        if history is not None and history[2] and history[0] is before._way:
            key = history[1]
            return ((key, before.get(key), self.get(key)),)
        return _memoized_diff(before, self)

    def keys_changed(self, other: FrozenMap[K, V]) -> Iterable[K] | None:
        """Return the keys updated to derive one map from the other, or None if that is unknown."""
        return _changed_keys_from_history(other, self) or _changed_keys_from_history(self, other)

    def segments(self) -> Iterable[Mapping[K, V]]:
        """Return the entries in order, as mappings that later versions of the map mostly share."""
        return (self,)

    def _hashed(self) -> int:
        return hash(tuple(self.items()))

    def __hash__(self) -> int:
        try:
            return self._hash
        except AttributeError:
            self._hash = self._hashed()
            return self._hash

    def __reduce__(self) -> tuple[Any, ...]:
        return (FrozenMap, (dict(self.items()),))

    def __repr__(self) -> str:
        text = ", ".join(f"{key!r}: {value!r}" for key, value in self.items())
        return f"FrozenMap({{{text}}})"


_UpdateHistory: TypeAlias = tuple[Any, Any, int]
"""A map's update history: (the previous map's history, the changed key, the chain length).

The first link has no previous history. Histories are compared by identity and hold no references to
the maps.
"""

_MAX_HISTORY_LENGTH = 32
"""Maximum number of updates in a map's history."""


def _record_update[K, V](
    before: FrozenMap[K, V], key: K, after: FrozenMap[K, V]
) -> FrozenMap[K, V]:
    """Record that ``after`` was derived from ``before`` by changing ``key``, and return it."""
    history = before._way
    if history is None or history[2] == _MAX_HISTORY_LENGTH:
        history = before._way = (None, key, 0)
    after._way = (history, key, history[2] + 1)
    return after


def _changed_keys_from_history[K, V](
    before: FrozenMap[K, V], after: FrozenMap[K, V]
) -> set[K] | None:
    """Return the keys changed between two maps, or None if the history does not connect them."""
    start = before._way
    history = after._way
    keys: set[K] = set()
    while history is not None:
        if history is start:
            return keys
        history, key, _ = history
        keys.add(key)
    return None


_ABSENT = sentinel("_ABSENT")
_new: Any = dict.__new__
_writable: Any = _Table
_dict_delitem: Any = dict.__delitem__


def _new_small_map[K, V](entries: Mapping[K, V]) -> FrozenMap[K, V]:
    """Return a new small map of sorted entries. The caller may modify it until it is shared."""
    result = _writable()
    result |= entries
    result._way = None
    result.__class__ = FrozenMap
    return result  # type: ignore[no-any-return]


def _from_sorted_entries[K, V](in_order: dict[K, V]) -> FrozenMap[K, V]:
    """Build a map from entries that are in key order."""
    return (
        _new_small_map(in_order)
        if len(in_order) <= MAX_UNCHUNKED_SIZE
        else _ChunkedFrozenMap.of(ChunkedMap.of(in_order))
    )


def _max_key(entries: Any) -> Any:
    return next(reversed(entries))


class _ChunkedFrozenMap(FrozenMap[K, V]):
    """A map with more than ``MAX_UNCHUNKED_SIZE`` entries, all stored in ``chunks``.

    Its own dict is empty.
    """

    __slots__ = ("chunks",)
    chunks: ChunkedMap[K, V]

    @classmethod
    def of(cls, chunks: ChunkedMap[K, V]) -> _ChunkedFrozenMap[K, V]:
        """Wrap the chunks in a map."""
        result: _ChunkedFrozenMap[K, V] = _new(cls)
        result._way = None
        result.chunks = chunks
        return result

    def set(self, key: K, value: V) -> FrozenMap[K, V]:
        """See :meth:`FrozenMap.set`."""
        new_chunks = self.chunks.set(key, value)
        return self if new_chunks is self.chunks else _record_update(self, key, self.of(new_chunks))

    def discard(self, key: K) -> FrozenMap[K, V]:
        """See :meth:`FrozenMap.discard`."""
        if key not in self.chunks:
            return self
        new_chunks = self.chunks.discard(key)
        result = (
            _from_sorted_entries(dict(new_chunks.items()))
            if len(new_chunks) <= MAX_UNCHUNKED_SIZE
            else self.of(new_chunks)
        )
        return _record_update(self, key, result)

    def items_from(self, first: K) -> Iterator[tuple[K, V]]:
        """See :meth:`FrozenMap.items_from`."""
        return self.chunks.items_from(first)

    def items_between(self, first: K, last: K) -> Iterator[tuple[K, V]]:
        """See :meth:`FrozenMap.items_between`."""
        return takewhile(lambda pair: pair[0] < last, self.items_from(first))  # type: ignore[operator]

    def keys_changed(self, other: FrozenMap[K, V]) -> Iterable[K] | None:
        """See :meth:`FrozenMap.keys_changed`. Without a history, compare the unshared chunks."""
        return super().keys_changed(other) or [key for key, _, _ in self.changes_from(other)]

    def segments(self) -> Iterable[Mapping[K, V]]:
        """See :meth:`FrozenMap.segments`."""
        return [chunk.entries for chunk in self.chunks.chunks]

    def _hashed(self) -> int:
        return hash((len(self.chunks), self.chunks.total()))

    def __getitem__(self, key: K) -> V:
        return self.chunks.entries_for_key(key)[key]

    def get(self, key: Any, default: Any = None) -> Any:
        """Return the value for ``key``, or ``default``."""
        return self.chunks.entries_for_key(key).get(key, default)

    def __contains__(self, key: object) -> bool:
        return key in self.chunks

    def __iter__(self) -> Iterator[K]:
        return iter(self.chunks)

    def __reversed__(self) -> Iterator[K]:
        return reversed(tuple(self.chunks))

    def __len__(self) -> int:
        return len(self.chunks)

    def keys(self) -> KeysView[K]:
        """Return the keys in ascending order."""
        return self.chunks.keys()

    def values(self) -> ValuesView[V]:
        """Return the values in key order."""
        return self.chunks.values()

    def items(self) -> ItemsView[K, V]:
        """Return the (key, value) pairs in key order."""
        return self.chunks.items()

    def __eq__(self, other: object) -> bool:
        return self is other or (
            isinstance(other, _ChunkedFrozenMap) and self.chunks == other.chunks
        )

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = FrozenMap.__hash__


@memoize_last_call
def _memoized_diff[K, V](
    before: FrozenMap[K, V], after: FrozenMap[K, V]
) -> tuple[EntryChange[K, V], ...]:
    """Compute :meth:`FrozenMap.changes_from`; memoized because several callers diff each step."""
    keys = _changed_keys_from_history(before, after)
    if keys is not None:
        changes = [(key, before.get(key), after.get(key)) for key in sorted(keys)]  # type: ignore[type-var]
        return tuple([row for row in changes if row[1] is not row[2]])
    return _diff_without_history(before, after)


@memoize_recent_calls(16)
def _diff_without_history[K, V](
    before: FrozenMap[K, V], after: FrozenMap[K, V]
) -> tuple[EntryChange[K, V], ...]:
    """Compare the entries. One step may change several maps, which each caller diffs in turn."""
    if isinstance(before, _ChunkedFrozenMap) and isinstance(after, _ChunkedFrozenMap):
        old = before.chunks
        new = after.chunks
        found = diff_entries(old.without_those_of(new), new.without_those_of(old))
    else:
        found = diff_entries(before, after)
    return tuple(sorted(found, key=itemgetter(0)))


def diff_entries[K, V](before: Mapping[K, V], after: Mapping[K, V]) -> Iterator[EntryChange[K, V]]:
    """Yield (key, old value, new value) for values that are not identical; None means absent."""
    for key, value in after.items():
        old = before.get(key)
        if old is not value:
            yield key, old, value
    for key, value in before.items():
        if key not in after:
            yield key, value, None
