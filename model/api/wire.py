"""How a field of an API object travels as JSON: its key, what its absence means, its format.

Rules of this file: a class of the model types what the model reads, and keeps in ``rest`` what
else its JSON said, unread: fields without an attribute of their own, and whatever the JSON says
otherwise than the object would be written (a default left out, an empty list spelled out, ``1000m``
for ``1``). So nothing is lost, and an object made in the model, whose ``rest`` is empty, stands for
the JSON in which every default is written. ``codec.py`` reads and writes by these declarations.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum
from typing import Any

import attrs
from attrs import frozen

from wavetank.model.frozen_map import FrozenMap


class Mark(Enum):
    """Two values that no JSON has.

    ``ABSENT``, in ``rest``: the JSON says nothing of a field that is written by default.
    ``DEFAULT``, in a declaration: the attribute's own default.
    """

    ABSENT = "absent"
    DEFAULT = "default"


ABSENT = Mark.ABSENT


@frozen
class Fractional:
    """A JSON number that is no integer, by its shortest text (floats do not hash alike to ints).

    ``text``: as Python prints the float.
    """

    text: str


Json = Any
"""A JSON value, frozen: None, bool, int, str, Fractional, tuple of these, FrozenMap of these."""

Rest = FrozenMap[str, Any]
"""JSON by field name: what an object carries without reading it, and :data:`ABSENT` marks."""

NOTHING: Rest = FrozenMap()


def freeze(value: Any) -> Json:
    """JSON data (dicts, lists) as a frozen value."""
    if type(value) is str:
        return value
    if isinstance(value, dict):
        if not value:  # as most of managed fields are
            return NOTHING
        return FrozenMap.in_order(
            {k: each if type(each) is str else freeze(each) for k, each in sorted(value.items())}
        )
    if isinstance(value, list):
        return tuple(freeze(item) for item in value)
    if isinstance(value, float):
        return Fractional(repr(value))
    return value


def thaw(value: Json) -> Any:
    """The JSON data that :func:`freeze` was given."""
    if type(value) is str:  # most are, and asking whether one is a map is slow
        return value
    if isinstance(value, FrozenMap):
        return {key: item if type(item) is str else thaw(item) for key, item in value.items()}
    if isinstance(value, tuple):
        return [thaw(item) for item in value]
    if isinstance(value, Fractional):
        return float(value.text)
    return value


@frozen
class Wire:
    """How one field travels.

    ``key``: its JSON name, "" for the attribute's in camelCase. ``absent``: what its absence
    means, ``Mark.DEFAULT`` for the attribute's default. ``written``: whether it is written
    although it has that value; None: when that value is not empty. ``filled``: whether the API
    server writes it into an object that leaves it out. ``format``: "" or one of time, micro_time,
    times, quantities.
    """

    key: str = ""
    absent: Any = Mark.DEFAULT
    written: bool | None = None
    filled: bool = True
    format: str = ""


_PLAIN = Wire()


def wire(
    default: Any = attrs.NOTHING,
    *,
    key: str = "",
    absent: Any = Mark.DEFAULT,
    written: bool | None = None,
    filled: bool = True,
    format: str = "",
) -> Any:
    """An attrs field with something to say of how it travels (:class:`Wire`)."""
    how = Wire(key, absent, written, filled, format)
    return attrs.field(default=default, metadata={"wire": how})


def wire_of(attribute: attrs.Attribute[Any]) -> Wire:
    """What the field says of how it travels."""
    found: Wire = attribute.metadata.get("wire", _PLAIN)
    return found


def camel(name: str) -> str:
    """``max_surge`` -> ``maxSurge``: the JSON name of an attribute."""
    first, *others = name.split("_")
    return first + "".join(word.capitalize() for word in others)


def implied_by(value: Any) -> Mapping[str, Json]:
    """What the API server would write beside the attributes, by key: the class's ``IMPLIED``.

    A callable ``IMPLIED`` is asked with the object (the pull policy depends on the image's tag).
    """
    implied = getattr(type(value), "IMPLIED", NOTHING)
    found: Mapping[str, Json] = implied(value) if callable(implied) else implied
    return found
