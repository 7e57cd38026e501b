"""Declarations of how API fields map to JSON: key, meaning of absence, and format.

A model class has typed attributes for the fields that the model reads. Its ``rest`` holds the
remaining JSON uninterpreted: fields without an attribute, and any spelling that differs from what
encoding would produce (an omitted default, an explicit empty list, ``1000m`` for ``1``). Nothing is
lost, and an object created in the model, whose ``rest`` is empty, encodes with every default
written out. ``codec.py`` decodes and encodes according to these declarations.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum
from typing import Any

import attrs

from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen


class Sentinel(Enum):
    """Two sentinels that cannot occur in JSON.

    ``ABSENT``, in ``rest``: the JSON omitted a field that is encoded by default. ``DEFAULT``, in a
    declaration: use the attribute's own default.
    """

    ABSENT = "absent"
    DEFAULT = "default"


ABSENT = Sentinel.ABSENT


@frozen
class JsonFloat:
    """A non-integer JSON number, stored as text so that it never hashes or compares like an int.

    ``text``: the shortest representation, as Python prints the float.
    """

    text: str


FrozenJson = Any
"""A frozen JSON value: None, bool, int, str, JsonFloat, or a tuple or FrozenMap of these."""

UntypedFields = FrozenMap[str, Any]
"""An object's uninterpreted JSON by field name, plus :data:`ABSENT` markers."""

NO_UNTYPED_FIELDS: UntypedFields = FrozenMap()


@frozen
class ApiStruct:
    """The base class of all API types that have a JSON object as their encoding.

    ``rest`` holds the JSON that the model does not interpret. It is the last compared field of
    every subclass.
    """

    rest: UntypedFields = attrs.field(
        default=NO_UNTYPED_FIELDS, kw_only=True, metadata={"trailing": True}
    )


def freeze(value: Any) -> FrozenJson:
    """Convert JSON data (dicts and lists) to a frozen value."""
    if type(value) is str:
        return value
    if isinstance(value, dict):
        if not value:  # the common case in managedFields
            return NO_UNTYPED_FIELDS
        return FrozenMap.in_order(
            {k: each if type(each) is str else freeze(each) for k, each in sorted(value.items())}
        )
    if isinstance(value, list):
        return tuple(freeze(item) for item in value)
    if isinstance(value, float):
        return JsonFloat(repr(value))
    return value


def thaw(value: FrozenJson) -> Any:
    """Convert a frozen value back to JSON data; the inverse of :func:`freeze`."""
    if type(value) is str:  # the common case, and the FrozenMap check is slow
        return value
    if isinstance(value, FrozenMap):
        return {key: item if type(item) is str else thaw(item) for key, item in value.items()}
    if isinstance(value, tuple):
        return [thaw(item) for item in value]
    if isinstance(value, JsonFloat):
        return float(value.text)
    return str(value) if isinstance(value, str) else value


@frozen
class JsonMapping:
    """The JSON mapping of one field.

    - ``key``: the JSON name, or "" for the attribute's name in camelCase.
    - ``absent``: the value of an omitted field; ``Sentinel.DEFAULT`` for the attribute's default.
    - ``written``: whether the field is encoded even when it equals ``absent``; if None, it is
      unless that value is empty.
    - ``filled``: whether the API server adds the field to an object that omits it.
    - ``format``: "" or one of time, micro_time, times, quantities, text (a subclass of ``str``).
    """

    key: str = ""
    absent: Any = Sentinel.DEFAULT
    written: bool | None = None
    filled: bool = True
    format: str = ""


_DEFAULT_JSON_MAPPING = JsonMapping()


def json_field(
    default: Any = attrs.NOTHING,
    *,
    key: str = "",
    absent: Any = Sentinel.DEFAULT,
    written: bool | None = None,
    filled: bool = True,
    format: str = "",
) -> Any:
    """Declare an attrs field with a custom JSON mapping (:class:`JsonMapping`)."""
    mapping = JsonMapping(key, absent, written, filled, format)
    return attrs.field(default=default, metadata={"wire": mapping})


def json_mapping_of(attribute: attrs.Attribute[Any]) -> JsonMapping:
    """Return the field's JSON mapping."""
    mapping: JsonMapping = attribute.metadata.get("wire", _DEFAULT_JSON_MAPPING)
    return mapping


def to_camel_case(name: str) -> str:
    """Return an attribute's JSON name: ``max_surge`` becomes ``maxSurge``."""
    first, *others = name.split("_")
    return first + "".join(word.capitalize() for word in others)


def implied_defaults_of(value: Any) -> Mapping[str, FrozenJson]:
    """Return the class's ``IMPLIED``: API server defaults for fields without an attribute.

    A callable ``IMPLIED`` is called with the object (the pull policy depends on the image's tag).
    """
    implied = getattr(type(value), "IMPLIED", NO_UNTYPED_FIELDS)
    defaults: Mapping[str, FrozenJson] = implied(value) if callable(implied) else implied
    return defaults
