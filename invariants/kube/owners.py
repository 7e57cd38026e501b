"""What must hold of objects and their owners wherever a garbage collector runs.

Sources: Kubernetes documentation and source, and ``kubernetes_invariants`` names in brackets. Rules
of this file: an owner is held by its uid alone, looked for among all objects there are; nothing of
the garbage collector's own reckoning is used.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

from wavetank.invariants.invariant import eventually, history, transition
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.meta import KubeObject, ObjectMeta, OwnerReference, is_deleting, key_of
from wavetank.model.apiserver.requests import Delete
from wavetank.model.apiserver.watch_cache import EVERYTHING
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan, ReconcileRan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import GIVEN_UP, ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

COLLECTOR = ProcessName("garbage-collector")
COLLECTORS = (COLLECTOR, *map(ProcessName, ("batch-garbage-collector", "sets-garbage-collector")))
FOREGROUND = "foregroundDeletion"


def all_objects(plane: ControlPlane) -> Iterator[Any]:
    """Whatever the API has now."""
    return (kv.value for kv in plane.store.keys.values())


def _owner_there(plane: ControlPlane, obj: KubeObject, owner: OwnerReference) -> Any:
    """The owner, where the object can have it: in its own namespace, or in none."""
    places = ("", obj.metadata.namespace)
    for each in all_objects(plane):
        if each.metadata.uid == owner.uid and each.metadata.namespace in places:
            return each
    return None


@transition(
    "kube",
    source="garbagecollector.go: attemptToDeleteItem, solid owners [GC-1]",
    sees=(ApiEvent,),
)
def what_an_owner_holds_is_not_collected(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """The garbage collector deletes nothing that has an owner which is there.

    One that is itself on its way out and waits for what it owns does not hold it.
    """
    for seen in observed:
        if (
            seen.by.removesuffix(GIVEN_UP) not in COLLECTORS
            or not isinstance(seen.request, Delete)
            or seen.before is None
        ):
            continue
        for reference in seen.before.metadata.owner_references:
            owner = _owner_there(before, seen.before, reference)
            waits = owner is not None and FOREGROUND in owner.metadata.finalizers
            if owner is not None and not (waits and is_deleting(owner)):
                yield (
                    f"{seen.kind} {seen.key} was deleted by the garbage collector, though its "
                    f"owner {owner.kind} {key_of(owner)} ({reference.uid}) is there"
                )


@history(
    "kube",
    source="garbagecollector.go: deleteObject, preconditions [DEL-1]",
    sees=(Asked,),
    by=COLLECTORS,
)
def the_collector_deletes_whom_it_saw(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """The garbage collector deletes by uid: never what bears the name by now."""
    request = seen.request
    if isinstance(request, Delete) and seen.process in COLLECTORS and request.uid is None:
        yield f"{seen.sentence()}, whoever bears that name by now"


@eventually(
    "kube", source="Kubernetes documentation: Garbage Collection [GC-2]", within=rounds_to_rest
)
def nothing_outlives_all_its_owners(plane: ControlPlane) -> Iterator[str]:
    """What has owners, and none of them is there any more, goes too.

    Asked where a garbage collector runs, of owners of the kinds that it watches.
    """
    watched = {k for k, who in plane.informers.items() if any(each in who for each in COLLECTORS)}
    if not watched:
        return
    uids = {obj.metadata.uid for obj in all_objects(plane)}
    for obj in all_objects(plane):
        owners = obj.metadata.owner_references
        if not owners or is_deleting(obj) or any(owner.uid in uids for owner in owners):
            continue
        if all(_can_be_looked_up(plane, watched, obj, owner) for owner in owners):
            names = ", ".join(f"{owner.kind} {owner.name} ({owner.uid})" for owner in owners)
            yield f"{obj.kind} {key_of(obj)} is still there, and its owner is gone: {names}"


def _can_be_looked_up(
    plane: ControlPlane, watched: set[str], obj: KubeObject, owner: OwnerReference
) -> bool:
    """Whether the garbage collector knows owners of this kind; of unknown ones it keeps clear."""
    group = owner.api_version.rpartition("/")[0]
    if EVERYTHING not in watched:
        return not watched.isdisjoint((owner.kind, f"{owner.kind}.{group}"))
    if "." in group and not group.endswith(".k8s.io"):
        defined = (each.spec for each in plane.objects("CustomResourceDefinition"))
        served = any((each.group, each.names.kind) == (group, owner.kind) for each in defined)
        return served and bool(obj.metadata.namespace)
    return bool(obj.metadata.namespace) or not kind_named(owner.kind).namespaced


@transition(
    "kube",
    source="garbagecollector.go: classifyReferences [GC-1, GC-4]",
    sees=(ApiEvent,),
    by=COLLECTORS,
)
def a_dependent_keeps_the_owners_that_hold_it(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """The garbage collector strikes out only owners that are gone or on their way out."""
    for seen in observed:
        if seen.by.removesuffix(GIVEN_UP) in COLLECTORS and seen.verb == "updated":
            kept = {each.uid for each in seen.obj.metadata.owner_references}
            for each in seen.before.metadata.owner_references:
                owner = None if each.uid in kept else _owner_there(before, seen.before, each)
                if owner is not None and not is_deleting(owner):
                    yield f"{seen.sentence()}: it has lost its owner {key_of(owner)}"


Attempts = FrozenMap[str, tuple[str, ObjectMeta]]
"""By collector: what it is to do next about the object that it is at, and how it saw that."""


@history(
    "kube",
    source="garbagecollector/operations.go: deleteObject, after a conflict [GC-1, GC-2]",
    start=Attempts(),
    sees=(ReconcileBegan, Answered, ReconcileRan),
    by=COLLECTORS,
)
def garbage_does_not_outrun_the_collector(
    attempts: Attempts, seen: ReconcileBegan | Answered | ReconcileRan
) -> Generator[str, None, Attempts]:
    """After a deletion that meets a newer version the object is read; it is deleted once more if it
    is the same one with the same owners, and only then."""
    name = seen.process
    if isinstance(seen, ReconcileBegan):
        item: Any = seen.key
        obj = seen.view.get(item.kind, item.key) if item.kind in seen.view.kinds else None
        return attempts.discard(name) if obj is None else attempts.set(name, ("", obj.metadata))
    if name not in attempts:
        return attempts
    due, saw = attempts[name]
    did = type(seen.request).__name__ if isinstance(seen, Answered) else "nothing"
    if due and did != due:
        yield f"{seen.sentence()}: {due} was due"
    if isinstance(seen, ReconcileRan):
        return attempts.discard(name)
    if due == "Get":
        now = seen.response.obj.metadata if seen.response.ok else ObjectMeta()
        is_same = (now.uid, now.owner_references) == (saw.uid, saw.owner_references)
        due = "Delete" if is_same else "nothing"
    elif did == "Delete":
        due = "Get" if seen.response.code == 409 and not due else "nothing"
    return attempts.set(name, (due, saw))
