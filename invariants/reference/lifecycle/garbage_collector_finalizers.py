"""Foreground and orphan deletion: when the garbage collector removes an owner's finalizer.

Sources: Kubernetes documentation (Garbage Collection) and ``garbagecollector.go``.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

from wavetank.invariants.invariant import history
from wavetank.invariants.kube.oracle.names import GARBAGE_COLLECTORS
from wavetank.invariants.kube.oracle.owner_references import (
    FOREGROUND_FINALIZER,
)
from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.requests import Update
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan
from wavetank.model.interface import Observation


@history(
    "kube",
    source="garbagecollector.go: processDeletingDependentsItem",
    sees=(Asked,),
    by=GARBAGE_COLLECTORS,
)
def gc_foreground_waits_for_blocking_dependents(nothing: None, seen: Observation) -> Iterator[str]:
    """Foreground deletion of an owner completes only after all blocking dependents are gone.

    Only dependents in the collector's cache count, because it may not have seen a new one.
    """
    if not isinstance(seen, Asked) or seen.process not in GARBAGE_COLLECTORS:
        return
    request = seen.request
    if not isinstance(request, Update) or FOREGROUND_FINALIZER in request.obj.metadata.finalizers:
        return
    uid = request.obj.metadata.uid
    all_cached = [each.obj for cache in seen.view.caches for each in cache.objects.values()]
    cached = next((each for each in all_cached if each.metadata.uid == uid), None)
    if cached is None or FOREGROUND_FINALIZER not in cached.metadata.finalizers:
        return
    blocking = [
        f"{each.kind} {key_of(each)}"
        for each in all_cached
        for owner in each.metadata.owner_references
        if owner.uid == uid and owner.block_owner_deletion
    ]
    if blocking:
        yield (
            f"{seen.sentence()} to remove the foregroundDeletion finalizer, although blocking "
            f"dependents still exist: {', '.join(blocking)}"
        )


@history(
    "kube",
    source="garbagecollector.go: attemptToOrphanWorker",
    start=frozenset(),
    sees=(ReconcileBegan, Asked, Answered),
    by=GARBAGE_COLLECTORS,
)
def gc_keeps_orphan_finalizer_until_dependents_updated(
    refused: frozenset[str], seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, frozenset[str]]:
    """If the collector fails to update a dependent, it does not remove the owner's finalizer."""
    # The monitor's state is the collectors whose current sync has had an update fail.
    if isinstance(seen, ReconcileBegan):
        return refused - {seen.process} if refused else refused
    if not isinstance(seen.request, Update):
        return refused
    if isinstance(seen, Answered):
        is_done = seen.response.ok or seen.response.code == 404
        return refused if is_done else refused | {seen.process}
    item: Any = seen.key
    obj = seen.request.obj
    is_synced_object = (obj.kind, key_of(obj)) == (item.kind, item.key)
    if (
        seen.process in refused
        and is_synced_object
        and "foregroundDeletion" not in obj.metadata.finalizers
    ):
        yield (
            f"{seen.sentence()} to remove the orphan finalizer, although it failed to remove a "
            "dependent's ownerReference"
        )
    return refused
