"""Converts between the model's requests and replies and the JSON form of etcd's ``rpc.proto``.

That is protobuf's JSON mapping: bytes are in base64, numbers are strings, and zero values are left
out. A request may spell its fields in camel case, and give an enum by its number.
"""

from __future__ import annotations

import re
from base64 import b64decode, b64encode
from collections.abc import Mapping
from typing import Any, TypeAlias, TypeVar

from attrs import fields

from wavetank.model.etcd.errors import KEY_NOT_FOUND
from wavetank.model.etcd.lease_requests import LeaseLeasesReply
from wavetank.model.etcd.requests import (
    SORT_ORDERS,
    SORT_TARGETS,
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

T = TypeVar("T")

Message: TypeAlias = dict[str, Any]

_JSON_NAMES = {
    "id": "ID",
    "ttl": "TTL",
    "granted_ttl": "grantedTTL",
    "order": "sort_order",
    "sorted_by": "sort_target",
}
"""The fields whose name in the model is not that in ``rpc.proto``."""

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

_FROM_ESCAPES = {0xDC00 + byte: 0x10FF00 + byte for byte in range(0x80, 0x100)}
_TO_ESCAPES = {character: escape for escape, character in _FROM_ESCAPES.items()}
"""The model has text, so a byte that is not UTF-8 becomes a private-use character."""


class MalformedMessage(Exception):
    """A message is not in the JSON form of its type."""


def field_of(message: object, name: str) -> Any:
    """Return a field under either of its spellings, or None."""
    if not isinstance(message, dict):
        raise MalformedMessage(f"expected an object with {name}")
    camel_case = re.sub(r"_(.)", lambda found: found[1].upper(), name)
    return message.get(name, message.get(camel_case))


def decode_request(kind: type[T], message: object) -> T:
    """Return the request of this class. Like etcd, ignore unknown fields."""
    try:
        request: T = _decode(kind, message)
    except (ValueError, TypeError, LookupError) as error:
        raise MalformedMessage(f"invalid value in a {kind.__name__} request: {error}") from None
    return request


def _decode(kind: type[Any], message: object) -> Any:
    if kind is Txn:
        return Txn(
            tuple(map(_decode_compare, field_of(message, "compare") or ())),
            tuple(map(_decode_operation, field_of(message, "success") or ())),
            tuple(map(_decode_operation, field_of(message, "failure") or ())),
        )
    values: dict[str, Any] = {}
    for each in fields(kind):
        name = _JSON_NAMES.get(each.name, each.name)
        value = field_of(message, name)
        if kind is WatchCreate and name == "filters":
            values[name] = tuple(_decode_field(name, one) for one in value or ())
        elif each.type == "bool":
            values[name] = bool(value)
        else:
            values[each.name] = _decode_field(name, value)
    return kind(**values)


def _decode_field(name: str, value: Any) -> Any:
    if name in _BYTES_FIELDS:
        data = b64decode("".join((value or "").splitlines()), validate=True)
        return data.decode(errors="surrogateescape").translate(_FROM_ESCAPES)
    if name in _ENUMS:
        known = _ENUMS[name]
        return known[value] if isinstance(value, str) else list(known.values())[value or 0]
    return int(value or 0)


def _decode_compare(message: object) -> Compare:
    def read(name: str) -> Any:
        return _decode_field(name, field_of(message, name))

    target = read("target")
    return Compare(read("key"), target, read(target), read("result"), read("range_end"))


def _decode_operation(message: object) -> Any:
    for name, kind in _OPERATIONS.items():
        if (request := field_of(message, name)) is not None:
            return _decode(kind, request)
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
            data = value.translate(_TO_ESCAPES).encode(errors="surrogateescape")
            return b64encode(data).decode()
        case tuple():
            return list(map(_encode_value, value))
    return encode_reply(value)
