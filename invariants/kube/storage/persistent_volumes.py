"""PersistentVolumes and their claims: binding, provisioning and reclaiming.

Sources: Kubernetes documentation (Persistent Volumes; Storage Classes). The volume controllers run
only in configurations that have StorageClasses.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Mapping
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, history, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.names import ZONE_LABEL
from wavetank.invariants.kube.oracle.volumes import claim_keys, violates_volume_affinity
from wavetank.invariants.kube.storage.attachments import (
    ATTACH_DETACH_CONTROLLER,
    BINDER,
    find_attachment_errors,
)
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim, StorageClass
from wavetank.model.apiserver.requests import Create, Delete, Update
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.world import Action

DOCS = "Kubernetes documentation: Persistent Volumes"
DEFAULT_CLASS_ANNOTATION = "storageclass.kubernetes.io/is-default-class"
SELECTED_NODE_ANNOTATION = "volume.kubernetes.io/selected-node"
LostVolumes = frozenset[tuple[str, str]]


def _claim_uid(volume: PersistentVolume) -> str:
    """Return the UID in the volume's claimRef, or ""."""
    reference: Any = volume.spec.rest.get("claimRef") or {}
    return str(reference.get("uid") or "")


@ghost("kube", start=lambda plane: frozenset[tuple[str, str]](), sees=(ApiEvent,))
def lost_volumes(
    lost: LostVolumes, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> LostVolumes:
    """The volumes that a client other than the binder has deleted, each with its claim's UID."""
    if seen.kind != PersistentVolume.kind or seen.by == BINDER:
        return lost
    is_deleted = seen.verb == "deleted" or is_deleting(seen.obj)
    return lost | {(seen.key, _claim_uid(seen.obj))} if is_deleted else lost


def _is_lost(claim: PersistentVolumeClaim, lost: LostVolumes) -> bool:
    """Return whether the claim's volume was deleted. It keeps the name and never gets another."""
    return (claim.spec.rest.get("volumeName"), claim.metadata.uid) in lost


@transition(
    "kube",
    source=f"{DOCS}, binding: one to one",
    sees=(ApiEvent,),
    of=(PersistentVolume.kind, PersistentVolumeClaim.kind),
    ghosts=(lost_volumes,),
)
def a_volume_has_one_claim(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    lost: LostVolumes = frozenset(),
) -> Iterator[str]:
    """Binding is one-to-one: a volume never moves to another claim, and no two claims share one."""
    for seen in observed:
        if seen.by == BINDER and seen.kind == PersistentVolume.kind and seen.verb == "updated":
            was, now = _claim_uid(seen.before), _claim_uid(seen.obj)
            if was and was != now:
                yield (
                    f"claimRef.uid of PersistentVolume {seen.key} changed from {was} to "
                    f"{now or 'none'}; a binding is permanent"
                )
        if seen.kind != PersistentVolumeClaim.kind or seen.verb == "deleted":
            continue
        name = seen.obj.spec.rest.get("volumeName")
        if seen.before is not None and seen.before.spec.rest.get("volumeName") == name:
            continue
        for other in after.objects(PersistentVolumeClaim.kind) if name else ():
            if _is_lost(other, lost) or _is_lost(seen.obj, lost):
                continue
            if other.spec.rest.get("volumeName") == name and key_of(other) != seen.key:
                yield (
                    f"PersistentVolumeClaims {seen.key} and {key_of(other)} are both bound to "
                    f"PersistentVolume {name}"
                )


@history("kube", source=f"{DOCS}, binding and provisioning", sees=(Asked,), by=(BINDER,))
def a_claim_gets_a_volume_that_fits(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A claim is bound to the smallest volume that has its class, access modes and capacity.

    A volume is provisioned only if no existing one fits, and gets the reclaim policy of its class.
    """
    request = seen.request
    if not isinstance(request, Create | Update) or not isinstance(request.obj, PersistentVolume):
        return
    volume, view, prefix = request.obj, seen.view, seen.sentence()
    claim = view.get(PersistentVolumeClaim, str(seen.key))
    if claim is None or _claim_uid(volume) != claim.metadata.uid:
        yield f"{prefix}, but its claimRef does not refer to PersistentVolumeClaim {seen.key}"
        return
    cached = view.get(PersistentVolume, volume.metadata.name)
    if cached is not None and (kept := cached.spec.rest.get("claimRef")):
        if f"{kept.get('namespace')}/{kept.get('name')}" != seen.key:
            yield f"{prefix}, but the volume is reserved for another claim"
        return
    classes = {each.metadata.name: each for each in view.list(StorageClass)}
    if not _satisfies_claim(volume, claim, classes):
        yield (
            f"{prefix}, but its capacity, class, access modes or volumeMode do not satisfy "
            f"PersistentVolumeClaim {seen.key}"
        )
    storage_class = classes.get(_class_of(claim, classes))
    waits_for_consumer = (
        storage_class is not None
        and storage_class.rest.get("volumeBindingMode") == "WaitForFirstConsumer"
    )
    if waits_for_consumer and not claim.spec.rest.get("volumeName"):
        yield from _find_topology_errors(seen, volume, claim)
    free = [
        v
        for v in view.list(PersistentVolume)
        if not (v.spec.rest.get("claimRef") or is_deleting(v))
    ]
    better = [
        v
        for v in free
        if _satisfies_claim(v, claim, classes) and _match_rank(v) < _match_rank(volume)
    ]
    if isinstance(request, Create):
        better = [v for v in free if _satisfies_claim(v, claim, classes)]
        storage_class = classes.get(volume.spec.storage_class_name)
        policy = (
            None if storage_class is None else storage_class.rest.get("reclaimPolicy", "Delete")
        )
        if volume.spec.rest.get("persistentVolumeReclaimPolicy") != policy:
            yield f"{prefix} with the wrong reclaim policy; its StorageClass specifies {policy}"
    better = [each for each in better if "nodeAffinity" not in each.spec.rest]
    if better and not (claim.spec.rest.get("volumeName") or claim.spec.rest.get("selector")):
        yield (
            f"{prefix}, although the free PersistentVolume {better[0].metadata.name} is a better "
            "match for the claim"
        )


def _find_topology_errors(seen: Asked, volume: PersistentVolume, claim: Any) -> Iterator[str]:
    """Check that a WaitForFirstConsumer claim gets a volume that its pod's node can reach.

    A newly provisioned volume must be restricted to that node's zone.
    """
    view = seen.view
    users = [pod.spec.node_name for pod in view.list(Pod) if key_of(claim) in claim_keys(pod)]
    name = claim.metadata.annotations.get(SELECTED_NODE_ANNOTATION) or next(filter(None, users), "")
    node = view.get(Node, name)
    if not name:
        yield (
            f"{seen.sentence()}, although PersistentVolumeClaim {seen.key} is "
            "WaitForFirstConsumer and no node has been selected for it"
        )
    elif node and violates_volume_affinity(volume, node):
        yield (
            f"{seen.sentence()}, but the volume's node affinity does not match the selected node "
            f"{name}"
        )
    elif (
        node and isinstance(seen.request, Create) and (zone := node.metadata.labels.get(ZONE_LABEL))
    ):
        for other in view.list(Node):
            if other.metadata.labels.get(ZONE_LABEL) != zone and not violates_volume_affinity(
                volume, other
            ):
                yield (
                    f"{seen.sentence()}, but the volume's node affinity does not restrict it to "
                    f"zone {zone}"
                )


def _match_rank(volume: PersistentVolume) -> tuple[int, int]:
    return len(volume.spec.rest.get("accessModes") or ()), _capacity(volume)


def _capacity(volume: PersistentVolume) -> int:
    return volume.spec.capacity.get("storage", 0)


def _class_of(claim: PersistentVolumeClaim, classes: Mapping[str, StorageClass]) -> str:
    if claim.spec.storage_class_name is not None:
        return claim.spec.storage_class_name
    default = (
        n
        for n, each in classes.items()
        if each.metadata.annotations.get(DEFAULT_CLASS_ANNOTATION) == "true"
    )
    return next(default, "")


def _satisfies_claim(
    volume: PersistentVolume, claim: PersistentVolumeClaim, classes: Mapping[str, StorageClass]
) -> bool:
    modes = volume.spec.rest.get("accessModes") or ()
    return (
        _capacity(volume) >= claim.spec.resources.requests.get("storage", 0)
        and len({each.spec.rest.get("volumeMode") == "Block" for each in (volume, claim)}) == 1
        and volume.spec.storage_class_name == _class_of(claim, classes)
        and all(mode in modes for mode in claim.spec.rest.get("accessModes") or ())
    )


@history("kube", source=f"{DOCS}, reclaiming", sees=(Asked,), by=(BINDER,))
def a_volume_in_use_is_kept(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A volume is deleted only if its claim is gone and its reclaim policy is Delete."""
    request = seen.request
    if not isinstance(request, Delete) or request.kind != PersistentVolume.kind:
        return
    volume = seen.view.get(PersistentVolume, request.key)
    if volume is None:
        return
    uids = {each.metadata.uid for each in seen.view.list(PersistentVolumeClaim)}
    if _claim_uid(volume) in uids:
        yield f"{seen.sentence()}, although its PersistentVolumeClaim still exists"
    if volume.spec.rest.get("persistentVolumeReclaimPolicy") != "Delete":
        yield f"{seen.sentence()}, although its reclaim policy is not Delete"


@eventually("kube", source=f"{DOCS}, lifecycle", within=rounds_to_converge, ghosts=(lost_volumes,))
def volumes_find_their_places(
    plane: ControlPlane, lost: LostVolumes = frozenset()
) -> Iterator[str]:
    """Eventually claims are bound, volumes are attached where needed, and unused ones are
    reclaimed.

    This covers claims that can get a volume. A WaitForFirstConsumer claim is bound once a pod that
    uses it has a node.
    """
    if BINDER not in plane.processes:
        return
    pods = tuple(plane.objects(Pod.kind))
    classes = {each.metadata.name: each for each in plane.objects(StorageClass.kind)}
    used = {key for pod in pods if pod.spec.node_name for key in claim_keys(pod)}
    claims = {claim.metadata.uid: claim for claim in plane.objects(PersistentVolumeClaim.kind)}
    for claim in claims.values():
        storage_class = classes.get(_class_of(claim, classes))
        if claim.status.phase == "Bound" or is_deleting(claim) or "selector" in claim.spec.rest:
            continue
        if _is_lost(claim, lost):
            continue
        if storage_class is None:
            free = (v for v in plane.objects(PersistentVolume.kind) if not _claim_uid(v))
            if any(
                _satisfies_claim(each, claim, classes) and not is_deleting(each) for each in free
            ):
                yield (
                    f"PersistentVolumeClaim {key_of(claim)} is still {claim.status.phase}, "
                    "although a matching PersistentVolume is available"
                )
            continue
        waits = storage_class.rest.get("volumeBindingMode") == "WaitForFirstConsumer"
        if not waits or key_of(claim) in used:
            yield (
                f"PersistentVolumeClaim {key_of(claim)} is still {claim.status.phase}, although "
                f"StorageClass {storage_class.metadata.name} should provision a volume for it"
            )
    for volume in plane.objects(PersistentVolume.kind):
        uid, name = _claim_uid(volume), volume.metadata.name
        if not uid or is_deleting(volume):
            continue
        if uid in claims:
            if volume.status.phase != "Bound":
                yield (
                    f"PersistentVolume {name} has a claim, but its phase is "
                    f"{volume.status.phase}; expected Bound"
                )
        elif volume.spec.rest.get("persistentVolumeReclaimPolicy") == "Delete":
            yield (
                f"PersistentVolume {name} still exists, although its claim is deleted and its "
                "reclaim policy is Delete"
            )
        elif volume.status.phase != "Released":
            yield (
                f"PersistentVolume {name} has phase {volume.status.phase} after its claim was "
                "deleted; expected Released"
            )
    if ATTACH_DETACH_CONTROLLER in plane.processes:
        yield from find_attachment_errors(plane, pods)
