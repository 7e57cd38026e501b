"""The etcd transactions for validated writes, and the generator of UIDs and names.

Each transaction compares the ``mod_revision`` that was read. The owner of the store executes it:
immediately on the atomic store, or through Raft on etcd.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from wavetank.model.api.json_conditions import with_condition_statuses
from wavetank.model.api.kinds import store_key_of
from wavetank.model.api.meta import with_resource_version
from wavetank.model.api.uids import name_suffix, numbered_uuid
from wavetank.model.apiserver.handler_options import SIMULATED_CLIENT_OPTIONS, HandlerOptions
from wavetank.model.apiserver.requests import RemovedResponse, Response
from wavetank.model.etcd.requests import (
    Compare,
    DeleteRange,
    KeyValue,
    Put,
    Range,
    Txn,
    TxnReply,
)
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Count
from wavetank.model.values import frozen


@frozen
class IdGenerator:
    """The API server's generator of unique UIDs and names.

    ``uids`` counts the UIDs issued, and ``names`` counts the names issued for each prefix. With
    ``has_uuids``, the UIDs have their real form.
    """

    uids: Count = 0
    names: FrozenMap[str, Count] = FrozenMap()
    has_uuids: bool = False

    def uid(self) -> tuple[str, IdGenerator]:
        """Return a new UID and the updated generator."""
        number = self.uids + 1
        uid = numbered_uuid(number) if self.has_uuids else f"uid-{number:04}"
        return uid, IdGenerator(number, self.names, self.has_uuids)

    def name(self, prefix: str) -> tuple[str, IdGenerator]:
        """Return a new name and the updated generator.

        Real names end in five random characters; these end in a counter.
        """
        count = self.names.get(prefix, 0) + 1
        return f"{prefix}{count}", IdGenerator(
            self.uids, self.names.set(prefix, count), self.has_uuids
        )

    def random_name(self, prefix: str) -> tuple[str, IdGenerator]:
        """Return a new name that ends in five characters, as a real one, and the generator."""
        counted, ids = self.name(prefix)
        return prefix + name_suffix(prefix, int(counted.removeprefix(prefix))), ids


@frozen
class PreparedTxn:
    """A transaction that is ready to run, and its effect if its compares succeed.

    - ``verb``: "created", "updated" or "deleted" (the key is removed).
    - ``obj``: the object after the write or, for a removal, its last state.
    - ``txn``: the transaction. Its failure branch reads the current value.
    - ``by_update``: the object is removed because an update dropped its last finalizer.
    """

    verb: str
    obj: Any
    txn: Txn
    by_update: bool = False


def prepare_create_txn(obj: Any) -> PreparedTxn:
    """Return the transaction that creates ``obj`` if its key does not exist."""
    key = store_key_of(obj)
    obj = with_condition_statuses(obj)
    return PreparedTxn("created", obj, _compare_and_swap_txn(key, 0, Put(key, obj)))


def prepare_update_txn(found: KeyValue, obj: Any) -> PreparedTxn:
    """Return the transaction that replaces ``found`` with ``obj`` if it has not changed."""
    key = found.key
    obj = with_condition_statuses(obj)
    return PreparedTxn(
        "updated", obj, _compare_and_swap_txn(key, found.mod_revision, Put(key, obj))
    )


def prepare_delete_txn(found: KeyValue, obj: Any, *, by_update: bool = False) -> PreparedTxn:
    """Return the transaction that deletes ``found`` if unchanged; ``obj`` is its last state."""
    key = found.key
    return PreparedTxn(
        "deleted", obj, _compare_and_swap_txn(key, found.mod_revision, DeleteRange(key)), by_update
    )


@lru_cache(1024)
def _cached_read_ops(key: str) -> tuple[Range]:
    """Return the failure branch of a compare-and-swap: one read of the key."""
    return (Range(key),)


def _compare_and_swap_txn(key: str, mod_revision: int, write: Put | DeleteRange) -> Txn:
    return Txn((Compare(key, "mod_revision", mod_revision),), (write,), _cached_read_ops(key))


def txn_success_response(
    prepared: PreparedTxn, result: TxnReply, terms: HandlerOptions = SIMULATED_CLIENT_OPTIONS
) -> Response:
    """Return the response for a successful transaction.

    A removed object carries the resourceVersion of the removal or, if an update removed it, its
    last stored version.
    """
    if prepared.verb == "deleted" and terms.in_full:
        is_last = prepared.by_update or not terms.release.tells_removal
        version = prepared.txn.compares[0].value if is_last else result.revision
        return RemovedResponse(
            obj=with_resource_version(prepared.obj, version), resource_version=version
        )
    code = 201 if prepared.verb == "created" else 200
    obj = with_resource_version(prepared.obj, result.revision)
    return Response(code, obj=obj, resource_version=result.revision)
