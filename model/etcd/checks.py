"""What a server refuses before anybody else hears of it (etcd ``server/etcdserver/api/v3rpc``).

Rules of this file: a request alone is looked at, never a store.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from wavetank.model.etcd.errors import (
    BAD_URLS,
    DUPLICATE_KEY,
    EMPTY_KEY,
    LEASE_PROVIDED,
    TOO_MANY_OPERATIONS,
    VALUE_PROVIDED,
)
from wavetank.model.etcd.member_requests import MemberAdd, Peer
from wavetank.model.etcd.requests import DeleteRange, Operation, Put, Range, Request, Txn

OPERATIONS_MOST = 128
"""Operations and compares of a transaction, with those around it (``--max-txn-ops``)."""

_PEER_URL = re.compile(r"(http|unix)s?://[^/]*:\d*")


def why_ill_formed(request: Request, operations_most: int = OPERATIONS_MOST) -> str:
    """Why a server refuses to take the request; "" when it takes it."""
    match request:
        case Txn():
            return _why_not_txn(request, operations_most) or (
                DUPLICATE_KEY if writes_twice(request) else ""
            )
        case Range() | Put() | DeleteRange():
            return _why_not_operation(request, operations_most)
        case MemberAdd(Peer(peer_urls=urls)):
            return "" if urls and all(map(_PEER_URL.fullmatch, urls)) else BAD_URLS
    return ""


def _why_not_operation(request: Operation, operations_most: int) -> str:
    match request:
        case Txn():
            return _why_not_txn(request, operations_most)
        case _ if not request.key:
            return EMPTY_KEY
        case Put():
            if request.ignore_value and request.value:
                return VALUE_PROVIDED
            return LEASE_PROVIDED if request.ignore_lease and request.lease else ""
    return ""


def _why_not_txn(txn: Txn, operations_most: int) -> str:
    """Each of the three lists counts for itself, and what is nested has what is left."""
    most = max(len(txn.compares), len(txn.success), len(txn.failure))
    if most > operations_most:
        return TOO_MANY_OPERATIONS
    if not all(compare.key for compare in txn.compares):
        return EMPTY_KEY
    left = operations_most - most
    inside = (_why_not_operation(each, left) for each in (*txn.success, *txn.failure))
    return next(filter(None, inside), "")


def writes_twice(txn: Txn) -> bool:
    """Whether a transaction may put one key twice, or put one that it deletes."""
    return _written(txn.success) is None or _written(txn.failure) is None


_Written = tuple[frozenset[str], tuple[tuple[str, str], ...]]


def _written(operations: tuple[Operation, ...]) -> _Written | None:
    """The keys that are put and the ranges that are deleted; None where they overlap.

    What nested transactions delete counts for those after them, and not for those before.
    """
    if len(operations) == 1 and isinstance(operations[0], Put):
        return frozenset((operations[0].key,)), ()
    deleted = [(each.key, each.range_end) for each in operations if isinstance(each, DeleteRange)]
    put: set[str] = set()
    for nested in operations:
        if not isinstance(nested, Txn):
            continue
        then, otherwise = _written(nested.success), _written(nested.failure)
        if then is None or otherwise is None:
            return None
        either = then[0] | otherwise[0]  # only one of the two is done
        if either & put or _is_any_in(either, deleted):
            return None
        put |= either
        deleted += (*then[1], *otherwise[1])
    for each in operations:
        if isinstance(each, Put):
            if each.key in put or _is_any_in((each.key,), deleted):
                return None
            put.add(each.key)
    return frozenset(put), tuple(deleted)


def _is_any_in(keys: Iterable[str], deleted: Iterable[tuple[str, str]]) -> bool:
    """A range to the end is taken at its word here: it ends at "\\0", and has no key in it."""
    return any(
        key == first if not end else first <= key < end for key in keys for first, end in deleted
    )
