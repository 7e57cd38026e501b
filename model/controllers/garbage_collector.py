"""The garbage collector: what goes, waits or stays with an owner.

Models ``pkg/controller/garbagecollector/garbagecollector.go``. Rules of this file: an owner is its
uid, not its name. What the cache does not show is only *suspected* gone: the API server is asked,
and only its answer counts. An object goes when none of its owners holds it: each is gone, or is
itself on its way out and waits for what it owns (``foregroundDeletion``). One whose kind nobody
here watches holds, for it cannot be looked up. Every write names the version that it was decided
from.

The same program runs in every world; a collector differs from another in what it watches.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from attrs import frozen

from wavetank.model.api.custom import CustomResourceDefinition
from wavetank.model.api.kind import Kind
from wavetank.model.api.kinds import defined_kinds, find_kind, is_owner, kind_named, owners_kind
from wavetank.model.api.meta import KubeObject, ObjectMeta, OwnerReference, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.rows import KINDS, ROWS
from wavetank.model.apiserver.deletion import FOREGROUND, ORPHAN
from wavetank.model.apiserver.requests import Delete, Get, Response, Update
from wavetank.model.apiserver.watch_cache import EVERYTHING, Cached
from wavetank.model.client.asks import (
    Ask,
    Reconciled,
    Reconciling,
    again_after,
    has_failed,
)
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import Program, program
from wavetank.model.sorts import ObjectKey, ProcessName

HOLDS, WAITS, GONE, UNSEEN = "holds", "waits", "gone", "unseen"
"""What an owner is to an object: there; there, but waits for it to go; no more; there, and the
cache does not show it yet."""

UNSEEN_SECONDS = 1
"""After so long an owner is looked for again that is there, and that no event has told of."""


@frozen
class Dependent:
    """An object that has to be looked at. ``kind`` and ``key`` (``default/web``) name it."""

    kind: str
    key: ObjectKey

    def __str__(self) -> str:
        return f"{self.kind} {self.key}"


# -- what the caches show -----------------------------------------------------------------------


def cached(view: View, kind: str, key: str) -> Cached | None:
    """The object of this kind and key as the cache has it."""
    if EVERYTHING in view.kinds:
        return view.cache(EVERYTHING).objects.get(f"{kind} {key}")
    return view.cache(kind).objects.get(key)


def dependents_of(view: View, uid: str) -> tuple[Cached, ...]:
    """What names the owner with this uid, controller or not."""
    return tuple(each for cache in view.caches for each in cache.owned_by(uid))


def kind_of(view: View, owner: OwnerReference) -> Kind | None:
    """The row of an owner's kind, None when it is not watched, or nobody serves it."""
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
    """(kind, key) under which an owner may be: in the object's namespace, or in none.

    Nothing when it cannot be looked up: nobody watches its kind, or that is in namespaces and the
    object not.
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
    """Whether a kind is in namespaces. Who watches no definitions knows that of a custom kind only
    by an object of it, and has to reckon with both while there is none."""
    if row.name in KINDS or EVERYTHING in view.kinds:
        return (row.namespaced,)
    return next((("/" in key,) for key in view.cache(row.name).objects), (True, False))


def waits_for_dependents(obj: KubeObject) -> bool:
    """Whether the object is on its way out, and goes after what it owns."""
    return is_deleting(obj) and FOREGROUND in obj.metadata.finalizers


def _as_shown(view: View, obj: KubeObject, owner: OwnerReference) -> str | None:
    """What the cache says of an owner, None where the API server has to be asked."""
    place = next(places_of(view, obj, owner), None)
    if place is None:
        return HOLDS
    shown = cached(view, *place)
    if shown is None or shown.obj.metadata.uid != owner.uid:
        return None
    return WAITS if waits_for_dependents(shown.obj) else HOLDS


# -- one object ---------------------------------------------------------------------------------


def is_owner_gone(answer: Response, uid: str) -> bool:
    """Whether the API server's answer shows that the object with this uid is no more."""
    if answer.code == 404:
        return True
    return answer.ok and answer.obj.metadata.uid != uid


def looked_up(
    view: View, obj: KubeObject, owner: OwnerReference
) -> Program[Ask, Any, str | Response]:
    """What an owner is to the object, or the answer from which it cannot be told."""
    if shown := _as_shown(view, obj, owner):
        return shown
    for place in places_of(view, obj, owner):
        live: Response = yield Get(*place)
        if not is_owner_gone(live, owner.uid):
            if not live.ok:
                return live
            return WAITS if waits_for_dependents(live.obj) else UNSEEN
    return GONE


@program
def reconcile(view: View, item: Dependent) -> Reconciling:
    """Look at one object: does it go, does it let its owners go, does it wait for dependents?"""
    found = cached(view, item.kind, item.key)
    if found is None:
        return None
    if is_deleting(found.obj):
        return (yield from _on_its_way_out(view, found))
    obj, owners = found.obj, found.obj.metadata.owner_references
    states: list[str] = []
    held: tuple[OwnerReference, ...] = ()
    for owner in owners:
        state = yield from looked_up(view, obj, owner)
        if isinstance(state, Response):
            return again_after(state)
        states.append(state)
        if state in (HOLDS, UNSEEN):
            held = (*held, owner)
    if held == owners:
        is_behind = Reconciled(UNSEEN_SECONDS, "its owner is there, the cache is behind")
        return is_behind if UNSEEN in states else None
    if held:
        return (yield from _with_owners(found, held))
    dependents = dependents_of(view, obj.metadata.uid)
    policy = _policy_of(obj)
    if WAITS in states and dependents:
        if any(waits_for_dependents(each.obj) for each in dependents):
            free = tuple(evolve(owner, block_owner_deletion=False) for owner in owners)
            if free != owners:  # it may own its own owner: one of them must not wait
                return (yield from _with_owners(found, free))
        policy = "Foreground"
    return (yield from _delete(found, policy))


def _delete(found: Cached, policy: str) -> Reconciling:
    """Delete the object as it was seen; or as it is, if it has the same owners still."""
    obj, version = found.obj, found.resource_version
    kind, key, uid = obj.kind, key_of(obj), obj.metadata.uid
    gone: Response = yield Delete(kind, key, uid, version, propagation=policy)
    if gone.code == 409:
        live: Response = yield Get(kind, key)
        if is_owner_gone(live, uid):
            return None
        if not live.ok:
            return again_after(live)
        if live.obj.metadata.owner_references == obj.metadata.owner_references:
            gone = yield Delete(kind, key, uid, live.resource_version, propagation=policy)
    if has_failed(gone):
        return again_after(gone)
    return Reconciled(note="none of its owners holds it")


def _policy_of(obj: KubeObject) -> str:
    """How an object is deleted that says so itself, by a finalizer."""
    finalizers = obj.metadata.finalizers
    if ORPHAN in finalizers:
        return "Orphan"
    return "Foreground" if FOREGROUND in finalizers else "Background"


def _on_its_way_out(view: View, found: Cached) -> Reconciling:
    """Take away what the collector itself has to do before the object goes."""
    metadata = found.obj.metadata
    if FOREGROUND in metadata.finalizers:
        count = sum(blocks(each.obj, metadata.uid) for each in dependents_of(view, metadata.uid))
        if count:
            return Reconciled(note=f"it waits for {count} of its dependents")
        return (yield from _without_finalizer(found, FOREGROUND))
    if ORPHAN in metadata.finalizers:
        for each in dependents_of(view, metadata.uid):
            owners = each.obj.metadata.owner_references
            others = tuple(owner for owner in owners if owner.uid != metadata.uid)
            failed = yield from _with_owners(each, others)
            if failed is not None:
                return failed
        return (yield from _without_finalizer(found, ORPHAN))
    return None


def blocks(obj: KubeObject, uid: str) -> bool:
    """Whether an object holds up the foreground deletion of the owner with this uid."""
    owners = obj.metadata.owner_references
    return any(owner.uid == uid and owner.block_owner_deletion for owner in owners)


def _with_owners(found: Cached, owners: tuple[OwnerReference, ...]) -> Reconciling:
    return (yield from _rewrite(found, evolve(found.obj.metadata, owner_references=owners)))


def _without_finalizer(found: Cached, finalizer: str) -> Reconciling:
    metadata = found.obj.metadata
    left = tuple(name for name in metadata.finalizers if name != finalizer)
    return (yield from _rewrite(found, evolve(metadata, finalizers=left)))


def _rewrite(found: Cached, metadata: ObjectMeta) -> Reconciling:
    """Write an object's metadata; None when that is done, or the object gone."""
    obj = evolve(found.obj, metadata=metadata)
    answer: Response = yield Update(obj, found.resource_version)
    return again_after(answer) if has_failed(answer) else None


# -- what an event brings -----------------------------------------------------------------------


def _keys(view: View, event: WatchEvent) -> tuple[Dependent, ...]:
    metadata, old = event.obj.metadata, event.old
    if (
        event.type == "MODIFIED"
        and metadata.owner_references == old.metadata.owner_references
        and metadata.uid == old.metadata.uid
        and metadata.deletion_timestamp is None
    ):
        return ()  # it is as it was to those that it owns, and to its owners
    return tuple(dict.fromkeys(_concerned(view, event)))


def _concerned(view: View, event: WatchEvent) -> Iterator[Dependent]:
    """The object; what it owns, when it is gone or goes after that; owners that wait for it."""
    obj, old = event.obj, event.old
    is_deleted = event.type == "DELETED"
    if not is_deleted and _has_work(view, obj):
        yield Dependent(event.kind, event.key)
    uids = [obj.metadata.uid] if is_deleted or waits_for_dependents(obj) else []
    if old is not None and old.metadata.uid != obj.metadata.uid:
        uids.append(old.metadata.uid)
    for uid in uids:
        for each in dependents_of(view, uid):
            yield Dependent(each.obj.kind, key_of(each.obj))
    for version in (obj, old):
        for owner in () if version is None else version.metadata.owner_references:
            if _as_shown(view, version, owner) == WAITS:
                yield Dependent(*next(places_of(view, version, owner)))


def _has_work(view: View, obj: KubeObject) -> bool:
    """Whether an object has to be looked at: an owner may be gone, or it has to be let go."""
    metadata = obj.metadata
    if is_deleting(obj):
        return FOREGROUND in metadata.finalizers or ORPHAN in metadata.finalizers
    return any(_as_shown(view, obj, owner) != HOLDS for owner in metadata.owner_references)


# -- the collectors of the worlds ---------------------------------------------------------------


def collector(name: str, watches: Iterable[str], for_kinds: tuple[str, ...] = ()) -> Controller:
    """The garbage collector of what is in these streams; ``for_kinds``: as of any controller."""
    return Controller(
        ProcessName(name), tuple(dict.fromkeys(watches)), reconcile, _keys, for_kinds=for_kinds
    )


BATCH = ("CronJob", "Job")
SETS = ("StatefulSet", "DaemonSet")
"""Kinds that most worlds have none of: what they own has a collector of its own, where there is
any, so that nobody else pays for their informers."""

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
"""For Deployments, ReplicaSets and Services, and what they own."""

OTHER_COLLECTORS = (
    collector("batch-garbage-collector", (*BATCH, Pod.kind), BATCH),
    collector("sets-garbage-collector", (*SETS, Pod.kind, *_OF_SETS), SETS),
)
"""Those that run only where there is anything for them."""

COLLECTOR_OF_ALL = collector(GARBAGE_COLLECTOR.name, (EVERYTHING,))
"""For clusters whose clients bring kinds of their own: any kind can own any other."""
