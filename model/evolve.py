"""A changed copy of a frozen value, several times faster than ``attrs.evolve``.

``attrs.evolve`` finds out anew each time which fields there are, and reads one after the other.
Here it is found out once a class. Values without slots, as a run's hottest are, are copied as the
table that they are (a tenth of the time, for 28 fields); others are made anew from a row of their
fields. Wherever that would not do the same it is left to ``attrs.evolve``.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from operator import attrgetter
from types import MemberDescriptorType
from typing import Any, TypeAlias, TypeVar

import attrs

T = TypeVar("T")

_new, _set = object.__new__, object.__setattr__


def evolve(value: T, /, **changes: Any) -> T:
    """``value`` with some fields changed. ``TypeError`` for a name that is not a field."""
    kind: Any = type(value)
    size, places, read = _copying(kind)
    if size:
        fields = value.__dict__ | changes  # copies the whole table at once
        if len(fields) == size:  # else no field, or something kept beside them, which may be stale
            changed: T = _new(kind)
            _set(changed, "__dict__", fields)
            return changed
    elif read is not None and changes.keys() <= places.keys():
        values = list(read(value))
        for name, new in changes.items():
            values[places[name]] = new
        made: T = kind(*values)
        return made
    return attrs.evolve(value, **changes)  # type: ignore[misc]


_Copying: TypeAlias = tuple[int, dict[str, int], Callable[[Any], tuple[Any, ...]] | None]
"""How many fields are copied as a table; else where each stands in a row, and what reads that."""


@cache
def _copying(kind: Any) -> _Copying:
    fields = attrs.fields(kind)
    if hasattr(kind, "__attrs_post_init__") or not all(f.init and not f.kw_only for f in fields):
        return 0, {}, None
    has_slots = any(type(getattr(kind, f.name, None)) is MemberDescriptorType for f in fields)
    if not has_slots and not any(f.converter or f.validator or f.alias != f.name for f in fields):
        return len(fields), {}, None
    if len(fields) < 2:  # of one field attrgetter makes no row
        return 0, {}, None
    places = {f.alias: place for place, f in enumerate(fields)}
    return 0, places, attrgetter(*(f.name for f in fields))
