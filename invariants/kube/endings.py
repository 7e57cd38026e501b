"""What must hold of the ways to delete: in the foreground, and with orphans left behind.

Sources: Kubernetes documentation and source, and ``kubernetes_invariants`` names in brackets.
"""

from __future__ import annotations

from collections.abc import Iterator

from attrs import frozen

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import history, transition
from wavetank.invariants.kube.owners import COLLECTORS, FOREGROUND
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.apiserver.requests import Delete, Update
from wavetank.model.apiserver.watch_cache import EVERYTHING
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import GIVEN_UP, ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Action, Observation

ORPHAN = "orphan"


@history(
    "kube",
    source="garbagecollector.go: processDeletingDependentsItem [GC-3]",
    sees=(Asked,),
    by=COLLECTORS,
)
def foreground_waits_for_what_blocks(nothing: None, seen: Observation) -> Iterator[str]:
    """An owner that is deleted in the foreground is let go after all that blocks its deletion.

    As far as the garbage collector knows: what was created just now it may not have seen.
    """
    if not isinstance(seen, Asked) or seen.process not in COLLECTORS:
        return
    request = seen.request
    if not isinstance(request, Update) or FOREGROUND in request.obj.metadata.finalizers:
        return
    uid = request.obj.metadata.uid
    shown = [each.obj for cache in seen.view.caches for each in cache.objects.values()]
    was = next((each for each in shown if each.metadata.uid == uid), None)
    if was is None or FOREGROUND not in was.metadata.finalizers:
        return
    blocking = [
        f"{each.kind} {key_of(each)}"
        for each in shown
        for owner in each.metadata.owner_references
        if owner.uid == uid and owner.block_owner_deletion
    ]
    if blocking:
        yield f"{seen.sentence()}: let go, though {', '.join(blocking)} is still there"


@frozen
class LeftBehind:
    """What must stay although its owner goes.

    ``owners``: by the uid of an object, those of its owners whose deletion leaves it behind.
    """

    owners: FrozenMap[str, tuple[str, ...]] = FrozenMap()


def _is_overruled(seen: ApiEvent) -> bool:
    """Whether what was deleted with the policy Orphan is deleted once more, with another one."""
    return (
        isinstance(seen.request, Delete)
        and seen.request.propagation in ("Foreground", "Background")
        and seen.before is not None
        and ORPHAN in seen.before.metadata.finalizers
    )


def _is_a_claim_taken_back(seen: ApiEvent) -> bool:
    return seen.kind == "PersistentVolumeClaim" and seen.by.startswith("statefulset-controller")


@ghost("kube", start=lambda plane: LeftBehind(), sees=(ApiEvent,))
def left_behind(
    left: LeftBehind, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> LeftBehind:
    """What had an owner whose deletion was asked for with the policy Orphan.

    As far as the garbage collector knew: what it hears of after the owner is gone it collects. A
    later deletion may name another policy. And a StatefulSet's controller that has not heard of
    the deletion may give a claim its owner back (``UpdatePodClaimForRetentionPolicy``).
    """
    metadata = seen.obj.metadata
    if _is_overruled(seen):
        pairs = left.owners.items()
        return LeftBehind(FrozenMap({k: tuple(u for u in of if u != seen.uid) for k, of in pairs}))
    if seen.uid in left.owners and _is_a_claim_taken_back(seen):
        return LeftBehind(left.owners.discard(seen.uid))
    if ORPHAN not in metadata.finalizers or not is_deleting(seen.obj):
        return left
    if seen.before is not None and is_deleting(seen.before):
        return left
    owners = left.owners
    watching = (*after.informers.get(seen.kind, ()), *after.informers.get(EVERYTHING, ()))
    its = [name for name in COLLECTORS if name in watching]
    informers = (who[name] for who in after.informers.values() for name in its if name in who)
    shown = [each.obj for informer in informers for each in informer.objects.objects.values()]
    for obj in shown:
        if any(owner.uid == seen.uid for owner in obj.metadata.owner_references):
            uid = obj.metadata.uid
            owners = owners.set(uid, (*owners.get(uid, ()), seen.uid))
    return LeftBehind(owners)


@transition(
    "kube",
    source="Kubernetes documentation: Garbage Collection, orphaned dependents [GC-4]",
    sees=(ApiEvent,),
    ghosts=(left_behind,),
)
def orphans_stay(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    left: LeftBehind,
) -> Iterator[str]:
    """What a deletion with the policy Orphan leaves behind is not collected for that owner."""
    for seen in observed:
        if (
            seen.by.removesuffix(GIVEN_UP) not in COLLECTORS
            or not isinstance(seen.request, Delete)
            or seen.before is None
        ):
            continue
        gone = left.owners.get(seen.uid, ())
        for owner in seen.before.metadata.owner_references:
            if owner.uid in gone:
                yield (
                    f"{seen.kind} {seen.key} was deleted by the garbage collector, though the "
                    f"deletion of {owner.kind} {owner.name} ({owner.uid}) was to leave it"
                )
