"""Claims get their volumes: one that is there and fits, or one that is made for them.

Models ``pkg/controller/volume/persistentvolume`` (pv_controller.go) and the provisioners of storage
classes. Rules of this file: the smallest volume that suffices is taken; one that is provisioned is
as large as the claim. With ``WaitForFirstConsumer`` a claim waits until the scheduler has chosen a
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
    can_be_on,
    class_of,
    modes_of,
    size_of,
    suffices,
    waits_for_a_pod,
)
from wavetank.model.api.meta import ObjectMeta, is_deleting, key_of, names_in_key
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
from wavetank.model.apiserver.requests import Create, Response, UpdateStatus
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
    if claim is None or is_deleting(claim):
        return None
    if claim.status.phase == BOUND:
        return None
    of = class_of(claim, view.list(StorageClass))
    selected = claim.metadata.annotations.get(SELECTED_NODE) or _node_of_its_pod(view, claim)
    is_promised = claim.spec.rest.get("volumeName") or _kept_for(view, claim)
    if waits_for_a_pod(of) and not selected and not is_promised:
        return Reconciled(note="it waits for its first pod")
    node = view.get(Node, selected) if waits_for_a_pod(of) else None
    volume = volume_for(view, claim, of, node)
    if volume is None:
        if of is None or of.provisioner == BY_HAND or is_promised:
            return Reconciled(note="there is no volume for it")
        volume = provisioned(claim, of, node)
        made: Response = yield Create(volume)
        if not made.ok:
            return try_again(made.reason)
    elif not (volume.spec.rest.get("claimRef") or {}).get("uid"):
        taken = evolve(volume, spec=with_claim(volume.spec, claim))
        answer: Response = yield view.update(taken)
        if not answer.ok:
            return try_again(answer.reason)
    name = volume.metadata.name
    rest = claim.spec.rest.set("volumeName", str(name))
    answer = Response(obj=claim, resource_version=view.resource_version(claim) or 0)
    if rest != claim.spec.rest:
        answer = yield view.update(evolve(claim, spec=evolve(claim.spec, rest=Rest(rest))))
    if not answer.ok:
        return try_again(answer.reason)
    now: PersistentVolumeClaim = answer.obj
    now = evolve(now, status=VolumeStatus(BOUND, told_of(volume)))
    answer = yield UpdateStatus(now, answer.resource_version)
    return Reconciled(note=f"bound to {name}") if answer.ok else try_again(answer.reason)


def _release(view: View, name: str) -> Reconciling:
    """A volume whose claim is gone is deleted, or kept for whoever looks after it."""
    volume = view.get(PersistentVolume, name)
    if volume is None or is_deleting(volume):
        return None
    said = volume.spec.rest.get("claimRef")
    if not said or not said.get("uid"):
        if volume.status.phase != AVAILABLE:
            yield view.update_status(evolve(volume, status=VolumeStatus(AVAILABLE)))
        return None
    claim = view.get(PersistentVolumeClaim, f"{said.get('namespace')}/{said.get('name')}")
    phase = BOUND if claim is not None and claim.metadata.uid == said.get("uid") else RELEASED
    if volume.status.phase != phase:
        answer: Response = yield view.update_status(evolve(volume, status=VolumeStatus(phase)))
        if not answer.ok:
            return try_again(answer.reason)
    if phase == RELEASED and volume.spec.rest.get("persistentVolumeReclaimPolicy") == "Delete":
        yield view.delete(volume)
    return None


def volume_for(
    view: View, claim: PersistentVolumeClaim, of: StorageClass | None, node: Node | None
) -> PersistentVolume | None:
    """The volume that is the claim's already, else the smallest free one that suffices.

    ``node``: where it has to be, None for anywhere.
    """
    uid = claim.metadata.uid
    volumes = [each for each in view.list(PersistentVolume) if not is_deleting(each)]
    for each in volumes:
        if (each.spec.rest.get("claimRef") or {}).get("uid") == uid:
            return each
    free = _kept_for(view, claim) or [
        each
        for each in volumes
        if suffices(each, claim, of) and (node is None or can_be_on(each, node))
    ]
    return min(free, key=lambda each: (size_of(each), each.metadata.name), default=None)


def _kept_for(view: View, claim: PersistentVolumeClaim) -> list[PersistentVolume]:
    """The volumes that name the claim before they are bound; their class does not matter."""
    return [
        each
        for each in view.list(PersistentVolume)
        if (said := each.spec.rest.get("claimRef"))
        and f"{said.get('namespace')}/{said.get('name')}" == key_of(claim)
        and not (said.get("uid") or is_deleting(each))
        and size_of(each) >= claim.spec.resources.requests.get("storage", 0)
    ]


def _node_of_its_pod(view: View, claim: PersistentVolumeClaim) -> str:
    """The node of the first pod that uses the claim and has one, "" for none."""
    pods = view.list(Pod, claim.metadata.namespace)
    nodes = (pod.spec.node_name for pod in pods if key_of(claim) in claims_of(pod))
    return next(filter(None, nodes), "")


def with_claim(spec: PersistentVolumeSpec, claim: PersistentVolumeClaim) -> PersistentVolumeSpec:
    """The volume as it is the claim's."""
    said = FrozenMap(
        {
            "apiVersion": "v1",
            "kind": claim.kind,
            "name": str(claim.metadata.name),
            "namespace": str(claim.metadata.namespace),
            "uid": str(claim.metadata.uid),
        }
    )
    return evolve(spec, rest=Rest(spec.rest.set("claimRef", said)))


def provisioned(
    claim: PersistentVolumeClaim, of: StorageClass, node: Node | None
) -> PersistentVolume:
    """The volume that the class's provisioner makes for the claim.

    ``node``: for which it is wanted; then it is in that node's zone, and stays there.
    """
    name = f"pvc-{claim.metadata.uid}"
    rest = {
        "accessModes": claim.spec.rest.get("accessModes") or ("ReadWriteOnce",),
        "csi": FrozenMap({"driver": of.provisioner, "volumeHandle": name}),
        "persistentVolumeReclaimPolicy": of.rest.get("reclaimPolicy", "Delete"),
    }
    zone = "" if node is None else node.metadata.labels.get(ZONE, "")
    if zone:
        here = {"key": ZONE, "operator": "In", "values": [zone]}
        rest["nodeAffinity"] = freeze(
            {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}}
        )
    spec = PersistentVolumeSpec(
        FrozenMap({"storage": claim.spec.resources.requests.get("storage", 0)}),
        of.metadata.name,
        Rest(rest),
    )
    return PersistentVolume(ObjectMeta(name, ""), with_claim(spec, claim))


def told_of(volume: PersistentVolume) -> Rest:
    """What a claim's status says of its volume."""
    sizes = {name: format_amount(name, amount) for name, amount in volume.spec.capacity.items()}
    return Rest({"accessModes": modes_of(volume), "capacity": FrozenMap(sizes)})


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    if event.kind == Pod.kind:
        return tuple(claims_of(event.obj)) if event.obj.spec.node_name else ()
    if event.kind == PersistentVolumeClaim.kind:
        own = event.obj.spec.rest.get("volumeName")
        return (event.key,) if event.type != "DELETED" or not own else (own,)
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
