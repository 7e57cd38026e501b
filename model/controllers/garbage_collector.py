"""Garbage collector: cascading deletion and orphaning, based on owner references.

Models ``pkg/controller/garbagecollector/garbagecollector.go``. Owners are identified by UID, not by
name. An owner missing from the cache counts as deleted only once the API server confirms it. An
object is deleted when each of its owners is either gone or waiting for its dependents
(``foregroundDeletion``). An owner of an unwatched kind cannot be looked up and counts as present.
Every write is conditional on the resourceVersion on which the decision was based, except a deletion
that is retried after a conflict (anomaly I20).

All configurations run the same program; collectors differ only in the kinds they watch.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.api.kind import Kind
from wavetank.model.api.kind_table import KINDS, ROWS
from wavetank.model.api.kinds import defined_kinds, find_kind, is_owner, kind_named, owners_kind
from wavetank.model.api.meta import KubeObject, ObjectMeta, OwnerReference, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.deletion import FOREGROUND, ORPHAN
from wavetank.model.apiserver.requests import Delete, Get, Response, Update
from wavetank.model.apiserver.watch_cache import EVERYTHING, Cached
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.effects import Ask, Reconciled, Reconciling, again_after, has_failed
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import Program, program
from wavetank.model.semantic_types import ObjectKey, ProcessName
from wavetank.model.values import frozen

HOLDS, WAITS, GONE, UNSEEN = "holds", "waits", "gone", "unseen"
"""Owner states: present; waiting for its dependents; deleted; present but not yet in the cache."""

UNSEEN_SECONDS = 1
"""Requeue delay, in seconds, when an owner exists but is not yet in the cache."""


@frozen
class Dependent:
    """A work queue item: the object identified by ``kind`` and ``key`` (``default/web``)."""

    kind: str
    key: ObjectKey

    def __str__(self) -> str:
        return f"{self.kind} {self.key}"


# -- cache lookups ------------------------------------------------------------------------------


def cached(view: View, kind: str, key: str) -> Cached | None:
    """Return the cached object with this kind and key, or None."""
    if EVERYTHING in view.kinds:
        return view.cache(EVERYTHING).objects.get(f"{kind} {key}")
    return view.cache(kind).objects.get(key)


def dependents_of(view: View, uid: str) -> tuple[Cached, ...]:
    """Return the objects with any owner reference to ``uid``, controller or not."""
    return tuple(each for cache in view.caches for each in cache.owned_by(uid))


def kind_of(view: View, owner: OwnerReference) -> Kind | None:
    """Return the :class:`Kind` of an owner, or None if it is not watched or not served."""
    if EVERYTHING not in view.kinds:
        kind = owners_kind(owner)
        return kind_named(kind) if kind in view.kinds else None
    row = find_kind(owner.api_version, owner.kind)
    if row is not None:
        return row
    name = f"{CustomResourceDefinition.kind} "
    for _, each in view.cache(EVERYTHING).objects.items_between(name, f"{name}~"):
        for names, row in defined_kinds(each.obj):
            if names == (owner.api_version, owner.kind):
                return row
    return None


def places_of(view: View, obj: KubeObject, owner: OwnerReference) -> Iterator[tuple[str, str]]:
    """Yield each (kind, key) that the owner may have: in the object's namespace, or cluster-scoped.

    Yield nothing if the owner cannot be looked up: its kind is not watched, or it is namespaced
    while the object is cluster-scoped.
    """
    row, namespace = kind_of(view, owner), obj.metadata.namespace
    if row is None:
        return
    for is_namespaced in _scopes(view, row):
        if not is_namespaced:
            yield row.name, owner.name
        elif namespace:
            yield row.name, f"{namespace}/{owner.name}"


def _scopes(view: View, row: Kind) -> tuple[bool, ...]:
    """Return the possible values of ``namespaced`` for a kind.

    A collector that does not watch CRDs infers a custom kind's scope from a cached object, and must
    try both scopes while there is none.
    """
    if row.name in KINDS or EVERYTHING in view.kinds:
        return (row.namespaced,)
    return next((("/" in key,) for key in view.cache(row.name).objects), (True, False))


def waits_for_dependents(obj: KubeObject) -> bool:
    """Return whether the object is undergoing foreground deletion."""
    return is_deleting(obj) and FOREGROUND in obj.metadata.finalizers


def _as_shown(view: View, obj: KubeObject, owner: OwnerReference) -> str | None:
    """Return the owner's state according to the cache, or None if a live lookup is needed."""
    place = next(places_of(view, obj, owner), None)
    if place is None:
        return HOLDS
    shown = cached(view, *place)
    if shown is None or shown.obj.metadata.uid != owner.uid:
        return None
    return WAITS if waits_for_dependents(shown.obj) else HOLDS


# -- reconciling one object ---------------------------------------------------------------------


def is_owner_gone(answer: Response, uid: str) -> bool:
    """Return whether a Get response shows that the object with this UID no longer exists."""
    if answer.code == 404:
        return True
    return answer.ok and answer.obj.metadata.uid != uid


def looked_up(
    view: View, obj: KubeObject, owner: OwnerReference
) -> Program[Ask, Any, str | Response]:
    """Return the owner's state, or the failed response if the live lookup fails."""
    if cached_state := _as_shown(view, obj, owner):
        return cached_state
    for place in places_of(view, obj, owner):
        live: Response = yield Get(*place)
        if not is_owner_gone(live, owner.uid):
            if not live.ok:
                return live
            return WAITS if waits_for_dependents(live.obj) else UNSEEN
    return GONE


@program
def reconcile(view: View, item: Dependent) -> Reconciling:
    """Process one object: delete it, drop stale owner references, or handle its finalizers."""
    entry = cached(view, item.kind, item.key)
    if entry is None:
        return None
    if is_deleting(entry.obj):
        return (yield from _on_its_way_out(view, entry))
    obj, owners = entry.obj, entry.obj.metadata.owner_references
    states: list[str] = []
    live_owners: tuple[OwnerReference, ...] = ()
    for owner in owners:
        state = yield from looked_up(view, obj, owner)
        if isinstance(state, Response):
            return again_after(state)
        states.append(state)
        if state in (HOLDS, UNSEEN):
            live_owners = (*live_owners, owner)
    if live_owners == owners:
        retry = Reconciled(UNSEEN_SECONDS, "the owner exists but is not in the cache yet")
        return retry if UNSEEN in states else None
    if live_owners:
        return (yield from _with_owners(entry, live_owners))
    dependents = dependents_of(view, obj.metadata.uid)
    policy = _policy_of(obj)
    if WAITS in states and dependents:
        if any(waits_for_dependents(each.obj) for each in dependents):
            non_blocking = tuple(evolve(owner, block_owner_deletion=False) for owner in owners)
            if non_blocking != owners:  # break a possible ownership cycle
                return (yield from _unblock(entry, non_blocking))
        policy = "Foreground"
    return (yield from _delete(entry, policy))


def _unblock(entry: Cached, owners: tuple[OwnerReference, ...]) -> Reconciling:
    """Write the non-blocking references, even if the object's foreground deletion has just begun.

    Upstream patches the live object. A retry would not, since it then waits for its dependents.
    """
    failed = yield from _with_owners(entry, owners)
    if failed is not None:
        live: Response = yield Get(entry.obj.kind, key_of(entry.obj))
        if live.ok and waits_for_dependents(live.obj):
            was, now = entry.obj.metadata, live.obj.metadata
            if (now.uid, now.owner_references) == (was.uid, was.owner_references):
                return (yield from _with_owners(Cached(live.obj, live.resource_version), owners))
    return failed


def _delete(entry: Cached, policy: str) -> Reconciling:
    """Delete the cached version; on a conflict, delete the live one if its owners are unchanged."""
    obj, version = entry.obj, entry.resource_version
    kind, key, uid = obj.kind, key_of(obj), obj.metadata.uid
    response: Response = yield Delete(kind, key, uid, version, propagation=policy)
    if response.code == 409:
        live: Response = yield Get(kind, key)
        if is_owner_gone(live, uid):
            return None
        if not live.ok:
            return again_after(live)
        if live.obj.metadata.owner_references == obj.metadata.owner_references:
            response = yield Delete(kind, key, uid, propagation=policy)
    if has_failed(response):
        return again_after(response)
    return Reconciled(note="deleted because no live owner remains")


def _policy_of(obj: KubeObject) -> str:
    """Return the propagation policy implied by the object's finalizers."""
    finalizers = obj.metadata.finalizers
    if ORPHAN in finalizers:
        return "Orphan"
    return "Foreground" if FOREGROUND in finalizers else "Background"


def _on_its_way_out(view: View, entry: Cached) -> Reconciling:
    """Process the foregroundDeletion or orphan finalizer of an object that is being deleted."""
    metadata = entry.obj.metadata
    if FOREGROUND in metadata.finalizers:
        count = sum(blocks(each.obj, metadata.uid) for each in dependents_of(view, metadata.uid))
        if count:
            return Reconciled(note=f"waiting for blocking dependents to be deleted ({count} left)")
        return (yield from _without_finalizer(entry, FOREGROUND))
    if ORPHAN in metadata.finalizers:
        for each in dependents_of(view, metadata.uid):
            owners = each.obj.metadata.owner_references
            others = tuple(owner for owner in owners if owner.uid != metadata.uid)
            failed = yield from _with_owners(each, others)
            if failed is not None:
                return failed
        return (yield from _without_finalizer(entry, ORPHAN))
    return None


def blocks(obj: KubeObject, uid: str) -> bool:
    """Return whether the object blocks the foreground deletion of the owner with this UID."""
    owners = obj.metadata.owner_references
    return any(owner.uid == uid and owner.block_owner_deletion for owner in owners)


def _with_owners(entry: Cached, owners: tuple[OwnerReference, ...]) -> Reconciling:
    return (yield from _rewrite(entry, evolve(entry.obj.metadata, owner_references=owners)))


def _without_finalizer(entry: Cached, finalizer: str) -> Reconciling:
    metadata = entry.obj.metadata
    remaining = tuple(name for name in metadata.finalizers if name != finalizer)
    return (yield from _rewrite(entry, evolve(metadata, finalizers=remaining)))


def _rewrite(entry: Cached, metadata: ObjectMeta) -> Reconciling:
    """Update an object's metadata. Return None on success or if the object is gone."""
    obj = evolve(entry.obj, metadata=metadata)
    response: Response = yield Update(obj, entry.resource_version)
    return again_after(response) if has_failed(response) else None


# -- event handlers -----------------------------------------------------------------------------


def _keys(view: View, event: WatchEvent) -> tuple[Dependent, ...]:
    metadata, old = event.obj.metadata, event.old
    if (
        event.type == "MODIFIED"
        and metadata.owner_references == old.metadata.owner_references
        and metadata.uid == old.metadata.uid
        and metadata.deletion_timestamp is None
    ):
        return ()  # nothing changed for its owners or dependents
    return tuple(dict.fromkeys(_concerned(view, event)))


def _concerned(view: View, event: WatchEvent) -> Iterator[Dependent]:
    """Yield the objects to enqueue for an event.

    These are the object itself, its dependents if it is deleted or waits for them, and any owners
    that wait for it. If a relist replaces the object with another of its name, upstream keeps the
    old one in its graph (``processGraphChanges``), so its dependents are not enqueued (anomaly I7),
    nor, if it was terminating, are its owners (I21).
    """
    obj, old = event.obj, event.old
    is_deleted = event.type == "DELETED"
    if not is_deleted and _has_work(view, obj):
        yield Dependent(event.kind, event.key)
    if is_deleted or waits_for_dependents(obj):
        for each in dependents_of(view, obj.metadata.uid):
            yield Dependent(each.obj.kind, key_of(each.obj))
    is_hidden = old is None or (old.metadata.uid != obj.metadata.uid and is_deleting(old))
    for version in (obj,) if is_hidden else (obj, old):
        for owner in version.metadata.owner_references:
            if _as_shown(view, version, owner) == WAITS:
                yield Dependent(*next(places_of(view, version, owner)))
            elif owner.block_owner_deletion and (is_deleted or version is old):
                yield from _waiting_elsewhere(view, version, owner)


def _waiting_elsewhere(view: View, obj: KubeObject, owner: OwnerReference) -> Iterator[Dependent]:
    """Yield the owner if it waits, though the reference is invalid: it blocks by UID alone."""
    row = kind_of(view, owner)
    if row is None:
        caches = () if owners_kind(owner) in KINDS else tuple(view.caches)
    elif obj.metadata.namespace and _as_shown(view, obj, owner):
        return
    else:
        caches = (view.cache(EVERYTHING if EVERYTHING in view.kinds else row.name),)
    for each in (entry.obj for cache in caches for entry in cache.objects.values()):
        if each.metadata.uid == owner.uid and waits_for_dependents(each):
            yield Dependent(each.kind, key_of(each))


def _has_work(view: View, obj: KubeObject) -> bool:
    """Return whether the object may have lost an owner, or has a GC finalizer to process."""
    metadata = obj.metadata
    if is_deleting(obj):
        return FOREGROUND in metadata.finalizers or ORPHAN in metadata.finalizers
    return any(_as_shown(view, obj, owner) != HOLDS for owner in metadata.owner_references)


# -- collector instances ------------------------------------------------------------------------


def collector(name: str, watches: Iterable[str], for_kinds: tuple[str, ...] = ()) -> Controller:
    """Build a garbage collector for the watched kinds; ``for_kinds`` is as in ``Controller``."""
    return Controller(
        ProcessName(name), tuple(dict.fromkeys(watches)), reconcile, _keys, for_kinds=for_kinds
    )


BATCH = ("CronJob", "Job")
SETS = ("StatefulSet", "DaemonSet")
"""Kinds that most configurations lack.

Their dependents have separate collectors that run only when needed, so that other configurations do
not pay for their informers.
"""

_OF_SETS = ("ControllerRevision", "PersistentVolumeClaim")
_ELSEWHERE = (*BATCH, *SETS, *_OF_SETS)
_ACTED_ON = [row for row in ROWS if row.acted_on and row.kind not in _ELSEWHERE]

GARBAGE_COLLECTOR = collector(
    "garbage-collector",
    (
        *sorted(row.kind for row in _ACTED_ON if is_owner(row.kind)),
        *(row.kind for row in _ACTED_ON if row.owners),
    ),
)
"""Collector for Deployments, ReplicaSets, Services and their dependents."""

OTHER_COLLECTORS = (
    collector("batch-garbage-collector", (*BATCH, Pod.kind), BATCH),
    collector("sets-garbage-collector", (*SETS, Pod.kind, *_OF_SETS), SETS),
)
"""Collectors that run only in configurations that contain their kinds."""

CONFIG_COLLECTOR = collector("config-garbage-collector", ("ConfigMap", "ClusterRole"))
"""Optional collector for a namespaced and a cluster-scoped kind that no controller manages."""

COLLECTOR_OF_ALL = collector(GARBAGE_COLLECTOR.name, (EVERYTHING,))
"""Collector for clusters whose clients define custom kinds, where any kind can own any other."""
