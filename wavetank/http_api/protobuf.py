"""Decodes request bodies in Kubernetes' protobuf encoding to JSON data.

Go clients send built-in kinds in this encoding. Models ``serializer/protobuf`` (apimachinery): a
magic prefix, an envelope with apiVersion and kind, then the object. There is no encoder; responses
are JSON, which all such clients accept. As in Go's JSON, an empty value is omitted unless the
field is a pointer, a struct or required.
"""

from __future__ import annotations

import re
import struct
from base64 import b64encode
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any

from attrs import frozen

from wavetank.http_api.protobuf_numbers import NUMBERS
from wavetank.model.api.json_text import load_json
from wavetank.model.api.quantity import NotAQuantity
from wavetank.model.api.schema import openapi
from wavetank.model.api.times import format_time

MAGIC_PREFIX = b"k8s\0"
MAX_DEPTH = 100


class ProtobufDecodeError(ValueError):
    """The bytes are not a valid encoding of a known kind. The message gives the reason."""


@frozen
class ProtobufField:
    """A protobuf field.

    - ``name``, ``type``: its JSON name and its type in the notation of the schema tables.
    - ``is_pointer``: whether an empty value still counts as set.
    - ``is_inline``: whether its fields are inlined into the parent in JSON.
    - ``is_required``: whether JSON has it even if it is empty.
    """

    name: str
    type: str
    is_pointer: bool = False
    is_inline: bool = False
    is_required: bool = False


_FIELD_TABLE_ENTRY = re.compile(r"([^=]+)=(\d+)([*+]?)(?::(.+))?\Z")


@cache
def _struct_table() -> Mapping[str, str]:
    return {line.partition(" ")[0]: line.partition(" ")[2] for line in NUMBERS.splitlines()}


@cache
def _fields_by_number(name: str) -> Mapping[int, ProtobufField]:
    by_number = {}
    for text in _struct_table()[name].split():
        parts = _FIELD_TABLE_ENTRY.match(text)
        assert parts is not None, text
        field, number, mark, type = parts.groups()
        field_type = type or openapi.struct_fields(name)[field].type
        required = not type and openapi.struct_fields(name)[field].required
        by_number[int(number)] = ProtobufField(
            field, field_type, mark == "*", mark == "+", required
        )
    return by_number


def _read_varint(data: bytes, offset: int) -> tuple[int, int]:
    """Read a varint. Return its value and the offset after it."""
    value = shift = 0
    while offset < len(data) and shift < 70:
        byte = data[offset]
        value = value | (byte & 127) << shift
        shift = shift + 7
        offset = offset + 1
        if byte < 128:
            return value, offset
    raise ProtobufDecodeError("invalid protobuf: truncated varint")


def _iter_wire_fields(data: bytes) -> Iterator[tuple[int, int | bytes]]:
    """Yield (field number, raw value) in wire order."""
    offset = 0
    while offset < len(data):
        tag, offset = _read_varint(data, offset)
        wire_type = tag & 7
        if wire_type == 0:
            value, offset = _read_varint(data, offset)
            yield tag >> 3, value
            continue
        # Wire types: 0 is a varint, 1 is 64 bits, 2 is length-delimited, and 5 is 32 bits.
        size = {1: 8, 5: 4}.get(wire_type)
        if wire_type == 2:
            size, offset = _read_varint(data, offset)
        if size is None or offset + size > len(data):
            raise ProtobufDecodeError(
                "invalid protobuf: a field extends past the end of its message"
            )
        yield tag >> 3, data[offset : offset + size]
        offset += size


def _as_string(data: int | bytes) -> str:
    try:
        return _as_bytes(data).decode()
    except UnicodeDecodeError:
        raise ProtobufDecodeError("invalid protobuf: a string is not valid UTF-8") from None


def _as_bytes(data: int | bytes) -> bytes:
    if isinstance(data, int):
        raise ProtobufDecodeError(
            "invalid protobuf: expected a message or a string, found a number"
        )
    return data


def _as_signed(value: int | bytes) -> int:
    if not isinstance(value, int):
        raise ProtobufDecodeError("invalid protobuf: expected a number, found a message")
    return value - 2**64 if value >= 2**63 else value


def _decode_scalar(type: str, data: int | bytes) -> Any:
    """Decode a field of a scalar type to JSON data."""
    match type:
        case "string":
            return _as_string(data)
        case "int32" | "int64":
            return _as_signed(data)
        case "bool":
            return bool(_as_signed(data))
        case "byte":
            return b64encode(_as_bytes(data)).decode()
        case "empty":
            return {}
        case "number":
            return struct.unpack("<d", _as_bytes(data))[0] if len(_as_bytes(data)) == 8 else 0.0
    parts = dict(_iter_wire_fields(_as_bytes(data)))
    match type:
        case "quantity":
            return _as_string(parts.get(1, b""))
        case "time" | "micro":
            if not parts:
                return None
            seconds = _as_signed(parts.get(1, 0))
            nanos = _as_signed(parts.get(2, 0))
            timestamp = format_time(seconds, micro=type == "micro")
            return (
                timestamp.replace(".000000", f".{nanos // 1000:06}")
                if type == "micro"
                else timestamp
            )
        case "intstr":
            return _as_string(parts.get(3, b"")) if parts.get(1) else _as_signed(parts.get(2, 0))
    return _decode_embedded_json(parts.get(1, b""))


def _decode_embedded_json(data: int | bytes) -> Any:
    """Decode JSON embedded in protobuf, as in extensions and managed fields."""
    try:
        return load_json(_as_string(data) or "null")
    except ValueError, RecursionError:
        raise ProtobufDecodeError("invalid protobuf: embedded JSON is malformed") from None


def _decode_value(type: str, data: int | bytes, depth: int) -> Any:
    if type.startswith("[]"):  # a list inside a map is wrapped in its own message
        return [
            _decode_value(type[2:], part, depth) for _, part in _iter_wire_fields(_as_bytes(data))
        ]
    return (
        _decode_struct(type, _as_bytes(data), depth + 1)
        if "/" in type
        else _decode_scalar(type, data)
    )


def _decode_struct(name: str, data: bytes, depth: int = 0) -> Any:
    """Decode a struct to JSON data."""
    if depth > MAX_DEPTH:
        raise ProtobufDecodeError("invalid protobuf: messages are nested too deeply")
    fields = _fields_by_number(name)
    decoded: dict[str, Any] = {}
    for number, part in _iter_wire_fields(data):
        field = fields.get(number)
        if field is None:
            continue
        if field.type.startswith("[]"):
            decoded.setdefault(field.name, []).append(_decode_value(field.type[2:], part, depth))
        elif field.type.startswith("{}"):
            pair = dict(_iter_wire_fields(_as_bytes(part)))
            key = _as_string(pair.get(1, b""))
            decoded.setdefault(field.name, {})[key] = _decode_value(
                field.type[2:], pair.get(2, b""), depth
            )
        else:
            value = _decode_value(field.type, part, depth)
            if field.is_inline:
                decoded.update(value)
            elif field.is_pointer or field.is_required or value not in (None, "", 0, False):
                decoded[field.name] = value
    return _unwrap_schema_union(decoded, name) if name.startswith(_SCHEMA_UNION_PREFIX) else decoded


_SCHEMA_UNION_PREFIX = "apiextensions/v1/JSONSchemaPropsOr"


def _unwrap_schema_union(fields: dict[str, Any], name: str) -> Any:
    """Return the JSON of a CRD schema or its alternative, which is a boolean or a list."""
    if "schema" in fields:
        return fields["schema"]
    return next(iter(fields.values()), False if name.endswith("Bool") else [])


def decode_protobuf(body: bytes) -> dict[str, Any]:
    """Decode a request body. Raises :class:`ProtobufDecodeError` if it is malformed or of an
    unknown kind.
    """
    if not body.startswith(MAGIC_PREFIX):
        raise ProtobufDecodeError(
            "invalid protobuf: the body does not start with the Kubernetes magic number"
        )
    envelope = dict(_iter_wire_fields(body[len(MAGIC_PREFIX) :]))
    type_meta = dict(_iter_wire_fields(_as_bytes(envelope.get(1, b""))))
    api_version = _as_string(type_meta.get(1, b""))
    kind = _as_string(type_meta.get(2, b""))
    group, _, version = api_version.rpartition("/")
    name = f"{group.partition('.')[0] or 'core'}/{version}/{kind}"
    if name not in _struct_table():
        name = f"meta/v1/{kind}"
    if name not in _struct_table():
        raise ProtobufDecodeError(
            f"protobuf is not supported for kind {kind[:60]!r} in version {api_version[:60]!r}"
        )
    try:
        decoded = _decode_struct(name, _as_bytes(envelope.get(2, b"")))
    except (NotAQuantity, RecursionError) as error:
        raise ProtobufDecodeError(str(error)) from None
    return {"apiVersion": api_version, "kind": kind, **decoded}
