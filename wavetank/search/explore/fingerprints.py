"""Stable 64-bit fingerprints of values, and value interning.

A fingerprint is the same in every process and run. ``hash()`` is unsuitable: it differs between
runs, and -1 and -2 collide. Trace digests are unsuitable too: they omit defaults in order to
survive model changes, and serialize the whole state each time. Here each object is hashed once and
is represented in its container by that hash (a Merkle tree).
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping
from dataclasses import fields, is_dataclass
from enum import Enum, Flag
from functools import cache
from hashlib import blake2b
from types import FunctionType, NoneType
from typing import Any

import attrs

from wavetank.core.errors import BadInput
from wavetank.model.frozen_list import FrozenList
from wavetank.model.frozen_map import FrozenMap
from wavetank.search.explore.space import ReductionFailed

FINGERPRINT_MASK = (1 << 64) - 1
_PRIMITIVE_TYPES = frozenset((int, str, bool, float, bytes, NoneType))
_MAX_CACHED_HASHES = 100_000


def collision_probability_bound(places: int, renamings: int = 1) -> float:
    """Return an upper bound on the probability that two of ``places`` states collide.

    This is the birthday bound for 64 bits, times the number of symmetry permutations
    (``renamings``).
    """
    return renamings * places**2 / 2.0**65


class Fingerprinter:
    """Fingerprint function that caches the hashes of substructures shared between values."""

    def __init__(self) -> None:
        self._hash_cache: dict[int, tuple[Any, str]] = {}

    def __call__(self, *values: Any) -> int:
        """Return the combined fingerprint of ``values``. Raises ``BadInput`` for a mutable
        value.
        """
        if len(self._hash_cache) > _MAX_CACHED_HASHES:
            self._hash_cache.clear()
        return int(self._hash_of(values)[:16], 16)

    def _hash_of(self, value: Any) -> str:
        cached = self._hash_cache.get(id(value))
        if cached is not None:
            return cached[1]
        kind = FrozenMap if isinstance(value, FrozenMap) else value.__class__
        parts = [
            repr(part) if part.__class__ in _PRIMITIVE_TYPES else self._hash_of(part)
            for part in _parts_getter(kind)(value)
        ]
        if kind is frozenset:
            parts.sort()
        text = f"{kind.__module__}.{kind.__qualname__}({','.join(parts)}"
        digest = blake2b(text.encode(), digest_size=16).hexdigest()
        # Keep the value alive, so that its id is not reused.
        self._hash_cache[id(value)] = value, digest
        return digest


@cache
def _parts_getter(kind: Any) -> Callable[[Any], Any]:
    if issubclass(kind, Flag):
        return lambda value: (value.value,)  # a combination may have no name
    if issubclass(kind, Enum):
        return lambda value: (value.name,)
    if issubclass(kind, tuple | frozenset | FrozenList):
        return iter
    if issubclass(kind, Mapping):
        return lambda value: (*value, *value.values())
    if issubclass(kind, type | FunctionType):
        return lambda value: (value.__module__, value.__qualname__)
    if issubclass(kind, int | str):
        return lambda value: (repr(value),)
    if attrs.has(kind):
        names = [each.name for each in attrs.fields(kind) if each.eq]
    elif is_dataclass(kind):
        names = [each.name for each in fields(kind) if each.compare]
    else:
        raise BadInput(
            f"the state of the model or of a monitor contains a {kind.__qualname__}; expected "
            "immutable values: numbers, strings, tuples, frozensets, FrozenMaps or frozen classes"
        )
    return lambda value: [getattr(value, name) for name in names]


class Interner[K: Hashable]:
    """Interning table: assigns each distinct value a consecutive id, from 0 to ``2 ** bits -
    1``.
    """

    def __init__(self, bits: int = 32) -> None:
        self.values: list[K] = []
        self._id_by_value: dict[K, int] = {}
        self._id_by_identity: dict[int, int] = {}
        self._most = 1 << bits

    def __call__(self, value: K) -> int:
        """Return the id of ``value``, assigning one if it is new."""
        number = self._id_by_identity.get(id(value))
        if number is None:
            number = self._id_by_value.setdefault(value, len(self.values))
            if number == len(self.values):
                if number >= self._most:
                    raise ReductionFailed(
                        "tables",
                        f"a part of the state has more than {self._most:,} distinct values",
                    )
                self.values.append(value)
                self._id_by_identity[id(value)] = number
        return number
