"""An immutable mapping whose iteration is always in the order of its keys.

Rules of this file: a :class:`FrozenMap` is a value. Equal maps are equal, hash equal and iterate
in the same order whatever the way they were made, so replay and shrinking never depend on hash
seeds or on insertion order (persistent tries iterate in hash order, which differs between equal
maps or between hash seeds).

It is a ``dict`` that nobody can change, copied on change: at tens of entries nothing beats that,
and looking something up costs no call of ours. With more than ``SMALL`` entries it holds chunks of
such dicts, of which a change copies one. Which of the two it is follows from the number of entries
alone; where the chunks begin depends on the history, so nothing that can be seen (equality, hash,
order) depends on it.
"""

from __future__ import annotations

from collections.abc import ItemsView, Iterable, Iterator, KeysView, Mapping, ValuesView
from itertools import islice
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Generic, NoReturn, TypeAlias, TypeVar

from wavetank.model.chunks import FULL, SMALL, Chunks, before, with_new
from wavetank.model.same import once

K = TypeVar("K")
V = TypeVar("V")

if TYPE_CHECKING:
    _Table = Mapping  # what can be done with it: nothing that changes it
else:
    _Table = dict

Change: TypeAlias = tuple[K, V | None, V | None]
"""A key, its value before and its value now; None for a value that is not there."""


def _refuse(self: Any, *_: Any) -> NoReturn:
    raise TypeError("a FrozenMap is a value: use set(), discard() or update(), which give another")


class FrozenMap(Generic[K, V], _Table[K, V]):
    """A hashable mapping, iterated in ascending key order.

    Keys must be comparable with each other; values must be hashable for ``hash`` to work.
    """

    __slots__ = ("_hash", "_way")
    _hash: int
    _way: _Way | None

    def __new__(cls, entries: Mapping[K, V] | Iterable[tuple[K, V]] = ()) -> FrozenMap[K, V]:
        """The map of these entries; itself when they are one."""
        if isinstance(entries, FrozenMap):
            return entries
        pairs = dict(entries)
        return _of(dict(sorted(pairs.items())) if len(pairs) > 1 else pairs)

    def __init__(self, entries: Mapping[K, V] | Iterable[tuple[K, V]] = ()) -> None:
        """All was done when it was made."""

    if TYPE_CHECKING:

        def __getitem__(self, key: K) -> V: ...
        def __iter__(self) -> Iterator[K]: ...
        def __len__(self) -> int: ...

    else:
        __setitem__ = __delitem__ = __ior__ = clear = pop = popitem = setdefault = _refuse

    @staticmethod
    def in_order(entries: dict[K, V]) -> FrozenMap[K, V]:
        """The map of entries whose keys ascend already."""
        return _of(entries)

    def set(self, key: K, value: V) -> FrozenMap[K, V]:
        """The same map with ``key`` bound to ``value``; itself when it already is."""
        if key in self:
            if self[key] is value:
                return self
        elif self and not _last(self) < key:
            return _on(self, key, _of(with_new(self, key, value)))
        elif len(self) == SMALL:
            return _on(self, key, _of({**self, key: value}))
        changed: FrozenMap[K, V] = _new(FrozenMap)
        _fill(changed, self)
        _put(changed, key, value)
        return _on(self, key, changed)

    def update(self, changes: Mapping[K, V]) -> FrozenMap[K, V]:
        """The same map with every binding of ``changes``."""
        if not changes:
            return self
        if len(changes) * FULL < len(self):
            made = self
            for key, value in changes.items():
                made = made.set(key, value)
            return made
        return FrozenMap({**self, **changes})

    def discard(self, key: K) -> FrozenMap[K, V]:
        """The same map without ``key``; itself when the key is absent."""
        if key not in self:
            return self
        left = _copied(self)
        _drop(left, key)
        return _on(self, key, left)

    def items_from(self, first: K) -> Iterator[tuple[K, V]]:
        """The (key, value) pairs whose key is ``first`` or greater, ascending.

        Costs what it yields, not what comes before.
        """
        return islice(self.items(), before(self, first), None)

    def items_between(self, first: K, last: K) -> Iterator[tuple[K, V]]:
        """The (key, value) pairs with ``first <= key < last``, ascending.

        Costs what it yields, not what lies around it.
        """
        for pair in self.items_from(first):
            if not pair[0] < last:  # type: ignore[operator]
                return
            yield pair

    def changes_from(self, before: FrozenMap[K, V]) -> tuple[Change[K, V], ...]:
        """(key, value before, value now) of every value that is not the same object as before.

        Ascending by key; None for a value that is not there. A map knows by which few changes it
        was made out of another; else, of large maps, only the chunks that differ are looked at.
        """
        way = self._way
        if way is not None and way[2] and way[0] is before._way:  # one change, as mostly
            key = way[1]
            return ((key, before.get(key), self.get(key)),)
        return _between(before, self)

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
        inside = ", ".join(f"{key!r}: {value!r}" for key, value in self.items())
        return f"FrozenMap({{{inside}}})"


_Way: TypeAlias = tuple[Any, Any, int]
"""Where a map comes from: the way of the one before it, the key that was changed, and how many of
these follow one another; the first has none before it. Ways are told apart by identity, and keep
nothing of the maps themselves alive."""

_KNOWN_WAY = 32
"""Changes that a map knows of at most."""


def _on(before: FrozenMap[K, V], key: K, after: FrozenMap[K, V]) -> FrozenMap[K, V]:
    """The map ``after`` this key has changed in the one ``before``; it remembers that."""
    way = before._way
    if way is None or way[2] == _KNOWN_WAY:
        way = before._way = (None, key, 0)
    after._way = (way, key, way[2] + 1)
    return after


def _keys_between(before: FrozenMap[K, V], after: FrozenMap[K, V]) -> set[K] | None:
    """The keys that were changed between two maps, None if that is not known."""
    start, way = before._way, after._way
    keys: set[K] = set()
    while way is not None:
        if way is start:
            return keys
        way, key, _ = way
        keys.add(key)
    return None


_new: Any = dict.__new__
_fill: Any = dict.update
_put: Any = dict.__setitem__
_drop: Any = dict.__delitem__


def _copied(entries: Mapping[K, V]) -> FrozenMap[K, V]:
    """A small map of entries in key order, not yet shown to anybody."""
    made: FrozenMap[K, V] = _new(FrozenMap)
    made._way = None
    _fill(made, entries)
    return made


def _of(in_order: dict[K, V]) -> FrozenMap[K, V]:
    """The map of entries that are in key order."""
    return _copied(in_order) if len(in_order) <= SMALL else _Large.of(Chunks.of(in_order))


def _last(entries: Any) -> Any:
    """The greatest key."""
    return next(reversed(entries))


class _Large(FrozenMap[K, V]):
    """A map of more than ``SMALL`` entries. Its own table is empty: all is in ``chunks``."""

    __slots__ = ("chunks",)
    chunks: Chunks[K, V]

    @classmethod
    def of(cls, chunks: Chunks[K, V]) -> _Large[K, V]:
        """The map of these entries."""
        made: _Large[K, V] = _new(cls)
        made._way = None
        made.chunks = chunks
        return made

    def set(self, key: K, value: V) -> FrozenMap[K, V]:
        """As of a small one."""
        moved = self.chunks.set(key, value)
        return self if moved is self.chunks else _on(self, key, self.of(moved))

    def discard(self, key: K) -> FrozenMap[K, V]:
        """As of a small one."""
        if key not in self.chunks:
            return self
        fewer = self.chunks.discard(key)
        left = _of(dict(fewer.items())) if len(fewer) <= SMALL else self.of(fewer)
        return _on(self, key, left)

    def items_from(self, first: K) -> Iterator[tuple[K, V]]:
        """As of a small one."""
        return self.chunks.items_from(first)

    def _hashed(self) -> int:
        return hash((len(self.chunks), self.chunks.total()))

    def __getitem__(self, key: K) -> V:
        return self.chunks[key]

    def get(self, key: Any, default: Any = None) -> Any:
        """The value of ``key``, or ``default``."""
        return self.chunks.get(key, default)

    def __contains__(self, key: object) -> bool:
        return key in self.chunks

    def __iter__(self) -> Iterator[K]:
        return iter(self.chunks)

    def __reversed__(self) -> Iterator[K]:
        return reversed(tuple(self.chunks))

    def __len__(self) -> int:
        return len(self.chunks)

    def keys(self) -> KeysView[K]:
        """The keys, ascending."""
        return self.chunks.keys()

    def values(self) -> ValuesView[V]:
        """The values, in ascending order of their keys."""
        return self.chunks.values()

    def items(self) -> ItemsView[K, V]:
        """The (key, value) pairs, ascending by key."""
        return self.chunks.items()

    def __eq__(self, other: object) -> bool:
        return self is other or (isinstance(other, _Large) and self.chunks == other.chunks)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = FrozenMap.__hash__


@once
def _between(before: FrozenMap[K, V], after: FrozenMap[K, V]) -> tuple[Change[K, V], ...]:
    """As :meth:`FrozenMap.changes_from`, of which several who look at one step ask."""
    keys = _keys_between(before, after)
    if keys is not None:
        rows = [(key, before.get(key), after.get(key)) for key in sorted(keys)]  # type: ignore[type-var]
        return tuple([row for row in rows if row[1] is not row[2]])
    found: Iterator[Change[K, V]]
    if isinstance(before, _Large) and isinstance(after, _Large):
        was, now = before.chunks, after.chunks
        if was.firsts == now.firsts:
            pairs = zip(was.chunks, now.chunks, strict=True)
            differ = ((one.entries, two.entries) for one, two in pairs if one is not two)
            found = (change for one, two in differ for change in _changes(one, two))
        else:
            found = _changes(was.without_those_of(now), now.without_those_of(was))
    else:
        found = _changes(before, after)
    return tuple(sorted(found, key=itemgetter(0)))


def _changes(was: Mapping[K, V], now: Mapping[K, V]) -> Iterator[Change[K, V]]:
    """(key, value before, value now) of what is not the same object; None for not there."""
    for key, value in now.items():
        old = was.get(key)
        if old is not value:
            yield key, old, value
    for key, value in was.items():
        if key not in now:
            yield key, value, None
