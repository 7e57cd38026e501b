"""Claims get their volumes: one that is there and fits, or one that is made for them.

Models ``pkg/controller/volume/persistentvolume`` (pv_controller.go) and the provisioners of storage
classes. Rules of this file: of the volumes with the fewest access modes that suffice the smallest
is taken; one that is provisioned is as large as the claim.

With ``WaitForFirstConsumer`` a claim waits until the scheduler has chosen a
node for a pod that wants it, or where that does not look at claims, until such a pod has a node;
its volume is made in that node's zone. The controller runs in served clusters, and where a world
begins with a StorageClass or a PersistentVolume; elsewhere claims are somebody else's business.
"""

from __future__ import annotations

from wavetank.model.api.attachment import claims_of
from wavetank.model.api.claims import (
    BY_HAND,
    SELECTED_NODE,
    ZONE,
    claimant,
    class_of,
    modes_of,
    requested_by,
    volumes_for,
    waits_for_a_pod,
    with_claim,
)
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
from wavetank.model.api.wire import Rest, freeze
from wavetank.model.apiserver.requests import Create, Get, Response, UpdateStatus
from wavetank.model.client.asks import Reconciled, Reconciling, try_again
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import program
from wavetank.model.sorts import ProcessName

AVAILABLE, BOUND, RELEASED = "Available", "Bound", "Released"


@program
def reconcile(view: View, key: str) -> Reconciling:
    """A claim (``default/data``) looks for its volume; a volume without its claim is let go."""
    if not names_in_key(key)[0]:
        return (yield from _release(view, key))
    claim = view.get(PersistentVolumeClaim, key)
    if claim is None or claim.status.phase == BOUND:
        return None
    of, named = class_of(claim, view.list(StorageClass)), claim.spec.rest.get("volumeName")
    found = volumes_for(claim, of, view.list(PersistentVolume), None)
    node = None
    if waits_for_a_pod(of) and not named and key not in dict(map(claimant, found)):
        selected = claim.metadata.annotations.get(SELECTED_NODE) or _node_of_its_pod(view, claim)
        if not selected:
            return Reconciled(note="it waits for its first pod")
        node = view.get(Node, selected)
        found = volumes_for(claim, of, found, node)
    if found:
        volume = min(found, key=lambda each: len(modes_of(each)))
        is_its = claimant(volume) == (key, claim.metadata.uid)
        answer = Response() if is_its else (yield view.update(with_claim(volume, claim)))
    elif of is None or of.provisioner == BY_HAND or named:
        return Reconciled(note="there is no volume for it")
    else:
        volume = provisioned(claim, of, node)
        answer = yield Create(volume)
    name, version = volume.metadata.name, view.resource_version(claim)
    if answer.ok and not named:
        rest = claim.spec.rest.set("volumeName", str(name))
        answer = yield view.update(evolve(claim, spec=evolve(claim.spec, rest=rest)))
        claim, version = answer.obj, answer.resource_version
    if answer.ok:
        answer = yield UpdateStatus(
            evolve(claim, status=VolumeStatus(BOUND, told_of(volume))), version
        )
    return Reconciled(note=f"bound to {name}") if answer.ok else try_again(answer.reason)


def _release(view: View, name: str) -> Reconciling:
    """A volume whose claim is gone is deleted, or kept for whoever looks after it.

    That it is gone only the API server can tell: the cache may not show it yet.
    """
    volume = view.get(PersistentVolume, name)
    if volume is None:
        return None
    key, uid = claimant(volume)
    phase = BOUND if uid else AVAILABLE
    if uid and not _has_uid(view.get(PersistentVolumeClaim, key), uid):
        answer: Response = yield Get(PersistentVolumeClaim.kind, key)
        if answer.code not in (200, 404):
            return try_again(answer.reason)
        phase = BOUND if _has_uid(answer.obj, uid) else RELEASED
    policy = volume.spec.rest.get("persistentVolumeReclaimPolicy")
    if volume.status.phase != phase:
        answer = yield view.update_status(evolve(volume, status=VolumeStatus(phase)))
    elif (phase, policy) == (RELEASED, "Delete"):
        answer = yield view.delete(volume)
    else:
        return Reconciled()
    return None if answer.ok else try_again(answer.reason)


def _has_uid(claim: PersistentVolumeClaim | None, uid: str) -> bool:
    return claim is not None and claim.metadata.uid == uid


def _node_of_its_pod(view: View, claim: PersistentVolumeClaim) -> str:
    """The node of the first pod that uses the claim and has one, "" for none."""
    pods = view.list(Pod, claim.metadata.namespace)
    nodes = (pod.spec.node_name for pod in pods if key_of(claim) in claims_of(pod))
    return next(filter(None, nodes), "")


def provisioned(
    claim: PersistentVolumeClaim, of: StorageClass, node: Node | None
) -> PersistentVolume:
    """The volume that the class's provisioner makes for the claim.

    ``node``: for which it is wanted; then it is in that node's zone, and stays there.
    """
    name = f"pvc-{claim.metadata.uid}"
    rest = {
        "accessModes": modes_of(claim),
        "csi": FrozenMap({"driver": of.provisioner, "volumeHandle": name}),
        "persistentVolumeReclaimPolicy": of.rest.get("reclaimPolicy", "Delete"),
    }
    rest["volumeMode"] = claim.spec.rest.get("volumeMode", "Filesystem")
    zone = "" if node is None else node.metadata.labels.get(ZONE, "")
    if zone:
        here = {"key": ZONE, "operator": "In", "values": [zone]}
        rest["nodeAffinity"] = freeze(
            {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}}
        )
    spec = PersistentVolumeSpec(
        FrozenMap({"storage": requested_by(claim)}),
        of.metadata.name,
        Rest(rest),
    )
    return with_claim(PersistentVolume(ObjectMeta(name, ""), spec), claim)


def told_of(volume: PersistentVolume) -> Rest:
    """What a claim's status says of its volume."""
    sizes = {name: format_amount(name, amount) for name, amount in volume.spec.capacity.items()}
    return Rest({"accessModes": modes_of(volume), "capacity": FrozenMap(sizes)})


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    if event.kind == Pod.kind:
        return tuple(claims_of(event.obj)) if event.obj.spec.node_name else ()
    if event.kind == PersistentVolumeClaim.kind:
        own = (key_of(e) for e in view.list(PersistentVolume) if claimant(e)[0] == event.key)
        return (event.key, *own)
    if event.kind == Node.kind:
        return ()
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
