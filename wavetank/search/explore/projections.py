"""Projections of values onto the fields that an invariant has read so far.

Many Raft member states differ only in fields that a given invariant does not read, so it cannot
distinguish them. The fields are learned, not declared: a projection starts with no fields and
raises when a missing one is accessed. Later projections include that field.
"""

from __future__ import annotations

from collections.abc import Hashable
from functools import cache
from typing import Any, NoReturn

import attrs

from wavetank.model.values import WRITABLE_COPIERS
from wavetank.search.explore.fingerprints import Interner

ReadFields = dict[str, "ReadFields"]
"""Tree of the fields that are read from a value, and from each of those fields in turn."""

WHOLE_VALUE = ""
"""Key in :data:`ReadFields` that marks a value that is itself compared, hashed or copied."""


class MissingFieldRead(BaseException):
    """Raised when a projection lacks a field. Projections built afterwards include it."""


class Projections:
    """Interning table of projections, stored in ``values``. Only instances of the ``opened``
    classes are projected.
    """

    def __init__(self, opened: frozenset[type]) -> None:
        self.read: ReadFields = {}
        self.opened = opened
        self.values: list[Any] = []
        self._numbers = Interner[Hashable]()

    def __call__(self, value: Any) -> int:
        """Return the id of the projection of ``value`` onto the fields known to be read."""
        number = self._numbers(self._key_of(value, self.read))
        if number == len(self.values):
            self.values.append(self._project(value, self.read))
        return number

    def _key_of(self, value: Any, read: ReadFields) -> Any:
        if type(value) not in self.opened or WHOLE_VALUE in read:
            return value
        return type(value), *[self._key_of(getattr(value, name), read[name]) for name in read]

    def _project(self, value: Any, read: ReadFields) -> Any:
        if type(value) not in self.opened or WHOLE_VALUE in read:
            return value
        projection = object.__new__(_make_projection_class(value.__class__))
        object.__setattr__(projection, "_read", read)
        for name, inner in read.items():
            object.__setattr__(projection, name, self._project(getattr(value, name), inner))
        return projection


@cache
def _make_projection_class(kind: Any) -> Any:
    def record_missing(projection: Any, name: str) -> NoReturn:
        projection._read.setdefault(name if name in attrs.fields_dict(kind) else WHOLE_VALUE, {})
        raise MissingFieldRead

    def record_whole_read(projection: Any, *_: Any) -> NoReturn:
        record_missing(projection, WHOLE_VALUE)

    methods = dict.fromkeys(("__eq__", "__ne__", "__hash__"), record_whole_read)
    projection_class = type(
        kind.__name__,
        (kind,),
        {**methods, "__getattr__": record_missing, "__dict__": property(record_whole_read)},
    )
    WRITABLE_COPIERS[projection_class] = record_whole_read  # ``evolve`` reads every field
    return projection_class
