"""Changing one object for certain: read it, decide, swap it if it is still as it was read, repeat.

Models ``GuaranteedUpdate`` and ``conditionalDelete`` (apiserver/pkg/storage/etcd3/store.go). Rules
of this file: the first attempt trusts the watch cache, which may be old. What was decided from the
cache is final only when the transaction says so; a refusal, or that nothing is to be done, only
when it was decided from what etcd has. A lost race brings what is there now, and the decision is
taken again: whether that is a conflict says the decision, by the resourceVersion in the request.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

from wavetank.model.api.kinds import store_key
from wavetank.model.apiserver.asks import FromCache, Handler, Part, read
from wavetank.model.apiserver.errors import not_found
from wavetank.model.apiserver.requests import Removed, Response
from wavetank.model.apiserver.terms import IN_WORLDS, Terms
from wavetank.model.apiserver.transaction import Prepared, respond
from wavetank.model.etcd.requests import KeyValue, TxnReply, ranges_in

Decide: TypeAlias = "Callable[[KeyValue], Prepared | Response | Part]"
"""What to make of the object as it was found: a transaction, or an answer without one.

It may ask before it says so."""


def guaranteed_update(kind: str, key: str, decide: Decide, terms: Terms = IN_WORLDS) -> Handler:
    """Change the object as ``decide`` says, however many attempts that takes."""
    cached = None if terms.dry_run else (yield FromCache(kind, key))
    is_live = cached is None
    found: KeyValue | None
    if cached is None:
        found = yield from read(store_key(kind, key))
    else:
        version = cached.resource_version
        found = KeyValue(store_key(kind, key), cached.obj, 0, version, 0)
    while found is not None:
        decided = decide(found)
        if not isinstance(decided, (Prepared, Response)):
            decided = yield from decided
        if isinstance(decided, Prepared) and terms.dry_run:
            return _as_if_done(decided, found)
        if isinstance(decided, Prepared):
            result: TxnReply = yield decided.txn
            if result.succeeded:
                return respond(decided, result, terms)
            (now,) = ranges_in(result)
            found = now.kvs[0] if now.kvs else None
        elif is_live:
            return decided
        else:
            version, found = found.mod_revision, (yield from read(store_key(kind, key)))
            if found is not None and found.mod_revision == version:
                return decided
        is_live = True
    return not_found(kind, key)


def _as_if_done(decided: Prepared, found: KeyValue) -> Response:
    """The answer to a dry run: what would be there, at the version that is there."""
    answer = Removed if decided.verb == "deleted" else Response
    return answer(obj=decided.obj, resource_version=found.mod_revision)
