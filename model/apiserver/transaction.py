"""A request that the API server has looked at and found good: one transaction for etcd.

Rules of this file: a transaction compares the ``mod_revision`` of what was read. Whoever keeps the
store runs it: at once over the atomic store, through Raft over etcd.
"""

from __future__ import annotations

from typing import Any

from attrs import frozen

from wavetank.model.api.kinds import store_key_of
from wavetank.model.apiserver.requests import Removed, Response
from wavetank.model.apiserver.terms import IN_WORLDS, Terms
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
from wavetank.model.sorts import Count


@frozen
class Mint:
    """What the API server gives out once and never again: uids, and generated names.

    ``uids``: how many uids were given; ``names``: names given, by prefix.
    """

    uids: Count = 0
    names: FrozenMap[str, Count] = FrozenMap()

    def uid(self) -> tuple[str, Mint]:
        """A fresh uid."""
        return f"uid-{self.uids + 1:04}", Mint(self.uids + 1, self.names)

    def name(self, prefix: str) -> tuple[str, Mint]:
        """A fresh name. Real ones end in five random characters; ours are counted."""
        count = self.names.get(prefix, 0) + 1
        return f"{prefix}{count}", Mint(self.uids, self.names.set(prefix, count))


@frozen
class Prepared:
    """The transaction, and what it will have done once its compares held.

    ``verb``: created, updated or deleted (the key is removed). ``obj``: the object as it will be;
    for a removal as it was. ``txn``: its failure branch reads what is there instead.
    ``by_update``: it is removed since an update has taken its last finalizer.
    """

    verb: str
    obj: Any
    txn: Txn
    by_update: bool = False


def put_new(obj: Any) -> Prepared:
    """The creation of ``obj``, if its key is free."""
    key = store_key_of(obj)
    return Prepared("created", obj, _if_still(key, 0, Put(key, obj)))


def put_over(found: KeyValue, obj: Any) -> Prepared:
    """The change of what was found to ``obj``, if it is still as it was found."""
    key = found.key
    return Prepared("updated", obj, _if_still(key, found.mod_revision, Put(key, obj)))


def remove(found: KeyValue, obj: Any, *, by_update: bool = False) -> Prepared:
    """The removal of what was found, if it is still as it was found; ``obj`` is its last state."""
    key = found.key
    return Prepared("deleted", obj, _if_still(key, found.mod_revision, DeleteRange(key)), by_update)


def _if_still(key: str, mod_revision: int, write: Put | DeleteRange) -> Txn:
    return Txn((Compare(key, "mod_revision", mod_revision),), (write,), (Range(key),))


def respond(prepared: Prepared, result: TxnReply, terms: Terms = IN_WORLDS) -> Response:
    """The answer once the transaction has succeeded.

    The version of what is removed is that of the removal; who updates is told the last one.
    """
    if prepared.verb == "deleted" and terms.in_full:
        is_last = prepared.by_update or not terms.release.tells_removal
        version = prepared.txn.compares[0].value if is_last else result.revision
        return Removed(obj=prepared.obj, resource_version=version)
    code = 201 if prepared.verb == "created" else 200
    return Response(code, obj=prepared.obj, resource_version=result.revision)
