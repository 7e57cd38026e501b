"""Copy-with-changes for frozen values, several times faster than ``attrs.evolve``.

``attrs.evolve`` inspects the class on every call and reads the fields one by one. This module
inspects each class once. Most model values have a generated function that copies their slots
(``values.py``). Values without slots are copied through their ``__dict__``, and others are
constructed from a tuple of their fields. If none of these would give the same result,
``attrs.evolve`` is used.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from operator import attrgetter
from types import MemberDescriptorType
from typing import Any, TypeAlias, TypeVar

import attrs

from wavetank.model.stored_names import stored_fields
from wavetank.model.values import WRITABLE_COPIERS

T = TypeVar("T")

_new, _set = object.__new__, object.__setattr__
_copier_of = WRITABLE_COPIERS.get


def evolve(value: T, /, **changes: Any) -> T:
    """Return a copy of ``value`` with fields changed. Raises ``TypeError`` for an unknown field."""
    kind: Any = type(value)
    copier = _copier_of(kind)
    if copier is not None:
        copy: T = copier(value)
        try:
            for name in changes:
                setattr(copy, name, changes[name])
        except AttributeError:
            raise TypeError(f"{kind.__name__} has no field {name!r}") from None
        copy.__class__ = kind
        return copy
    size, places, read = _copy_strategy_for(kind)
    if size:
        fields = value.__dict__ | changes  # copies all fields at once
        if len(fields) != size:
            for name, stored in stored_fields(kind).items():
                if name in changes:
                    fields[stored] = fields.pop(name)
        if len(fields) == size:  # otherwise: an unknown field, or a cached value that may be stale
            changed: T = _new(kind)
            _set(changed, "__dict__", fields)
            return changed
    elif read is not None and changes.keys() <= places.keys():
        values = list(read(value))
        for name, new in changes.items():
            values[places[name]] = new
        constructed: T = kind(*values)
        return constructed
    return attrs.evolve(value, **changes)  # type: ignore[misc]


_CopyStrategy: TypeAlias = tuple[int, dict[str, int], Callable[[Any], tuple[Any, ...]] | None]
"""A class's copy strategy.

It holds the field count if ``__dict__`` is copied; otherwise the position of each field and a
getter that returns all fields as a tuple.
"""


@cache
def _copy_strategy_for(kind: Any) -> _CopyStrategy:
    fields = attrs.fields(kind)
    if hasattr(kind, "__attrs_post_init__") or not all(f.init and not f.kw_only for f in fields):
        return 0, {}, None
    has_slots = any(type(getattr(kind, f.name, None)) is MemberDescriptorType for f in fields)
    has_aliases = any(f.alias != f.name and f.alias not in stored_fields(kind) for f in fields)
    if not (has_slots or has_aliases or any(f.converter or f.validator for f in fields)):
        return len(fields), {}, None
    if len(fields) < 2:  # attrgetter does not return a tuple for a single field
        return 0, {}, None
    places = {f.alias: place for place, f in enumerate(fields)}
    return 0, places, attrgetter(*(f.name for f in fields))
