"""Predefined client requests that cover every API option beyond plain reads and writes.

A request is identified by its name, which is stored in traces. Each is built from the state of the
receiving server's store, so that it uses meaningful revisions. All of them are well-formed.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from wavetank.model.etcd.lease_requests import (
    LeaseGrant,
    LeaseKeepAlive,
    LeaseLeases,
    LeaseRevoke,
    LeaseTimeToLive,
)
from wavetank.model.etcd.requests import (
    FROM_KEY_RANGE_END,
    Compact,
    Compare,
    DeleteRange,
    Operation,
    Put,
    Range,
    Request,
    Txn,
    prefix_range,
)
from wavetank.model.semantic_types import Revision
from wavetank.model.values import frozen

SHARED_LEASE_ID = 1
"""The id of the lease that clients share."""


@frozen
class RequestParams:
    """The parameters from which a predefined request is built.

    - ``one``, ``other``: two keys in ascending order, or the same key twice.
    - ``value``: a value that is unique within the run.
    - ``now``: the revision of the receiving server.
    """

    one: str
    other: str
    value: str
    now: Revision


def _all_keys_range(**options: bool | int | str) -> Range:
    first, end = prefix_range("")
    return Range(first, end, **options)  # type: ignore[arg-type]


def _if_then_else_txn(compare: Compare, then: Operation, otherwise: Operation) -> Txn:
    return Txn((compare,), (then,), (otherwise,))


def _read_own_writes_txn(params: RequestParams) -> Txn:
    """Build a transaction whose operations read the writes of earlier ones."""
    written = (Put(params.one, params.value, prev_kv=True), Range(params.one), _all_keys_range())
    if params.one == params.other:
        return Txn(success=written)
    deleted = DeleteRange(params.other, prev_kv=True)
    return Txn(success=(*written, deleted, deleted, _all_keys_range(count_only=True)))


def _nested_txn(params: RequestParams) -> Txn:
    """Build a nested transaction whose inner compare must see the state before the outer write."""
    inner = Txn(
        (Compare(params.one, "version", 0, ">"),), (Range(params.one),), (_all_keys_range(),)
    )
    return Txn(success=(Put(params.one, params.value), inner))


PREDEFINED_REQUESTS: Mapping[str, Callable[[RequestParams], Request]] = {
    "the key that was written last": lambda about: _all_keys_range(
        limit=1, order="descending", sorted_by="mod_revision"
    ),
    "the names of all keys": lambda about: _all_keys_range(keys_only=True),
    "how many keys there are": lambda about: _all_keys_range(count_only=True),
    "what was written last": lambda about: _all_keys_range(min_mod_revision=about.now),
    "the older keys": lambda about: _all_keys_range(max_create_revision=max(about.now - 1, 1)),
    "a key and those that begin with it": lambda about: Range(*prefix_range(about.one)),
    "all keys as they were": lambda about: _all_keys_range(revision=max(about.now - 1, 1)),
    "all keys as they will be": lambda about: _all_keys_range(revision=about.now + 2),
    "how many keys it has itself": lambda about: _all_keys_range(
        count_only=True, serializable=True
    ),
    "a put that tells what was there": lambda about: Put(about.one, about.value, prev_kv=True),
    "a put that keeps the value": lambda about: Put(about.one, "", ignore_value=True),
    "a deletion to the end": lambda about: DeleteRange(
        about.other, FROM_KEY_RANGE_END, prev_kv=True
    ),
    "a write and looks at it": _read_own_writes_txn,
    "a transaction in a transaction": _nested_txn,
    "a write if the value is another": lambda about: _if_then_else_txn(
        Compare(about.one, "value", about.value, "!="),
        Put(about.one, about.value),
        _all_keys_range(),
    ),
    "a write unless the value is greater": lambda about: _if_then_else_txn(
        Compare(about.one, "value", "v2", ">"), _all_keys_range(), Put(about.one, about.value)
    ),
    "a write if the value is less": lambda about: _if_then_else_txn(
        Compare(about.one, "value", "v2", "<"), Put(about.other, about.value), _all_keys_range()
    ),
    "a write if the key was written once": lambda about: _if_then_else_txn(
        Compare(about.one, "version", 2, "<"), Put(about.one, about.value), Range(about.one)
    ),
    "a deletion if the key is new": lambda about: _if_then_else_txn(
        Compare(about.one, "create_revision", max(about.now - 1, 1), ">"),
        DeleteRange(about.one),
        Range(about.one),
    ),
    "a write if no key has a lease": lambda about: _if_then_else_txn(
        Compare(*prefix_range("")[:1], "lease", 0, "=", FROM_KEY_RANGE_END),
        Put(about.one, about.value),
        _all_keys_range(),
    ),
    "a compaction of what is to come": lambda about: Compact(about.now + 2),
    "a lease": lambda about: LeaseGrant(60, SHARED_LEASE_ID),
    "a put with the lease": lambda about: Put(about.one, about.value, lease=SHARED_LEASE_ID),
    "a put that keeps the lease": lambda about: Put(about.one, about.value, ignore_lease=True),
    "the end of the lease": lambda about: LeaseRevoke(SHARED_LEASE_ID),
    "what goes with the lease": lambda about: LeaseTimeToLive(SHARED_LEASE_ID, keys=True),
    "the leases": lambda about: LeaseLeases(),
    "a write and a look at the first revision": lambda about: Txn(
        success=(Put(about.one, about.value), _all_keys_range(revision=1))
    ),
    "a write beside one with the lease": lambda about: Txn(
        success=(
            Put(about.one, about.value),
            Put(f"{about.one}2", about.value, lease=SHARED_LEASE_ID),
        )
    ),
    "more time for the lease": lambda about: LeaseKeepAlive(SHARED_LEASE_ID),
    "a write if all keys are older": lambda about: _if_then_else_txn(
        Compare(*prefix_range("")[:1], "mod_revision", about.now, "<", FROM_KEY_RANGE_END),
        Put(about.other, about.value),
        _all_keys_range(),
    ),
    "the keys before the other, as they were": lambda about: Range(
        about.one, about.other, revision=max(about.now - 1, 1)
    ),
}
"""The request builders by name. Add new ones at the end."""

REQUEST_DESCRIPTIONS: Mapping[str, str] = {
    "the key that was written last": "a range read (limit 1, descending by mod_revision)",
    "the names of all keys": "a keys_only range read",
    "how many keys there are": "a count_only range read",
    "what was written last": "a range read with min_mod_revision",
    "the older keys": "a range read with max_create_revision",
    "a key and those that begin with it": "a range read of a prefix",
    "all keys as they were": "a range read at the previous revision",
    "all keys as they will be": "a range read at a future revision",
    "how many keys it has itself": "a serializable count_only range read",
    "a put that tells what was there": "a put with prev_kv",
    "a put that keeps the value": "a put with ignore_value",
    "a deletion to the end": "an open-ended range delete with prev_kv",
    "a write and looks at it": "a Txn that reads its own writes",
    "a transaction in a transaction": "a nested Txn",
    "a write if the value is another": "a Txn that puts if the value differs",
    "a write unless the value is greater": "a Txn that puts unless value > v2",
    "a write if the value is less": "a Txn that puts if value < v2",
    "a write if the key was written once": "a Txn that puts if version < 2",
    "a deletion if the key is new": "a Txn that deletes a key if it was just created",
    "a write if no key has a lease": "a Txn that puts if no key has a lease",
    "a compaction of what is to come": "a compaction at a future revision",
    "a lease": "a LeaseGrant",
    "a put with the lease": "a put with a lease",
    "a put that keeps the lease": "a put with ignore_lease",
    "the end of the lease": "a LeaseRevoke",
    "what goes with the lease": "a LeaseTimeToLive that lists the attached keys",
    "the leases": "a request to list the leases",
    "a write and a look at the first revision": "a Txn with a put and a read at revision 1",
    "a write beside one with the lease": "a Txn with two puts, one of them with a lease",
    "more time for the lease": "a LeaseKeepAlive",
    "a write if all keys are older": "a Txn that puts if all keys predate the current revision",
    "the keys before the other, as they were": "a bounded range read at the previous revision",
}
"""How counterexample steps describe each request. Unlike the names, these texts may change."""
