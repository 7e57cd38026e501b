"""Strict conversion between model values and JSON data.

attrs instances and ``FrozenMap`` become objects, tuples become arrays and enums their values. An
API object is written as in a manifest. A field that may hold one of several classes stores the
class name under ``kind``. Nothing in a file is executed: classes come only from the model's
annotations.
"""

from __future__ import annotations

import re
import types
import typing
import unicodedata
from collections.abc import Collection, Iterable
from enum import Enum
from functools import cache
from typing import Any

import attrs

from wavetank.core.errors import BadInput, did_you_mean, short_repr
from wavetank.model.api.codec import Undecodable, with_explicit_defaults
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.kind_table import KIND_TABLE
from wavetank.model.api.meta import KubeObject
from wavetank.model.api.object_codec import decode_object, encode_object, kind_from_type_meta
from wavetank.model.api.schema import openapi
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.stated_fields import STATED_DEFAULTS, setting_fields
from wavetank.model.stored_names import (
    stored_attribute,
    stored_default,
    stored_field_name,
    stored_name,
)
from wavetank.model.type_structure import unwrap_newtype

_API_CLASSES = frozenset(row.cls for row in KIND_TABLE)
_SCALARS = (str, int, bool)
_SURROGATE = re.compile(r"[\ud800-\udfff]")


TYPE_DESCRIPTIONS: dict[Any, str] = {
    str: "a string",
    int: "a whole number",
    bool: "true or false",
    dict: "an object",
    list: "a list",
    (str, type(None)): "a string or null",
    (int, type(None)): "a whole number or null",
}


def to_json_data(value: Any, *, terse: bool = False, hint: Any = None) -> Any:
    """Return ``value`` as JSON data. With ``terse``, fields that have their default are omitted.

    ``hint`` is the value's annotation. If it is a union of classes, the object records its class.
    """
    if type(value) in _SCALARS:
        return value
    if _is_api_class(type(value)):
        return encode_object(value, terse=terse)
    if attrs.has(type(value)):
        hints = _type_hints(value.__class__)
        data = {
            stored_field_name(type(value), f.name): to_json_data(
                getattr(value, stored_attribute(f)), terse=terse, hint=hints[f.name]
            )
            for f in setting_fields(type(value))
            if f.init and not (terse and getattr(value, stored_attribute(f)) == _field_default(f))
        }
        return {"kind": stored_name(type(value)), **data} if len(_union_classes(hint)) > 1 else data
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, FrozenMap):
        inner = (typing.get_args(hint) or (None, None))[-1]
        return {
            str(key): to_json_data(item, terse=terse, hint=inner) for key, item in value.items()
        }
    if isinstance(value, tuple):
        inner = (_tuple_args(hint) or (None,))[0]
        return [to_json_data(item, terse=terse, hint=inner) for item in value]
    return value


def _field_default(field: attrs.Attribute[Any]) -> Any:
    """Return a field's default, or an object that equals nothing if it has none."""
    if field.default is attrs.NOTHING:
        return object()
    factory = getattr(field.default, "factory", None)
    return stored_default(field) if factory is None else factory()


@cache
def _tuple_args(hint: Any) -> tuple[Any, ...]:
    """Return the arguments of a ``tuple[...]`` annotation, which may be optional."""
    if typing.get_origin(hint) is tuple:
        return typing.get_args(hint)
    alternatives = typing.get_args(hint) if _is_union(hint) else ()
    return next((typing.get_args(a) for a in alternatives if typing.get_origin(a) is tuple), ())


def _is_union(hint: Any) -> bool:
    return typing.get_origin(hint) in (typing.Union, types.UnionType)


@cache
def _type_hints(kind: Any) -> dict[str, Any]:
    return typing.get_type_hints(kind)


def _union_classes(hint: Any) -> list[Any]:
    """Return the attrs classes among the members of a union."""
    if _is_union(hint):
        return [each for each in typing.get_args(hint) if attrs.has(each)]
    return []


def from_json_data(kind: Any, data: Any, where: str, path: str) -> Any:
    """Build a value of the class or annotation ``kind`` from JSON ``data``.

    ``where`` and ``path`` are the file and the JSON path, for error messages.
    """
    kind = unwrap_newtype(kind)
    if kind in _SCALARS:
        return _build_scalar(kind, data, where, path)
    origin = typing.get_origin(kind)
    if _is_api_class(kind):
        return _build_api_object(kind, data, where, path)
    if _is_union(kind):
        return _build_union(kind, data, where, path)
    if attrs.has(kind):
        return _build_object(kind, data, where, path)
    if origin is tuple:
        check_type(list, data, where, path)
        inner = typing.get_args(kind)
        if len(inner) == 2 and inner[1] is Ellipsis:
            inner = (inner[0],) * len(data)
        if len(inner) != len(data):
            raise BadInput(f"{where}: {path}: expected {len(inner)} values, found {len(data)}")
        return tuple(
            from_json_data(each, item, where, f"{path}[{i}]")
            for i, (each, item) in enumerate(zip(inner, data, strict=True))
        )
    if origin is FrozenMap:
        check_type(dict, data, where, path)
        key_kind, value_kind = typing.get_args(kind)
        return FrozenMap(
            {
                _build_key(key_kind, key, where, path): from_json_data(
                    value_kind, item, where, f"{path}.{key}"
                )
                for key, item in data.items()
            }
        )
    return _build_scalar(kind, data, where, path)


def check_type(kind: Any, data: Any, where: str, path: str) -> None:
    """Raise ``BadInput`` unless JSON data is an instance of ``kind``. A boolean is no number."""
    if not isinstance(data, kind) or (isinstance(data, bool) and kind is not bool):
        expected = TYPE_DESCRIPTIONS.get(kind, kind)
        raise BadInput(f"{where}: {path}: expected {expected}, found {short_repr(data)}")


def check_field_names(
    given: Collection[str], known: Collection[str], required: Iterable[str], where: str, path: str
) -> None:
    """Raise ``BadInput`` if an object has an unknown field, or lacks a required one."""
    for name in given:
        if name not in known:
            raise BadInput(f"{where}: {path}.{name}: unknown field{did_you_mean(name, known)}")
    for name in required:
        if name not in given:
            raise BadInput(f"{where}: {path}.{name}: the field is missing")


def _is_api_class(kind: Any) -> bool:
    """Return whether ``kind`` is a class of top-level API objects, which use the wire format."""
    return kind is KubeObject or kind is CustomResource or kind in _API_CLASSES


def _build_api_object(kind: Any, data: Any, where: str, path: str) -> Any:
    """Build an API object with its defaults. ``kind`` is its class, or ``KubeObject`` for any."""
    try:
        kind_entry = kind_from_type_meta(data, undefined=True)
        struct = openapi.struct_name_of(data["apiVersion"], kind_entry.kind)
        schema_error = (
            None
            if struct is None
            else next(openapi.validate_against_openapi(data, struct, strict=False), None)
        )
        if schema_error is not None:
            raise BadInput(f"{where}: {path}.{schema_error.field}: {schema_error.message}")
        obj = with_explicit_defaults(decode_object(data, row=kind_entry))
    except Undecodable as error:
        raise BadInput(f"{where}: {f'{path}.{error.path}'.rstrip('.')}: {error.message}") from None
    if kind is not KubeObject and not isinstance(obj, kind):
        raise BadInput(f"{where}: {path}.kind: expected {kind.__name__}, found {obj.kind!r}")
    return obj


def _build_key(kind: Any, key: str, where: str, path: str) -> Any:
    if unwrap_newtype(kind) is not int:
        return key
    if not key.lstrip("-").isdecimal():
        raise BadInput(f"{where}: {path}: expected whole numbers as keys, found {short_repr(key)}")
    return int(key)


def _build_scalar(kind: Any, data: Any, where: str, path: str) -> Any:
    if isinstance(kind, type) and issubclass(kind, Enum):
        for member in kind:
            if member.value == data:
                return member
        values = ", ".join(repr(member.value) for member in kind)
        raise BadInput(f"{where}: {path}: expected one of {values}, found {short_repr(data)}")
    if kind is Any:
        return data
    check_type(kind, data, where, path)
    if isinstance(data, str) and (found := _SURROGATE.search(data)):
        raise BadInput(f"{where}: {path}: expected text, found the character {found[0]!r}")
    return data


def escape_text(text: str) -> str:
    """Return the text with escapes for the characters that :func:`check_printable_text` rejects."""
    if text.isprintable():
        return text
    return "".join(repr(each)[1:-1] if _is_unsafe_character(each) else each for each in text)


def _is_unsafe_character(letter: str) -> bool:
    return unicodedata.category(letter) in ("Cc", "Cs") and letter not in "\n\t"


def check_printable_text(text: str, where: str, path: str) -> None:
    """Reject text that is unsafe to print: control characters and lone surrogates."""
    for letter in text:
        if _is_unsafe_character(letter):
            raise BadInput(f"{where}: {path}: expected text, found the character {letter!r}")


def _build_union(kind: Any, data: Any, where: str, path: str) -> Any:
    alternatives = typing.get_args(kind)
    if data is None and type(None) in alternatives:
        return None
    classes = _union_classes(kind)
    if len(classes) > 1 and isinstance(data, dict):
        names = {stored_name(each): each for each in classes}
        name = data.get("kind")
        if not isinstance(name, str) or name not in names:
            found = "the field is missing" if name is None else f"unknown {name!r}"
            suggestion = did_you_mean(name, names) if isinstance(name, str) else ""
            raise BadInput(
                f"{where}: {path}.kind: {found}{suggestion}; expected one of {', '.join(names)}"
            )
        rest = {key: value for key, value in data.items() if key != "kind"}
        return from_json_data(names[name], rest, where, path)
    first_error: BadInput | None = None
    for each in alternatives:
        if each is type(None):
            continue
        try:
            return from_json_data(each, data, where, path)
        except BadInput as error:
            first_error = first_error or error
    assert first_error is not None
    raise first_error


def _build_object(kind: Any, data: Any, where: str, path: str) -> Any:
    check_type(dict, data, where, path)
    fields = {stored_field_name(kind, f.name): f for f in setting_fields(kind) if f.init}
    required = (name for name, each in fields.items() if each.default is attrs.NOTHING)
    check_field_names(data, fields, required, where, path)
    hints = _type_hints(kind)
    values = {
        fields[name].name: from_json_data(hints[fields[name].name], value, where, f"{path}.{name}")
        for name, value in data.items()
    }
    if hasattr(kind, STATED_DEFAULTS):
        values[STATED_DEFAULTS] = ()  # the keywords after this one do not count as stated
    for each in fields.values():
        name = each.name
        if convert := each.metadata.get("from_stored"):
            values[name] = convert(values.get(name, each.default))
        elif stored_default(each) is not each.default:
            values.setdefault(name, stored_default(each))
    try:
        return kind(**values)
    except ValueError as error:
        raise BadInput(f"{where}: {path}: {error}") from None
