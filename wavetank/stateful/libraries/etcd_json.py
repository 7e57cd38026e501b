"""Converts between the model's requests and replies and the JSON form of etcd's ``rpc.proto``.

That is protobuf's JSON mapping: bytes are in base64, numbers are strings, and zero values are left
out. A request may spell its fields in camel case, and give an enum by its number.
"""

from __future__ import annotations

import json
import re
from base64 import b64decode, b64encode
from collections.abc import Mapping
from typing import Any

from attrs import fields

from wavetank.model.etcd.byte_strings import bytes_of, text_of
from wavetank.model.etcd.errors import KEY_NOT_FOUND, TOO_MANY_OPERATIONS
from wavetank.model.etcd.lease_requests import LeaseLeasesReply
from wavetank.model.etcd.requests import (
    SORT_ORDERS,
    SORT_TARGETS,
    Compact,
    Compare,
    DeleteRange,
    DeleteRangeReply,
    Put,
    PutReply,
    Range,
    RangeReply,
    Txn,
    TxnReply,
)
from wavetank.model.etcd.watch_stream import WatchCreate, WatchedEvent

type Message = dict[str, Any]

_JSON_NAMES = {
    "id": "ID",
    "ttl": "TTL",
    "granted_ttl": "grantedTTL",
    "order": "sort_order",
    "sorted_by": "sort_target",
}
"""The fields whose name in the model is not that in ``rpc.proto``."""

MAX_NESTING = 129
"""Most transactions within each other. Each counts against etcd's ``--max-txn-ops`` of 128."""

_BYTES_FIELDS = ("key", "value", "range_end")

_ENUMS: Mapping[str, Mapping[str, str]] = {
    "sort_order": dict(zip(("NONE", "ASCEND", "DESCEND"), SORT_ORDERS, strict=True)),
    "sort_target": dict(
        zip(("KEY", "VERSION", "CREATE", "MOD", "VALUE"), SORT_TARGETS, strict=True)
    ),
    "result": {"EQUAL": "=", "GREATER": ">", "LESS": "<", "NOT_EQUAL": "!="},
    "target": {
        "VERSION": "version",
        "CREATE": "create_revision",
        "MOD": "mod_revision",
        "VALUE": "value",
        "LEASE": "lease",
    },
    "filters": {"NOPUT": "put", "NODELETE": "delete"},
}
"""By field, the model's value for each name, in the order of their numbers."""

_OPERATIONS: Mapping[str, type[Any]] = {
    "request_range": Range,
    "request_put": Put,
    "request_delete_range": DeleteRange,
    "request_txn": Txn,
}

_RESPONSE_NAMES = {
    RangeReply: "response_range",
    PutReply: "response_put",
    DeleteRangeReply: "response_delete_range",
    TxnReply: "response_txn",
}

_INTEGER = re.compile(r"[ \t\r\n]*(-?(?:0|[1-9][0-9]{0,18})|null)[ \t\r\n]*")
"""The JSON value in a string for an int64 (``unmarshalValue`` in golang/protobuf's jsonpb)."""

_INT64 = range(-(2**63), 2**63)


class MalformedMessage(Exception):
    """A message is not in the JSON form of its type."""


def field_of(message: object, name: str) -> Any:
    """Return a field under either of its spellings, or None. Null is an empty message."""
    if message is None:
        return None
    if not isinstance(message, dict):
        raise MalformedMessage(f"expected an object with {name}")
    camel_case = re.sub(r"_(.)", lambda found: found[1].upper(), name)
    return message.get(name, message.get(camel_case))


def decode_request[T](kind: type[T], message: object) -> T:
    """Return the request of this class. Like etcd, ignore unknown fields."""
    try:
        request: T = _decode(kind, message, MAX_NESTING)
    except ValueError as error:
        raise MalformedMessage(f"invalid value in a {kind.__name__} request: {error}") from None
    return request


def check_message(message: object, *text_fields: str) -> None:
    """Raise ``MalformedMessage`` unless it is a message in which these fields are strings."""
    if not isinstance(message, dict | None):
        raise MalformedMessage("expected an object")
    for name in text_fields:
        if not isinstance(field_of(message, name), str | None):
            raise MalformedMessage(f"{name}: expected a string")


def _decode(kind: type[Any], message: object, levels: int) -> Any:
    check_message(message)
    if kind is Txn:
        if not levels:
            raise MalformedMessage(TOO_MANY_OPERATIONS)
        return Txn(
            tuple(map(_decode_compare, _items_of(message, "compare"))),
            tuple(_decode_operation(each, levels - 1) for each in _items_of(message, "success")),
            tuple(_decode_operation(each, levels - 1) for each in _items_of(message, "failure")),
        )
    if kind is Compact:
        _decode_bool("physical", field_of(message, "physical"))  # it changes no result
    values: dict[str, Any] = {}
    for each in fields(kind):
        name = _JSON_NAMES.get(each.name, each.name)
        if kind is WatchCreate and name == "filters":
            values[name] = tuple(_decode_field(name, one) for one in _items_of(message, name))
        elif each.type == "bool":
            values[name] = _decode_bool(name, field_of(message, name))
        else:
            values[each.name] = _decode_field(name, field_of(message, name))
    return kind(**values)


def _items_of(message: object, name: str) -> list[Any]:
    items = field_of(message, name)
    if not isinstance(items, list | None):
        raise ValueError(f"{name}: expected a list")
    return items or []


def _decode_bool(name: str, value: object) -> bool:
    if not isinstance(value, bool | None):
        raise ValueError(f"{name}: expected true or false")
    return bool(value)


def _decode_field(name: str, value: object) -> Any:
    if name in _BYTES_FIELDS:
        return text_of(_decode_bytes(name, value))
    return _decode_enum(name, value) if name in _ENUMS else _decode_integer(name, value)


def _decode_bytes(name: str, value: object) -> bytes:
    """Decode base64, or a list of numbers, which Go's encoding/json also accepts."""
    if isinstance(value, str | None):
        return b64decode(re.sub(r"[\r\n]", "", value or ""), validate=True)
    if isinstance(value, list) and all(each is None or type(each) is int for each in value):
        return bytes(each or 0 for each in value)
    raise ValueError(f"{name}: expected a string in base64")


def _decode_enum(name: str, value: object) -> str:
    known = _ENUMS[name]
    if isinstance(value, str) and value in known:
        return known[value]
    number = 0 if value is None else value
    if type(number) is int and 0 <= number < len(known):
        return list(known.values())[number]
    raise ValueError(f"{name}: expected one of {', '.join(known)}, or its number")


def _decode_integer(name: str, value: object) -> int:
    if isinstance(value, str) and _INTEGER.fullmatch(value):
        value = json.loads(value)
    if value is None:
        return 0
    if type(value) is not int or value not in _INT64:
        raise ValueError(f"{name}: expected a whole number of 64 bits")
    return value


def _decode_compare(message: object) -> Compare:
    names = ("key", "target", "result", "range_end", *_ENUMS["target"].values())
    read = {name: _decode_field(name, field_of(message, name)) for name in names}
    target = read["target"]
    return Compare(read["key"], target, read[target], read["result"], read["range_end"])


def _decode_operation(message: object, levels: int) -> Any:
    for name, kind in _OPERATIONS.items():
        if (request := field_of(message, name)) is not None:
            return _decode(kind, request, levels)
    raise MalformedMessage(KEY_NOT_FOUND)  # as in checkRequestOp, api/v3rpc/key.go


def encode_reply(reply: Any) -> Message:
    """Return the JSON form of a reply, or of a part of one. Its header has only the revision."""
    values = {each.name: getattr(reply, each.name) for each in fields(type(reply))}
    message: Message = {}
    if "revision" in values:
        revision = values.pop("revision")
        message["header"] = {"revision": str(revision)} if revision else {}
    match reply:
        case RangeReply():
            del values["left_out"]
            values["count"] = reply.count
        case TxnReply() if replies := values.pop("replies"):
            message["responses"] = [{_RESPONSE_NAMES[type(e)]: encode_reply(e)} for e in replies]
        case LeaseLeasesReply() if leases := values.pop("leases"):
            message["leases"] = [{"ID": str(each)} for each in leases]
        case WatchedEvent() if values.pop("kind") == "delete":
            message["type"] = "DELETE"
    for name, value in values.items():
        if value:
            is_text = name == "cancel_reason"
            message[_JSON_NAMES.get(name, name)] = value if is_text else _encode_value(value)
    return message


def _encode_value(value: object) -> Any:
    match value:
        case bool():
            return value
        case int():
            return str(value)
        case str():
            return b64encode(bytes_of(value)).decode()
        case tuple():
            return list(map(_encode_value, value))
    return encode_reply(value)
