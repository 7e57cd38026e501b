"""What etcd is asked, and what it answers (etcd ``api/etcdserverpb/rpc.proto``).

Rules of this file: one frozen class a request, one a reply; a server and the specification match on
them and share nothing else. What a request does is in ``mvcc.py``. Keys are text, ascending by
code point; values are any hashable value.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Protocol

from attrs import field, frozen

from wavetank.model.annotated import SORT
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
from wavetank.model.sorts import LeaseId, Revision, Version

TO_THE_END = "\0"
"""As ``range_end``: every key from ``key`` on."""

TARGETS = ("mod_revision", "create_revision", "version", "value", "lease")
"""What of a key a transaction can compare (``Compare.CompareTarget``)."""

RELATIONS = ("=", "!=", "<", ">")
"""How (``Compare.CompareResult``)."""

ORDERS = ("", "ascending", "descending")
"""In which order a range answers (``RangeRequest.SortOrder``); "" for as it comes."""

SORTED_BY = ("key", "version", "create_revision", "mod_revision", "value")
"""By what (``RangeRequest.SortTarget``)."""

_SORTS = {
    "mod_revision": Revision,
    "create_revision": Revision,
    "version": Version,
    "lease": LeaseId,
}


@frozen(cache_hash=True)
class KeyValue:
    """A key as it is stored.

    ``key``, ``value``: as they were put.
    ``create_revision``: the revision at which it was last created.
    ``mod_revision``: the revision at which it was last written, at least ``create_revision``.
    ``version``: writes since it was created, from 1.
    ``lease``: that which it goes with; 0 for none.
    """

    key: str
    value: Any
    create_revision: Revision
    mod_revision: Revision
    version: Version
    lease: LeaseId = 0


# -- requests ---------------------------------------------------------------------------------


@frozen(cache_hash=True)
class Range:
    """Read keys.

    ``key``: the key to read, or the first of a range.
    ``range_end``: the key that ends the range and is not in it; "" for one key alone,
    ``TO_THE_END`` for all that follow.
    ``serializable``: it may be answered from the local store, however old.
    ``revision``: as the keys were then; 0 for as they are now.
    ``limit``: so many at most; 0 for all.
    ``order``, ``sorted_by``: one of ``ORDERS``, of ``SORTED_BY``.
    ``keys_only``: without values. ``count_only``: nothing but how many there are.
    ``min_mod_revision``, ``max_mod_revision``, ``min_create_revision``, ``max_create_revision``:
    only keys last written, or created, within these; 0 for no bound.
    """

    key: str
    range_end: str = ""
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
        """``get a``, ``range all keys at revision 5, limit 2``."""
        words = f"range {keys_in_words(self)}" if self.range_end else f"get {self.key}"
        if self.serializable:
            words = f"serializable {words}"
        if self.revision:
            words += f" at revision {self.revision}"
        return words + "".join(f", {each}" for each in self._options())

    def _options(self) -> Iterator[str]:
        if self.order or self.sorted_by != "key":
            yield f"{self.order or 'sorted'} by {self.sorted_by}"
        for name in ("limit", *_BOUNDS):
            if getattr(self, name):
                yield f"{name} {getattr(self, name)}"
        for name in ("keys_only", "count_only"):
            if getattr(self, name):
                yield name


_BOUNDS = ("min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision")


@frozen(cache_hash=True)
class Put:
    """Write ``value`` under ``key``.

    ``lease``: the key goes when this lease does; 0 for none.
    ``prev_kv``: the answer has the key as it was.
    ``ignore_value``, ``ignore_lease``: it keeps its value, its lease; refused when it is not there.
    """

    key: str
    value: Any
    lease: LeaseId = 0
    prev_kv: bool = False
    ignore_value: bool = False
    ignore_lease: bool = False

    def sentence(self) -> str:
        """``put a v1``, ``put a v1 with lease 7``."""
        value = self.value
        words = value if isinstance(value, str | int) else type(value).__name__
        if isinstance(words, str) and len(words) > 1000:
            words = f"({len(words):,} characters)"
        told = f"put {self.key} {'(its value)' if self.ignore_value else words}"
        if self.ignore_lease:
            told += " with its lease"
        return f"{told} with lease {self.lease}" if self.lease else told


@frozen(cache_hash=True)
class DeleteRange:
    """Delete ``key``, or all keys from there up to ``range_end`` (as in :class:`Range`).

    ``prev_kv``: the answer has the keys as they were.
    """

    key: str
    range_end: str = ""
    prev_kv: bool = False

    def sentence(self) -> str:
        """``delete a``, ``delete range all keys``."""
        return f"delete range {keys_in_words(self)}" if self.range_end else f"delete {self.key}"


@frozen(cache_hash=True)
class Compare:
    """A condition of a transaction.

    ``key``: the key that it looks at.
    ``target``: what of the key, one of ``TARGETS``; all but the value are 0 for a key that is not
    there, and a value that is not there stands in no relation to any.
    ``value``: what to compare it with.
    ``relation``: how the target must stand to the value, one of ``RELATIONS``.
    ``range_end``: it must hold of all keys from ``key`` up to there (as in :class:`Range`).
    """

    key: str
    target: str
    value: Any = field(metadata={SORT: lambda compare: _SORTS.get(compare.target, Any)})
    relation: str = "="
    range_end: str = ""

    def sentence(self) -> str:
        """``mod_revision of a = 2``."""
        return f"{self.target} of {keys_in_words(self)} {self.relation} {self.value}"


@frozen(cache_hash=True)
class Txn:
    """If all ``compares`` hold, do ``success``, else ``failure``; at one revision, all or nothing.

    An operation sees what those before it have written. Transactions can be nested.
    """

    compares: tuple[Compare, ...] = ()
    success: tuple[Operation, ...] = ()
    failure: tuple[Operation, ...] = ()

    def sentence(self) -> str:
        """``if mod_revision of a = 2: put a v3, else get a``."""
        words = ", ".join(operation.sentence() for operation in self.success)
        if self.compares:
            words = f"if {', '.join(each.sentence() for each in self.compares)}: {words}"
        if self.failure:
            words += f", else {', '.join(operation.sentence() for operation in self.failure)}"
        return words


@frozen(cache_hash=True)
class Compact:
    """Drop the history before ``revision``."""

    revision: Revision

    def sentence(self) -> str:
        """``compact at revision 5``."""
        return f"compact at revision {self.revision}"


Operation = Range | Put | DeleteRange | Txn
"""What can be part of a transaction."""

Request = Operation | Compact | LeaseRequest | AuthRequest | Alarm | MemberChange | LocalRequest
"""Everything that a client can ask of a server."""


class _OfKeys(Protocol):
    @property
    def key(self) -> str: ...
    @property
    def range_end(self) -> str: ...


def keys_in_words(request: _OfKeys) -> str:
    """``a``, ``all keys``, ``a...`` for those that begin with it, ``a to c``."""
    if not request.range_end:
        return request.key
    if (request.key, request.range_end) == prefixed(""):
        return "all keys"
    if request.range_end == TO_THE_END:
        return f"{request.key} and all that follow"
    is_prefix = (request.key, request.range_end) == prefixed(request.key)
    return f"{request.key}..." if is_prefix else f"{request.key} to {request.range_end}"


def prefixed(prefix: str) -> tuple[str, str]:
    """``key`` and ``range_end`` of the keys that begin with ``prefix`` (``WithPrefix``)."""
    if not prefix:
        return TO_THE_END, TO_THE_END
    return prefix, prefix[:-1] + chr(ord(prefix[-1]) + 1)


def is_read(request: Request) -> bool:
    """Whether it writes nothing, whatever its compares say."""
    match request:
        case Range():
            return True
        case Txn():
            return all(is_read(operation) for operation in (*request.success, *request.failure))
        case LeaseTimeToLive() | LeaseLeases() | LeaseKeepAlive():
            return True
    return isinstance(request, LocalRequest)


def is_serializable(request: Request) -> bool:
    """Whether it may be answered from the local store: all that it does is reads that may."""
    match request:
        case Range():
            return request.serializable
        case Txn():
            operations = (*request.success, *request.failure)
            return bool(operations) and all(is_serializable(each) for each in operations)
    return False


# -- replies ----------------------------------------------------------------------------------


@frozen(cache_hash=True)
class RangeReply:
    """What a range has found: ``kvs``, ascending by key unless it was asked otherwise.

    ``revision``: the store's now, also where the past was asked for.
    ``left_out``: how many keys of the range are not among ``kvs``.
    ``more``: whether that is for the limit.
    """

    revision: Revision
    kvs: tuple[KeyValue, ...] = ()
    left_out: int = 0
    more: bool = False

    @property
    def count(self) -> int:
        """How many keys there are in the range, whatever was wanted of them."""
        return len(self.kvs) + self.left_out


@frozen
class PutReply:
    """The key is written, at ``revision``.

    ``prev_kv``: the key as it was; None where it was not there, or not asked for.
    """

    revision: Revision
    prev_kv: KeyValue | None = None


@frozen
class DeleteRangeReply:
    """So many keys were ``deleted``; ``revision`` is the store's afterwards.

    ``prev_kvs``: the keys as they were, where that was asked for.
    """

    revision: Revision
    deleted: int = 0
    prev_kvs: tuple[KeyValue, ...] = ()


@frozen(cache_hash=True)
class TxnReply:
    """Whether the compares held (``succeeded``), and the ``replies`` to what was done then.

    ``revision``: the store's after the transaction; 0 in the reply to a nested one.
    """

    revision: Revision
    succeeded: bool
    replies: tuple[Reply, ...] = ()


@frozen
class CompactReply:
    """The history is dropped; ``revision`` is the store's."""

    revision: Revision


@frozen
class Refused:
    """Nothing was done; ``error`` says why in etcd's words (``errors.py``).

    ``revision``: the store's; 0 where the store was not asked.
    """

    revision: Revision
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
"""The answer to a request."""


def ranges_in(reply: Reply) -> tuple[RangeReply, ...]:
    """What its ranges have found, in order, those of a transaction too."""
    match reply:
        case RangeReply():
            return (reply,)
        case TxnReply():
            return tuple(found for each in reply.replies for found in ranges_in(each))
    return ()
