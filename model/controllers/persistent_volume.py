"""PersistentVolume controller: binds claims to existing or dynamically provisioned volumes.

Models ``pkg/controller/volume/persistentvolume`` (pv_controller.go) and the storage class
provisioners. Among the volumes with the fewest sufficient access modes, the smallest is chosen. A
provisioned volume has the size that the claim requests.

With ``WaitForFirstConsumer``, a claim stays unbound until the scheduler selects a node for a pod
that uses it (or, if the scheduler ignores claims, until such a pod has a node). The volume is then
provisioned in that node's zone, unless it is a shared file system.

The controller runs in served clusters, and when the initial state has a StorageClass or a
PersistentVolume. Otherwise claims are not managed here.
"""

from __future__ import annotations

from wavetank.model.api.json_mapping import Rest, freeze
from wavetank.model.api.meta import ObjectMeta, key_of, names_in_key
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import format_amount
from wavetank.model.api.storage import (
    PersistentVolume,
    PersistentVolumeClaim,
    PersistentVolumeSpec,
    StorageClass,
    VolumeStatus,
)
from wavetank.model.api.volume_attachment import NOT_ATTACHED, claims_of
from wavetank.model.api.volume_binding import (
    BY_HAND,
    SELECTED_NODE,
    ZONE,
    claimant,
    class_name,
    class_of,
    modes_of,
    requested_by,
    volumes_for,
    waits_for_a_pod,
    with_claim,
)
from wavetank.model.apiserver.requests import Create, Get, Response, UpdateStatus
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.effects import Reconciled, Reconciling, try_again
from wavetank.model.client.flags import FULL_STATUS
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import program
from wavetank.model.semantic_types import ProcessName

AVAILABLE, BOUND, RELEASED = "Available", "Bound", "Released"

WAITS_FOR_CONSUMER, NO_VOLUME = "waiting for the first consumer", "no matching PersistentVolume"
"""The notes of a reconcile that leaves a claim unbound."""

BIND_COMPLETED = "pv.kubernetes.io/bind-completed"
"""The annotation by which the real scheduler detects that a claim is bound."""

RESYNC_PERIOD = 15
"""Seconds between two syncs of an object without an event (``--pvclaimbinder-sync-period``)."""


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Bind a claim (a key such as ``default/data``), or sync a volume (a key without namespace)."""
    if not names_in_key(key)[0]:
        return (yield from _release(view, key))
    claim = view.get(PersistentVolumeClaim, key)
    if claim is None:
        return None
    if claim.status.phase == BOUND:
        return (yield from _keep_marked(view, claim))
    storage_class, named = (
        class_of(claim, view.list(StorageClass)),
        claim.spec.rest.get("volumeName"),
    )
    if view.flag(FULL_STATUS) and storage_class and class_name(claim) is None and not named:
        spec = evolve(claim.spec, storage_class_name=storage_class.metadata.name)
        assigned: Response = yield view.update(evolve(claim, spec=spec))
        return None if assigned.ok else try_again(assigned.reason)
    candidates = volumes_for(claim, storage_class, view.list(PersistentVolume), None)
    node = None
    if waits_for_a_pod(storage_class) and not named and key not in dict(map(claimant, candidates)):
        selected = _selected_node(view, claim)
        if not selected:
            return Reconciled(note=WAITS_FOR_CONSUMER)
        node = view.get(Node, selected)
        candidates = volumes_for(claim, storage_class, candidates, node)
    if candidates:
        volume = min(candidates, key=lambda each: len(modes_of(each)))
        is_reserved = claimant(volume) == (key, claim.metadata.uid)
        response = Response() if is_reserved else (yield view.update(with_claim(volume, claim)))
    elif storage_class is None or storage_class.provisioner == BY_HAND or named:
        return Reconciled(note=NO_VOLUME)
    else:
        volume = provisioned(claim, storage_class, node)
        response = yield Create(volume)
    name, version = volume.metadata.name, view.resource_version(claim)
    if response.ok and (bound := _bound_to(view, claim, str(name))) != claim:
        response = yield view.update(bound)
        claim, version = response.obj, response.resource_version
    if response.ok:
        response = yield UpdateStatus(
            evolve(claim, status=VolumeStatus(BOUND, claim.status.rest.update(told_of(volume)))),
            version,
        )
    return (
        Reconciled(note=f"bound to PersistentVolume {name}")
        if response.ok
        else try_again(response.reason)
    )


def _keep_marked(view: View, claim: PersistentVolumeClaim) -> Reconciling:
    """Restore the annotation of a bound claim, which a replacement of the object removes."""
    name = claim.spec.rest.get("volumeName")
    if not name or (marked := _bound_to(view, claim, name)) == claim:
        return None
    response: Response = yield view.update(marked)
    return None if response.ok else try_again(response.reason)


def _bound_to(view: View, claim: PersistentVolumeClaim, volume: str) -> PersistentVolumeClaim:
    claim = evolve(claim, spec=evolve(claim.spec, rest=claim.spec.rest.set("volumeName", volume)))
    if not view.flag(FULL_STATUS):
        return claim
    annotations = claim.metadata.annotations.set(BIND_COMPLETED, "yes")
    return evolve(claim, metadata=evolve(claim.metadata, annotations=annotations))


def _release(view: View, name: str) -> Reconciling:
    """Update a volume's phase; once its claim is deleted, delete or retain the volume.

    A missing claim is confirmed with the API server, because the cache may not contain it yet. No
    event need follow the deletion of such a claim, so its volume is resynced.
    """
    volume = view.get(PersistentVolume, name)
    if volume is None:
        return None
    key, uid = claimant(volume)
    phase = BOUND if uid else AVAILABLE
    if uid and not _has_uid(view.get(PersistentVolumeClaim, key), uid):
        response: Response = yield Get(PersistentVolumeClaim.kind, key)
        if response.code not in (200, 404):
            return try_again(response.reason)
        phase = BOUND if _has_uid(response.obj, uid) else RELEASED
    policy = volume.spec.rest.get("persistentVolumeReclaimPolicy")
    if volume.status.phase != phase:
        response = yield view.update_status(evolve(volume, status=VolumeStatus(phase)))
    elif (phase, policy) == (RELEASED, "Delete"):
        response = yield view.delete(volume)
    elif phase == BOUND and not _has_uid(view.get(PersistentVolumeClaim, key), uid):
        return Reconciled(RESYNC_PERIOD)
    else:
        return Reconciled()
    return None if response.ok else try_again(response.reason)


def _has_uid(claim: PersistentVolumeClaim | None, uid: str) -> bool:
    return claim is not None and claim.metadata.uid == uid


def _selected_node(view: View, claim: PersistentVolumeClaim) -> str:
    """Return the node that the claim's volume must be reachable from, or ""."""
    return claim.metadata.annotations.get(SELECTED_NODE) or _node_of_its_pod(view, claim)


def _node_of_its_pod(view: View, claim: PersistentVolumeClaim) -> str:
    """Return the node of the first scheduled pod that uses the claim, or ""."""
    pods = view.list(Pod, claim.metadata.namespace)
    nodes = (pod.spec.node_name for pod in pods if key_of(claim) in claims_of(pod))
    return next(filter(None, nodes), "")


def provisioned(
    claim: PersistentVolumeClaim, of: StorageClass, node: Node | None
) -> PersistentVolume:
    """Return the volume that the storage class's provisioner creates for the claim.

    If ``node`` is given, node affinity pins the volume to that node's zone. A ReadWriteMany file
    system is served over the network, so only ``allowedTopologies`` gives it a zone.
    """
    name = f"pvc-{claim.metadata.uid}"
    rest = {
        "accessModes": modes_of(claim),
        "csi": FrozenMap({"driver": of.provisioner, "volumeHandle": name}),
        "persistentVolumeReclaimPolicy": of.rest.get("reclaimPolicy", "Delete"),
    }
    rest["volumeMode"] = claim.spec.rest.get("volumeMode", "Filesystem")
    zone = "" if node is None else node.metadata.labels.get(ZONE, "")
    is_shared = "ReadWriteMany" in modes_of(claim) and rest["volumeMode"] == "Filesystem"
    if zone and (not is_shared or of.rest.get("allowedTopologies")):
        in_zone = {"key": ZONE, "operator": "In", "values": [zone]}
        rest["nodeAffinity"] = freeze(
            {"required": {"nodeSelectorTerms": [{"matchExpressions": [in_zone]}]}}
        )
    spec = PersistentVolumeSpec(
        FrozenMap({"storage": requested_by(claim)}),
        of.metadata.name,
        Rest(rest),
    )
    marks = FrozenMap({NOT_ATTACHED: "true"} if NOT_ATTACHED in of.metadata.annotations else {})
    return with_claim(PersistentVolume(ObjectMeta(name, "", annotations=marks), spec), claim)


def told_of(volume: PersistentVolume) -> Rest:
    """Return the volume's access modes and capacity, as recorded in a bound claim's status."""
    sizes = {name: format_amount(name, amount) for name, amount in volume.spec.capacity.items()}
    return Rest({"accessModes": modes_of(volume), "capacity": FrozenMap(sizes)})


def _claims_waiting_on(view: View, event: WatchEvent) -> tuple[str, ...]:
    """Return the unbound claims of a node that is relabelled or deleted.

    The real controller has no node handler, and finds them in its next resync.
    """
    is_relabelled = event.old is not None and event.old.metadata.labels != event.obj.metadata.labels
    if event.type != "DELETED" and not is_relabelled:
        return ()
    unbound = (claim for claim in view.list(PersistentVolumeClaim) if claim.status.phase != BOUND)
    return tuple(key_of(claim) for claim in unbound if _selected_node(view, claim) == event.key)


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    if event.kind == Pod.kind:
        pods = (pod for pod in (event.obj, event.old) if pod and pod.spec.node_name)
        return tuple(key for pod in pods for key in claims_of(pod))
    if event.kind == PersistentVolumeClaim.kind:
        own = (key_of(e) for e in view.list(PersistentVolume) if claimant(e)[0] == event.key)
        return (event.key, *own)
    if event.kind == Node.kind:
        return _claims_waiting_on(view, event)
    waiting = tuple(
        key_of(claim) for claim in view.list(PersistentVolumeClaim) if claim.status.phase != BOUND
    )
    return (event.key, *waiting) if event.kind == PersistentVolume.kind else waiting


BINDER = Controller(
    name=ProcessName("persistentvolume-binder-controller"),
    watches=(
        PersistentVolumeClaim.kind,
        PersistentVolume.kind,
        StorageClass.kind,
        Node.kind,
        Pod.kind,
    ),
    reconcile=reconcile,
    keys=_keys,
    for_kinds=(StorageClass.kind, PersistentVolume.kind),
)
