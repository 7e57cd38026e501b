"""Requests and responses of etcd's KV API (etcd ``api/etcdserverpb/rpc.proto``).

Each request and each response is a frozen class. A server and the specification both match on these
classes and share nothing else. ``mvcc.py`` executes the requests. Keys are strings, ordered by code
point; a value can be any hashable object. ``byte_strings.py`` gives other bytes such a string.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from typing import Any

from attrs import field

from wavetank.model.etcd.auth_requests import AuthReply, AuthRequest
from wavetank.model.etcd.lease_requests import (
    LeaseKeepAlive,
    LeaseLeases,
    LeaseReply,
    LeaseRequest,
    LeaseTimeToLive,
)
from wavetank.model.etcd.maintenance_requests import Alarm, LocalRequest, MaintenanceReply
from wavetank.model.etcd.member_requests import MemberChange, MembersReply
from wavetank.model.etcd.replies import ReplyHeader
from wavetank.model.semantic_types import LeaseId, Revision, Version
from wavetank.model.stored_names import stored_name
from wavetank.model.type_structure import TYPE_METADATA_KEY
from wavetank.model.values import frozen

FROM_KEY_RANGE_END = "\0"
"""The ``range_end`` that selects every key from ``key`` on."""

COMPARE_TARGETS = ("mod_revision", "create_revision", "version", "value", "lease")
"""The fields of a key that a transaction can compare (``Compare.CompareTarget``)."""

COMPARE_OPERATORS = ("=", "!=", "<", ">")
"""The comparison operators (``Compare.CompareResult``)."""

SORT_ORDERS = ("", "ascending", "descending")
"""The sort orders of a range (``RangeRequest.SortOrder``); "" means unspecified."""

SORT_TARGETS = ("key", "version", "create_revision", "mod_revision", "value")
"""The fields by which a range can be sorted (``RangeRequest.SortTarget``)."""

_COMPARE_VALUE_TYPES = {
    "mod_revision": Revision,
    "create_revision": Revision,
    "version": Version,
    "lease": LeaseId,
}


@frozen(cache_hash=True)
class KeyValue:
    """A stored key with its metadata.

    - ``key``, ``value``: the key and value as they were put.
    - ``create_revision``: the revision at which the key was last created.
    - ``mod_revision``: the revision of its last write, at least ``create_revision``.
    - ``version``: the number of writes since its creation, from 1.
    - ``lease``: the id of the attached lease, or 0.
    """

    key: str
    value: Any
    create_revision: Revision
    mod_revision: Revision
    version: Version
    lease: LeaseId = 0


# -- requests ---------------------------------------------------------------------------------


@frozen
class OfKeyRange:
    """A request about one key or a range of keys.

    - ``key``: the key, or the first key of the range.
    - ``range_end``: the exclusive end of the range; "" for a single key, ``FROM_KEY_RANGE_END`` for
      all following keys.
    """

    key: str
    range_end: str = ""


@frozen(cache_hash=True)
class Range(OfKeyRange):
    """Request to read ``key``, or the keys from there to ``range_end`` if that is set.

    - ``serializable``: the read may be served from the local store, even if that is stale.
    - ``revision``: the revision to read at; 0 for the current one.
    - ``limit``: the maximum number of keys to return; 0 for no limit.
    - ``order``, ``sorted_by``: one of ``SORT_ORDERS`` and one of ``SORT_TARGETS``.
    - ``keys_only``: omit the values.
    - ``count_only``: return only the number of keys.
    - ``min_mod_revision``, ``max_mod_revision``, ``min_create_revision``, ``max_create_revision``:
      return only keys last written, or created, within these bounds; 0 for no bound.
    """

    serializable: bool = False
    revision: Revision = 0
    limit: int = 0
    order: str = ""
    sorted_by: str = "key"
    keys_only: bool = False
    count_only: bool = False
    min_mod_revision: Revision = 0
    max_mod_revision: Revision = 0
    min_create_revision: Revision = 0
    max_create_revision: Revision = 0

    def sentence(self) -> str:
        """Describe the request: ``get a``, ``range all keys at revision 5, limit 2``."""
        text = f"range {describe_key_range(self)}" if self.range_end else f"get {self.key}"
        if self.serializable:
            text = f"serializable {text}"
        if self.revision:
            text += f" at revision {self.revision}"
        return text + "".join(f", {each}" for each in self._options())

    def _options(self) -> Iterator[str]:
        if self.order or self.sorted_by != "key":
            yield f"{self.order or 'sorted'} by {self.sorted_by}"
        for name in ("limit", *_REVISION_FILTER_FIELDS):
            if getattr(self, name):
                yield f"{name} {getattr(self, name)}"
        for name in ("keys_only", "count_only"):
            if getattr(self, name):
                yield name


_REVISION_FILTER_FIELDS = (
    "min_mod_revision",
    "max_mod_revision",
    "min_create_revision",
    "max_create_revision",
)


@frozen(cache_hash=True)
class Put:
    """Request to write ``value`` under ``key``.

    - ``lease``: the lease to attach, whose end deletes the key; 0 for none.
    - ``prev_kv``: include the key's previous version in the response.
    - ``ignore_value``, ``ignore_lease``: keep the current value or lease. The request is rejected
      if the key does not exist.
    """

    key: str
    value: Any
    lease: LeaseId = 0
    prev_kv: bool = False
    ignore_value: bool = False
    ignore_lease: bool = False

    def sentence(self) -> str:
        """Describe the request: ``put a=v1``, ``put a=v1 with lease 7``."""
        value = self.value
        value_text = value if isinstance(value, str | int) else stored_name(type(value))
        if isinstance(value_text, str) and len(value_text) > 1000:
            value_text = f"({len(value_text):,} characters)"
        description = f"put {self.key}={'(current value)' if self.ignore_value else value_text}"
        if self.ignore_lease:
            description += " with its current lease"
        return f"{description} with lease {self.lease}" if self.lease else description


@frozen(cache_hash=True)
class DeleteRange(OfKeyRange):
    """Request to delete ``key``, or the keys from there to ``range_end``.

    ``prev_kv``: include the deleted keys in the response.
    """

    prev_kv: bool = False

    def sentence(self) -> str:
        """Describe the request: ``delete a``, ``delete range all keys``."""
        return (
            f"delete range {describe_key_range(self)}" if self.range_end else f"delete {self.key}"
        )


@frozen(cache_hash=True)
class Compare:
    """A condition of a transaction.

    - ``key``: the key to test.
    - ``target``: the field to compare, one of ``COMPARE_TARGETS``. For a missing key, a compare of
      the value always fails and the other fields are 0.
    - ``value``: the operand to compare the field with.
    - ``relation``: the operator, one of ``COMPARE_OPERATORS``.
    - ``range_end``: if set, the condition must hold for all keys in the range (as in
      :class:`Range`).
    """

    key: str
    target: str
    value: Any = field(
        metadata={TYPE_METADATA_KEY: lambda compare: _COMPARE_VALUE_TYPES.get(compare.target, Any)}
    )
    relation: str = "="
    range_end: str = ""

    def sentence(self) -> str:
        """Describe the condition, for example ``mod_revision of a = 2``."""
        return f"{self.target} of {describe_key_range(self)} {self.relation} {self.value}"


@frozen(cache_hash=True)
class Txn:
    """A transaction: run ``success`` if all ``compares`` hold, otherwise ``failure``.

    It is atomic and takes one revision. Each operation sees the writes of the earlier ones.
    Transactions can be nested.
    """

    compares: tuple[Compare, ...] = ()
    success: tuple[Operation, ...] = ()
    failure: tuple[Operation, ...] = ()

    def sentence(self) -> str:
        """Describe the request, for example ``if mod_revision of a = 2: put a=v3, else get a``."""
        text = ", ".join(operation.sentence() for operation in self.success)
        if self.compares:
            text = f"if {', '.join(each.sentence() for each in self.compares)}: {text or 'nothing'}"
        if self.failure:
            text += f", else {', '.join(operation.sentence() for operation in self.failure)}"
        return text


@frozen(cache_hash=True)
class Compact:
    """Request to discard the history before ``revision``."""

    revision: Revision

    def sentence(self) -> str:
        """Describe the request, for example ``compact at revision 5``."""
        return f"compact at revision {self.revision}"


Operation = Range | Put | DeleteRange | Txn
"""A request that can be part of a transaction."""

Request = Operation | Compact | LeaseRequest | AuthRequest | Alarm | MemberChange | LocalRequest
"""Any request that a client can send to a server."""


def describe_key_range(request: OfKeyRange | Compare) -> str:
    """Describe a key range: ``a``, ``all keys``, ``a...`` for a prefix, or ``a to c``."""
    if not request.range_end:
        return request.key
    if (request.key, request.range_end) == prefix_range(""):
        return "all keys"
    if request.range_end == FROM_KEY_RANGE_END:
        return f"keys from {request.key}"
    is_prefix = (request.key, request.range_end) == prefix_range(request.key)
    return f"{request.key}..." if is_prefix else f"{request.key} to {request.range_end}"


def prefix_range(prefix: str) -> tuple[str, str]:
    """Return the ``key`` and ``range_end`` that select a prefix (``WithPrefix``)."""
    stem = prefix.rstrip(chr(sys.maxunicode))
    if not stem:
        return prefix or FROM_KEY_RANGE_END, FROM_KEY_RANGE_END
    following = chr(ord(stem[-1]) + 1).replace("\ud800", "\ue000")  # UTF-8 has no surrogates
    return prefix, stem[:-1] + following


def is_read_only(request: Request) -> bool:
    """Return whether the request writes nothing, regardless of how its compares evaluate."""
    match request:
        case Range():
            return True
        case Txn():
            return all(
                is_read_only(operation) for operation in (*request.success, *request.failure)
            )
        case LeaseTimeToLive() | LeaseLeases() | LeaseKeepAlive():
            return True
    return isinstance(request, LocalRequest)


def is_serializable(request: Request) -> bool:
    """Return whether a member serves the request from its own store.

    That includes a transaction with only compares, but none with a nested one
    (``IsTxnSerializable`` in server/etcdserver/txn/txn.go).
    """
    match request:
        case Range():
            return request.serializable
        case Txn():
            operations = (*request.success, *request.failure)
            return all(isinstance(each, Range) and each.serializable for each in operations)
    return isinstance(request, LeaseLeases)


# -- replies ----------------------------------------------------------------------------------


@frozen(cache_hash=True)
class RangeReply(ReplyHeader):
    """Response to a range request.

    - ``revision``: the store's current revision, even for a read at an earlier one.
    - ``kvs``: the keys found, in ascending key order unless another order was requested.
    - ``left_out``: the number of keys in the range that are not in ``kvs``.
    - ``more``: whether the limit cut off any keys.
    """

    kvs: tuple[KeyValue, ...] = ()
    left_out: int = 0
    more: bool = False

    @property
    def count(self) -> int:
        """The total number of keys in the range, regardless of filters and limit."""
        return len(self.kvs) + self.left_out


@frozen
class PutReply(ReplyHeader):
    """Response to a put, which was written at ``revision``.

    ``prev_kv``: the key's previous version; None if there was none or it was not requested.
    """

    prev_kv: KeyValue | None = None


@frozen
class DeleteRangeReply(ReplyHeader):
    """Response to a delete.

    - ``revision``: the store's revision after the delete.
    - ``deleted``: the number of keys deleted.
    - ``prev_kvs``: the deleted keys, if they were requested.
    """

    deleted: int = 0
    prev_kvs: tuple[KeyValue, ...] = ()


@frozen(cache_hash=True)
class TxnReply(ReplyHeader):
    """Response to a transaction.

    - ``revision``: the store's revision after the transaction; 0 for a nested transaction.
    - ``succeeded``: whether all compares held.
    - ``replies``: the responses to the operations of the executed branch.
    """

    succeeded: bool
    replies: tuple[Reply, ...] = ()


@frozen
class CompactReply(ReplyHeader):
    """Response to a compaction. ``revision`` is the store's revision."""


@frozen
class Refused(ReplyHeader):
    """An error response: the request had no effect.

    ``error``: etcd's error message (``errors.py``). ``revision``: the store's revision, or 0 if the
    request did not reach the store.
    """

    error: str


Reply = (
    RangeReply
    | PutReply
    | DeleteRangeReply
    | TxnReply
    | CompactReply
    | LeaseReply
    | AuthReply
    | MaintenanceReply
    | MembersReply
    | Refused
)
"""Any response to a request."""


def range_replies_in(reply: Reply) -> tuple[RangeReply, ...]:
    """Return the range results in a response, in order, including those inside transactions."""
    match reply:
        case RangeReply():
            return (reply,)
        case TxnReply():
            return tuple(found for each in reply.replies for found in range_replies_in(each))
    return ()
