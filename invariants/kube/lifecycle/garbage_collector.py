"""The garbage collector: owner references, and background, foreground and orphan deletion.

Sources: Kubernetes documentation (Garbage Collection), ``garbagecollector.go`` and
``graph_builder.go``. An owner is identified by its UID among all stored objects, never through the
collector's own graph.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, history, sometimes, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.names import GARBAGE_COLLECTORS
from wavetank.invariants.kube.oracle.owner_references import (
    COLLECTOR_FINALIZERS,
    FOREGROUND_FINALIZER,
    ORPHAN_FINALIZER,
    is_custom,
    is_out_of_scope,
    is_watched,
    waits_for_dependents,
)
from wavetank.invariants.kube.oracle.state import (
    all_objects,
    is_terminating_write,
    no_state,
    processes,
    stored_keys,
)
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import Fired, about, trigger
from wavetank.model.api.meta import KubeObject, ObjectMeta, OwnerReference, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Delete, Get, Update
from wavetank.model.apiserver.watch_cache import EVERYTHING
from wavetank.model.client.observed import Answered, Asked, Notified, ReconcileBegan, ReconcileRan
from wavetank.model.client.process import Process
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import GIVEN_UP, ApiEvent
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName
from wavetank.model.values import frozen
from wavetank.model.world import Action, Observation


def _find_owner(plane: ControlPlane, obj: KubeObject, owner: OwnerReference) -> Any:
    """Return the owner if it exists in the object's namespace or is cluster-scoped, else None."""
    namespaces = ("", obj.metadata.namespace)
    for each in all_objects(plane):
        if each.metadata.uid == owner.uid and each.metadata.namespace in namespaces:
            return each
    return None


@trigger("kube", sees=(ApiEvent,), only=Only(where=is_terminating_write))
def owner_stopped_waiting(before: ControlPlane, seen: ApiEvent, after: ControlPlane) -> Fired:
    """An object loses its foregroundDeletion finalizer, but another finalizer keeps it."""
    has_waited = seen.verb == "updated" and waits_for_dependents(seen.before)
    return has_waited and not waits_for_dependents(seen.obj) and (seen.uid,)


@transition(
    "kube",
    source="garbagecollector.go: attemptToDeleteItem, solid owners",
    unless=owner_stopped_waiting,
    sees=(ApiEvent,),
    only=Only(requests=(Delete,)),
)
def what_an_owner_holds_is_not_collected(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """The garbage collector deletes no object that has an existing owner.

    An owner that is being deleted in the foreground does not count. Nor does one that was: the
    deletion has preconditions only on the dependent (``deleteObject`` in ``operations.go``).
    """
    for seen in observed:
        if (
            seen.by.removesuffix(GIVEN_UP) not in GARBAGE_COLLECTORS
            or not isinstance(seen.request, Delete)
            or seen.before is None
        ):
            continue
        for reference in seen.before.metadata.owner_references:
            owner = _find_owner(before, seen.before, reference)
            waits = owner is not None and FOREGROUND_FINALIZER in owner.metadata.finalizers
            if owner is not None and not (waits and is_deleting(owner)):
                yield about(
                    reference.uid,
                    f"the garbage collector deleted {seen.kind} {seen.key}, although its owner "
                    f"{owner.kind} {key_of(owner)} ({reference.uid}) still exists",
                )


@transition(
    "kube",
    source="garbagecollector.go: classifyReferences",
    sees=(ApiEvent,),
    only=Only(writers=GARBAGE_COLLECTORS),
    by=GARBAGE_COLLECTORS,
)
def a_dependent_keeps_the_owners_that_hold_it(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """The garbage collector removes only references to owners that are absent or being deleted."""
    for seen in observed:
        if seen.by.removesuffix(GIVEN_UP) in GARBAGE_COLLECTORS and seen.verb == "updated":
            kept = {each.uid for each in seen.obj.metadata.owner_references}
            for each in seen.before.metadata.owner_references:
                owner = None if each.uid in kept else _find_owner(before, seen.before, each)
                if owner is not None and not is_deleting(owner):
                    yield (
                        f"{seen.sentence()}: the ownerReference to {owner.kind} {key_of(owner)} "
                        "was removed, although that owner still exists"
                    )


@history(
    "kube",
    source="garbagecollector.go: deleteObject, preconditions",
    sees=(Asked,),
    by=GARBAGE_COLLECTORS,
)
def the_collector_deletes_whom_it_saw(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """The garbage collector always deletes with a UID precondition."""
    request = seen.request
    if isinstance(request, Delete) and seen.process in GARBAGE_COLLECTORS and request.uid is None:
        yield (
            f"{seen.sentence()} without a UID precondition, so it may delete a recreated object "
            "of the same name"
        )


@eventually(
    "kube", source="Kubernetes documentation: Garbage Collection", within=rounds_to_converge
)
def nothing_outlives_all_its_owners(plane: ControlPlane) -> Iterator[str]:
    """An object whose owners are all gone is eventually deleted.

    This applies if a garbage collector runs and watches the owners' kinds.
    """
    watched = {
        k
        for k, watchers in plane.informers.items()
        if any(each in watchers for each in GARBAGE_COLLECTORS)
    }
    if not watched:
        return
    uids = {obj.metadata.uid for obj in all_objects(plane)}
    for obj in all_objects(plane):
        owners = obj.metadata.owner_references
        if not owners or is_deleting(obj) or any(owner.uid in uids for owner in owners):
            continue
        if all(_can_be_looked_up(plane, watched, obj, owner) for owner in owners):
            names = ", ".join(f"{owner.kind} {owner.name} ({owner.uid})" for owner in owners)
            yield (
                f"{obj.kind} {key_of(obj)} has not been garbage collected, although all its "
                f"owners are gone: {names}"
            )


def _can_be_looked_up(
    plane: ControlPlane, watched: set[str], obj: KubeObject, owner: OwnerReference
) -> bool:
    """Return whether the collector knows the owner's kind. It ignores dependents of unknown
    kinds.
    """
    if is_out_of_scope(obj, owner):
        return False
    if EVERYTHING not in watched:
        return is_watched(owner, watched)
    if is_custom(owner):
        group = owner.api_version.rpartition("/")[0]
        defined = (each.spec for each in plane.objects("CustomResourceDefinition"))
        served = any((each.group, each.names.kind) == (group, owner.kind) for each in defined)
        return served and bool(obj.metadata.namespace)
    return True


DeletionAttempts = FrozenMap[str, tuple[str, ObjectMeta]]
"""By collector: the next required request for its current object, and the cached metadata."""


@history(
    "kube",
    source="garbagecollector/operations.go: deleteObject, after a conflict",
    start=DeletionAttempts(),
    sees=(ReconcileBegan, Answered, ReconcileRan),
    by=GARBAGE_COLLECTORS,
)
def garbage_does_not_outrun_the_collector(
    attempts: DeletionAttempts, seen: ReconcileBegan | Answered | ReconcileRan
) -> Generator[str, None, DeletionAttempts]:
    """After a deletion conflict, the collector reads the object again.

    It retries the deletion exactly if the UID and the owner references are unchanged.
    """
    name = seen.process
    if isinstance(seen, ReconcileBegan):
        item: Any = seen.key
        obj = seen.view.get(item.kind, item.key) if item.kind in seen.view.kinds else None
        return attempts.discard(name) if obj is None else attempts.set(name, ("", obj.metadata))
    if name not in attempts:
        return attempts
    due, cached = attempts[name]
    sent = type(seen.request).__name__ if isinstance(seen, Answered) else "nothing"
    if due and sent != due:
        yield (
            f"{seen.sentence()}; expected the garbage collector's next request for this object to "
            f"be: {due}"
        )
    if isinstance(seen, ReconcileRan):
        return attempts.discard(name)
    if due == "Get":
        now = seen.response.obj.metadata if seen.response.ok else ObjectMeta()
        is_same = (now.uid, now.owner_references) == (cached.uid, cached.owner_references)
        due = "Delete" if is_same else "nothing"
    elif sent == "Delete":
        due = "Get" if seen.response.code == 409 and not due else "nothing"
    return attempts.set(name, (due, cached))


OwnerLookups = FrozenMap[str, tuple[frozenset[str], bool]]
"""By collector, until it writes: its current object's owner UIDs, and whether a GET found one."""


@history(
    "kube",
    source="garbagecollector.go: attemptToDeleteWorker, a node that was not observed",
    start=OwnerLookups(),
    sees=(ReconcileBegan, Answered, ReconcileRan),
    by=GARBAGE_COLLECTORS,
)
def an_owner_that_no_cache_shows_is_asked_for_again(
    looks: OwnerLookups, seen: ReconcileBegan | Answered | ReconcileRan
) -> Generator[str, None, OwnerLookups]:
    """The collector requeues a dependent whose owner it found only by a live read.

    No event may ever report the deletion of an owner that is not in its cache.
    """
    name = seen.process
    if isinstance(seen, ReconcileBegan):
        item: Any = seen.key
        obj = seen.view.get(item.kind, item.key) if item.kind in seen.view.kinds else None
        owners = () if obj is None else obj.metadata.owner_references
        return looks.set(name, (frozenset(each.uid for each in owners), False))
    if name not in looks:
        return looks
    uids, is_shown = looks[name]
    if isinstance(seen, Answered) and isinstance(seen.request, Get):
        found = seen.response.obj
        holds = seen.response.ok and found.metadata.uid in uids and not is_deleting(found)
        return looks.set(name, (uids, is_shown or holds))
    if isinstance(seen, ReconcileRan) and is_shown and seen.requeue_after is None:
        yield (
            f"{seen.sentence()}, but does not requeue the object, although only a live read, and "
            "not its cache, shows the owner"
        )
    return looks.discard(name)


def _has_cached_live_owner(plane: ControlPlane, name: ProcessName, obj: Any, owner: Any) -> bool:
    """Return whether the collector's cache shows the owner in the same namespace, not
    terminating.
    """
    if name not in plane.informers.get(owner.kind, ()):
        return False
    shown = plane.informers[owner.kind][name].objects.get(f"{obj.metadata.namespace}/{owner.name}")
    return shown is not None and shown.obj.metadata.uid == owner.uid and not is_deleting(shown.obj)


@transition(
    "kube",
    source="graph_builder.go: processGraphChanges",
    sees=(Notified,),
    by=GARBAGE_COLLECTORS,
)
def the_collector_looks_at_what_may_be_garbage(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Notified, ...]
) -> Iterator[str]:
    """The collector enqueues an object whose owner is deleted or recreated, and none with live
    owners.
    """
    for notification in observed if after.config.rare_wishes else ():
        name = notification.process
        if name not in GARBAGE_COLLECTORS or notification.stream == EVERYTHING:
            continue
        old_queue, new_queue = (
            set(map(str, each.processes[name].queue)) for each in (before, after)
        )
        lost = {e.old.metadata.uid for e in notification.events if e.old}
        lost -= {e.obj.metadata.uid for e in notification.events if e.type != "DELETED"}
        for stream, informers in after.informers.items() if lost or new_queue != old_queue else ():
            for key, each in informers[name].objects.items() if name in informers else ():
                obj, item = each.obj, f"{stream} {key}"
                owners = obj.metadata.owner_references
                if item not in new_queue and any(owner.uid in lost for owner in owners):
                    yield f"{notification.sentence()}, but does not enqueue the dependent {item}"
                if (
                    item in new_queue - old_queue
                    and not is_deleting(obj)
                    and all(_has_cached_live_owner(after, name, obj, owner) for owner in owners)
                ):
                    yield (
                        f"{notification.sentence()}, and enqueues {item}, although all its owners "
                        "exist"
                    )


@history(
    "kube",
    source="garbagecollector.go: processDeletingDependentsItem",
    sees=(Asked,),
    by=GARBAGE_COLLECTORS,
)
def foreground_waits_for_what_blocks(nothing: None, seen: Observation) -> Iterator[str]:
    """Foreground deletion of an owner completes only after all blocking dependents are gone.

    Only dependents in the collector's cache count, because it may not have seen a new one.
    """
    if not isinstance(seen, Asked) or seen.process not in GARBAGE_COLLECTORS:
        return
    request = seen.request
    if not isinstance(request, Update) or FOREGROUND_FINALIZER in request.obj.metadata.finalizers:
        return
    uid = request.obj.metadata.uid
    shown = [each.obj for cache in seen.view.caches for each in cache.objects.values()]
    cached = next((each for each in shown if each.metadata.uid == uid), None)
    if cached is None or FOREGROUND_FINALIZER not in cached.metadata.finalizers:
        return
    blocking = [
        f"{each.kind} {key_of(each)}"
        for each in shown
        for owner in each.metadata.owner_references
        if owner.uid == uid and owner.block_owner_deletion
    ]
    if blocking:
        yield (
            f"{seen.sentence()} to remove the foregroundDeletion finalizer, although blocking "
            f"dependents still exist: {', '.join(blocking)}"
        )


@frozen
class OrphanedDependents:
    """The dependents that must survive their owner's deletion.

    ``owners`` maps a dependent's UID to the UIDs of its owners that were deleted with the Orphan
    policy.
    """

    owners: FrozenMap[str, tuple[str, ...]] = FrozenMap()


def _overrides_orphan_policy(seen: ApiEvent) -> bool:
    """Return whether an object deleted with the Orphan policy is deleted again with another
    policy.
    """
    return (
        isinstance(seen.request, Delete)
        and seen.request.propagation in ("Foreground", "Background")
        and seen.before is not None
        and ORPHAN_FINALIZER in seen.before.metadata.finalizers
    )


def _restores_an_owner(seen: ApiEvent) -> bool:
    had = {each.uid for each in seen.before.metadata.owner_references} if seen.before else set()
    if any(each.uid not in had for each in seen.obj.metadata.owner_references):
        return True
    return seen.kind == "PersistentVolumeClaim" and seen.by.startswith("statefulset-controller")


@ghost("kube", start=lambda plane: OrphanedDependents(), sees=(ApiEvent,))
def left_behind(
    left: OrphanedDependents, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> OrphanedDependents:
    """The dependents of owners that were deleted with the Orphan policy.

    Only those that are current in the collector's cache count: it deletes any that it sees too
    late. A later deletion may override the policy. A user may also restore the reference, as may a
    StatefulSet controller that has not seen the deletion (``UpdatePodClaimForRetentionPolicy``).
    """
    metadata = seen.obj.metadata
    if _overrides_orphan_policy(seen):
        pairs = left.owners.items()
        return OrphanedDependents(
            FrozenMap({k: tuple(u for u in uids if u != seen.uid) for k, uids in pairs})
        )
    if seen.uid in left.owners and _restores_an_owner(seen):
        return OrphanedDependents(left.owners.discard(seen.uid))
    if ORPHAN_FINALIZER not in metadata.finalizers or not is_deleting(seen.obj):
        return left
    if seen.before is not None and is_deleting(seen.before):
        return left
    owners = left.owners
    watching = (*after.informers.get(seen.kind, ()), *after.informers.get(EVERYTHING, ()))
    collectors = [name for name in GARBAGE_COLLECTORS if name in watching]
    informers = (
        by_process[name]
        for by_process in after.informers.values()
        for name in collectors
        if name in by_process
    )
    shown = [each.obj for informer in informers for each in informer.objects.objects.values()]
    for obj in shown:
        is_owned = any(owner.uid == seen.uid for owner in obj.metadata.owner_references)
        is_valid = is_owned and metadata.namespace in ("", obj.metadata.namespace)
        if is_valid and after.stored_object(obj.kind, key_of(obj)) == obj:
            uid = obj.metadata.uid
            owners = owners.set(uid, (*owners.get(uid, ()), seen.uid))
    return OrphanedDependents(owners)


@transition(
    "kube",
    source="Kubernetes documentation: Garbage Collection, orphaned dependents",
    sees=(ApiEvent,),
    only=Only(requests=(Delete,)),
    ghosts=(left_behind,),
)
def orphans_stay(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    left: OrphanedDependents,
) -> Iterator[str]:
    """Dependents of an owner deleted with the Orphan policy are not garbage collected for that
    owner.
    """
    for seen in observed:
        if (
            seen.by.removesuffix(GIVEN_UP) not in GARBAGE_COLLECTORS
            or not isinstance(seen.request, Delete)
            or seen.before is None
        ):
            continue
        gone = left.owners.get(seen.uid, ())
        for owner in seen.before.metadata.owner_references:
            if owner.uid in gone:
                yield (
                    f"the garbage collector deleted {seen.kind} {seen.key}, although its owner "
                    f"{owner.kind} {owner.name} ({owner.uid}) was deleted with "
                    "propagationPolicy=Orphan"
                )


@history(
    "kube",
    source="garbagecollector.go: attemptToOrphanWorker",
    start=frozenset(),
    sees=(ReconcileBegan, Asked, Answered),
    by=GARBAGE_COLLECTORS,
)
def an_owner_stays_until_its_orphans_are_free(
    refused: frozenset[str], seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, frozenset[str]]:
    """If the collector fails to update a dependent, it does not remove the owner's finalizer."""
    if isinstance(seen, ReconcileBegan):
        return refused - {seen.process} if refused else refused
    if not isinstance(seen.request, Update):
        return refused
    if isinstance(seen, Answered):
        is_done = seen.response.ok or seen.response.code == 404
        return refused if is_done else refused | {seen.process}
    item: Any = seen.key
    obj = seen.request.obj
    if seen.process in refused and (obj.kind, key_of(obj)) == (item.kind, item.key):
        yield (
            f"{seen.sentence()} to remove the orphan finalizer, although it failed to remove a "
            "dependent's ownerReference"
        )
    return refused


CYCLE = "cycle"
"""The subject of a deletion that a cycle of waiting objects blocks."""


@trigger("kube", sees=(ApiEvent,), only=Only(where=is_terminating_write))
def owners_wait_for_each_other(before: ControlPlane, seen: ApiEvent, after: ControlPlane) -> Fired:
    """Objects that are being deleted in the foreground block each other in a cycle."""
    if not seen.obj.metadata.owner_references or not waits_for_dependents(seen.obj):
        return False
    return {CYCLE} & set(_blockers(seen.obj, tuple(all_objects(after))))


@eventually(
    "kube",
    source="Kubernetes documentation: Garbage Collection, finalizers",
    anomaly="I4",
    unless=owners_wait_for_each_other,
    within=rounds_to_converge,
)
def deletions_come_to_their_end(plane: ControlPlane) -> Iterator[str]:
    """The garbage collector eventually removes its finalizer from an object that is deleted.

    In a foreground deletion, its blocking dependents must be removed first. They never are if
    they form a cycle in which all wait already: ``attemptToDeleteItem`` breaks a cycle only at an
    object that is not yet being deleted.
    """
    watched = {
        kind
        for kind, watchers in plane.informers.items()
        if any(c in watchers for c in GARBAGE_COLLECTORS)
    }
    if not watched:
        return
    objects = tuple(all_objects(plane))
    for obj in objects:
        finalizers = obj.metadata.finalizers
        held = any(each in COLLECTOR_FINALIZERS for each in finalizers)
        if not held or not is_deleting(obj) or obj.kind not in watched:
            continue
        blockers = set(_blockers(obj, objects))
        if blockers <= {CYCLE}:
            yield about(
                CYCLE if blockers else obj.metadata.uid,
                f"the deletion of {obj.kind} {key_of(obj)} is stuck: it still has finalizer "
                f"{', '.join(finalizers)}, although no dependent has a reason to remain",
            )


def _blockers(owner: Any, objects: tuple[Any, ...], above: tuple[str, ...] = ()) -> Iterator[str]:
    """Yield the UID of each awaited dependent that has a reason to remain, or ``CYCLE``.

    ``above`` has the UIDs of the objects that wait for this owner.
    """
    uid = owner.metadata.uid
    for obj in objects if waits_for_dependents(owner) else ():
        for each in obj.metadata.owner_references:
            if each.uid == uid and each.block_owner_deletion:
                is_held = not set(obj.metadata.finalizers) <= set(COLLECTOR_FINALIZERS)
                is_stopping = isinstance(obj, Pod) and is_deleting(obj)
                if is_held or is_stopping or is_out_of_scope(obj, each):
                    yield obj.metadata.uid
                if obj.metadata.uid in (*above, uid):
                    yield CYCLE
                else:
                    yield from _blockers(obj, objects, (*above, uid))


@sometimes(
    "kube",
    source="Kubernetes documentation: Garbage Collection, orphaned dependents",
    each=stored_keys,
    needs=lambda plane: plane.config.rare_wishes,
)
def a_pod_is_left_behind(key: str, kv: KeyValue) -> bool:
    """A pod that a StatefulSet or DaemonSet created has been orphaned."""
    has_revision_label = (
        kv.value.kind == Pod.kind and "controller-revision-hash" in kv.value.metadata.labels
    )
    return has_revision_label and not kv.value.metadata.owner_references


@ghost("kube", start=lambda plane: False, sees=(ApiEvent,), only=Only(verbs=("created",)))
def an_owner_came_again(
    has_been: bool, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> bool:
    """Whether an object was ever created while a deleted object of its name still had
    dependents.
    """
    if has_been or seen.verb != "created" or seen.kind in ("Pod", "Lease"):
        return has_been
    meta = seen.obj.metadata
    return any(
        owner.kind == seen.kind and owner.name == meta.name and owner.uid != meta.uid
        for kv in after.store.keys.values()
        for owner in kv.value.metadata.owner_references
        if kv.value.metadata.namespace == meta.namespace
    )


@sometimes(
    "kube",
    source="garbagecollector.go: owners are identified by UID",
    ghosts=(an_owner_came_again,),
    reads=no_state,
    needs=lambda plane: plane.wishes > 1,
)
def an_owner_has_a_successor(nothing: None, came_again: bool) -> bool:
    """A dependent has outlived its owner, and a new object has that owner's name."""
    return came_again


@sometimes(
    "kube",
    source="garbagecollector.go: attemptToDeleteItem, live read of the owner",
    each=processes,
)
def an_owner_is_looked_for(name: str, process: Process) -> bool:
    """The garbage collector is reading an owner that it does not know from the API server."""
    if name not in GARBAGE_COLLECTORS:
        return False
    return any(isinstance(each.waiting.asked, Get) for each in process.running.values())
