"""The filters that look at a pod's claims: where its volumes are, or could be.

Models the plugins VolumeRestrictions, NodeVolumeLimits, VolumeBinding and VolumeZone, each with its
PreFilter first. Rules of this file: claims are asked about where somebody binds them
(``Snapshot.storage``); elsewhere they are in nobody's way.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TypeAlias

from wavetank.model.api.attachment import claims_of
from wavetank.model.api.carried import items_of, within
from wavetank.model.api.claims import (
    ONE_POD,
    SELECTED_NODE,
    ZONE,
    can_be_made_for,
    can_be_on,
    claimant,
    class_of,
    modes_of,
    requested_by,
    waits_for_a_pod,
    with_claim,
)
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim, StorageClass
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.asks import Recall, Remember
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.scheduler.cache import snapshot_of
from wavetank.model.scheduler.memory import Assumed, Memory
from wavetank.model.scheduler.plugin import Binding, Wait
from wavetank.model.scheduler.refusal import Refusal, never
from wavetank.model.scheduler.snapshot import NodeInfo, Snapshot
from wavetank.model.scheduler.storage import Storage
from wavetank.model.scheduler.tally import tally

Disk: TypeAlias = tuple[tuple[object, ...], bool]
"""A disk that a pod names itself, and whether others who only read may have it too."""

DISKS = (
    ("awsElasticBlockStore", ("volumeID",)),
    ("gcePersistentDisk", ("pdName",)),
    ("iscsi", ("iqn",)),
    ("rbd", ("pool", "image")),
)

TOPOLOGY = (
    (ZONE, "failure-domain.beta.kubernetes.io/zone"),
    ("topology.kubernetes.io/region", "failure-domain.beta.kubernetes.io/region"),
)
"""Labels that say where a volume or a node is, each with its older name."""

IN_USE = Refusal(
    (
        "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode "
        "already in-use by another pod",
    )
)


def exclusive(pod: Pod, snapshot: Snapshot) -> tuple[list[Disk], bool] | None:
    """The pod's own disks, and whether another pod has a claim of it that is for a single one."""
    if "volumes" not in pod.spec.rest:
        return None
    claims = {} if snapshot.storage is None else snapshot.storage.claims
    single = [key for key in claims_of(pod) if key in claims and ONE_POD in modes_of(claims[key])]
    is_taken = any(key in tally(_claims_on, None, snapshot.nodes) for key in single)
    disks = list(_disks(pod))
    return (disks, is_taken) if disks or is_taken else None


def _claims_on(_: None, info: NodeInfo) -> Iterable[tuple[str, int]]:
    return [(key, 1) for pod in info.pods for key in claims_of(pod)]


def _disks(pod: Pod) -> Iterator[Disk]:
    for _, volume in items_of(pod.spec.rest, "volumes"):
        for source, names in DISKS:
            if source in volume:
                said = within(volume, source)
                shares = bool(said.get("readOnly")) and source != "awsElasticBlockStore"
                yield (source, *map(said.get, names)), shares


def volume_restrictions(pod: Pod, info: NodeInfo, state: tuple[list[Disk], bool]) -> Refusal | None:
    """A disk is written by one pod of a node; a claim that one pod may use is used by no other."""
    mine, is_taken = state
    for other in info.pods:
        for disk, shares in _disks(other):
            if any(disk == own and not (shares and reads) for own, reads in mine):
                return Refusal(("node(s) had no available disk",))
    return IN_USE if is_taken else None


def to_attach(pod: Pod, snapshot: Snapshot) -> tuple[Storage, list[tuple[str, str]]] | None:
    """What would be attached for the pod."""
    storage = snapshot.storage
    if storage is None:
        return None
    wanted = list(storage.attachments(pod))
    return (storage, wanted) if wanted else None


def node_volume_limits(
    pod: Pod, info: NodeInfo, state: tuple[Storage, list[tuple[str, str]]]
) -> Refusal | None:
    """No driver gets more volumes than the node can attach; one that pods share counts once."""
    storage, wanted = state
    for driver, most in storage.limits.get(info.name, {}).items():
        mine = {volume for its, volume in wanted if its == driver}
        others = (each for other in info.pods for each in storage.attachments(other))
        there = {volume for its, volume in others if its == driver} if mine else mine
        if not mine <= there and len(mine | there) > most:
            return Refusal(("node(s) exceed max volume count",))
    return None


def storage_for(pod: Pod, snapshot: Snapshot) -> Storage | Refusal | None:
    """Claims and volumes, for a pod that has a claim; or why one of them is of no use anywhere."""
    storage = snapshot.storage
    if storage is None or not any(claims_of(pod)):
        return None
    for key in claims_of(pod):
        claim = storage.claims.get(key)
        if claim is None or is_deleting(claim):
            name = key.partition("/")[2]
            gone = "not found" if claim is None else "is being deleted"
            return never(f'persistentvolumeclaim "{name}" {gone}')
        volume = claim.spec.rest.get("volumeName")
        if claim.status.phase != "Bound":
            if volume or not waits_for_a_pod(class_of(claim, storage.classes)):
                return never("pod has unbound immediate PersistentVolumeClaims")
        elif storage.is_whole and volume not in storage.volumes:
            return never(f'persistentvolume "{volume}" not found')
    return storage


def volume_binding(pod: Pod, info: NodeInfo, storage: Storage) -> Refusal | None:
    """Its volumes can be on the node, and one can be found or made for each claim without."""
    volumes = filter(None, map(storage.volume_of, claims_of(pod)))
    if not all(can_be_on(each, info.node) for each in volumes):
        return never("node(s) didn't match PersistentVolume's node affinity")
    for claim, volume in _matched(pod, info, storage):
        is_here = claim.metadata.annotations.get(SELECTED_NODE, info.name) == info.name
        if not is_here or not (
            volume or can_be_made_for(class_of(claim, storage.classes), info.node)
        ):
            return never("node(s) didn't find available persistent volumes to bind")
    return None


def _matched(
    pod: Pod, info: NodeInfo, storage: Storage
) -> list[tuple[PersistentVolumeClaim, PersistentVolume | None]]:
    """The pod's open claims, each with a volume of its own if there is one on the node.

    Those of the pods that are assumed there choose before (Reserve); of a pod the smallest first.
    """
    own = _open(pod, storage)
    taken: dict[str, PersistentVolume | None] = {}
    for each in (*info.pods, pod) if own else ():
        for claim in _open(each, storage):
            left = (it for it in storage.choices(claim, info.node) if it not in taken.values())
            taken.setdefault(key_of(claim), next(left, None))
    return [(claim, taken[key_of(claim)]) for claim in own]


def _open(pod: Pod, storage: Storage) -> list[PersistentVolumeClaim]:
    claims = filter(None, map(storage.claims.get, dict.fromkeys(claims_of(pod))))
    return sorted((each for each in claims if each.status.phase != "Bound"), key=requested_by)


def open_claims(view: View, pod: Pod) -> list[str]:
    """The keys of the pod's claims that the scheduler does not see bound."""
    if StorageClass.kind not in view.kinds:
        return []
    claims = ((key, view.get(PersistentVolumeClaim, key)) for key in claims_of(pod))
    return [key for key, claim in claims if claim is None or claim.status.phase != "Bound"]


def ask_for_volumes(view: View, pod: Pod, node: str) -> Binding:
    """PreBind: a volume that was found names its claim; a claim without says for which node."""
    if not open_claims(view, pod):
        return None
    snapshot = snapshot_of(view, (yield Recall()))
    info = snapshot.named(node)
    assert info is not None and snapshot.storage is not None
    for claim, volume in _matched(pod, info, snapshot.storage):
        notes = claim.metadata.annotations.set(SELECTED_NODE, node)
        selecting = evolve(claim, metadata=evolve(claim.metadata, annotations=notes))
        answer: Response = yield view.update(with_claim(volume, claim) if volume else selecting)
        if not answer.ok:
            return Refusal((f"{answer.reason}: {answer.message}",))
        memory: Memory = yield Recall()
        if assumed := memory.assumed.get(key_of(pod)):
            new = answer.obj.kind, key_of(answer.obj), answer.resource_version
            assumed = evolve(assumed, written=(*assumed.written, new))
            yield Remember(evolve(memory, assumed=memory.assumed.set(key_of(pod), assumed)))
    return None


def wait_for_claims(view: View, pod: Pod, assumed: Assumed, seconds: int) -> Refusal | Wait | None:
    """After PreBind: for at most so long, while some are open. Once the cache shows its writes,
    each of those has to be there still, with its node or with a volume that names it. In the
    end the node has to reach the volumes that they have got (``checkBindings``)."""
    for kind, key, version in assumed.written:
        cached = view.cache(kind).get(key)
        if cached and cached.resource_version < version:
            return Wait(seconds)
    for key in open_claims(view, pod):
        claim = view.get(PersistentVolumeClaim, key)
        if claim is None or (
            claim.metadata.annotations.get(SELECTED_NODE) != assumed.node_name
            and (key, claim.metadata.uid) not in map(claimant, view.list(PersistentVolume))
        ):
            return Refusal((f"its claim {key} is gone, or was given back",))
    if open_claims(view, pod):
        return Wait(seconds)
    node = view.get(Node, assumed.node_name)
    for claim in filter(None, (view.get(PersistentVolumeClaim, key) for key in claims_of(pod))):
        volume = view.get(PersistentVolume, claim.spec.rest.get("volumeName", ""))
        if volume is None:
            return Wait(seconds)
        if node is None or not can_be_on(volume, node):
            return Refusal((f"{assumed.node_name} cannot have its volume {volume.metadata.name}",))
    return None


def zones_of(pod: Pod, snapshot: Snapshot) -> list[tuple[str, str, list[str]]] | None:
    """(label, its current name, values) by which the pod's volumes say where they are."""
    if snapshot.storage is None:
        return None
    return [
        (label, names[0], volume.metadata.labels[label].split("__"))
        for volume in map(snapshot.storage.volume_of, claims_of(pod))
        for names in TOPOLOGY
        for label in names
        if volume is not None and volume.metadata.labels.get(label)
    ] or None


def volume_zone(
    pod: Pod, info: NodeInfo, zones: list[tuple[str, str, list[str]]]
) -> Refusal | None:
    """Such a volume is on nodes of its zone and region only; or on those that tell neither."""
    labels = info.node.metadata.labels
    if not any(label in labels for names in TOPOLOGY for label in names):
        return None
    if all(labels.get(label, labels.get(name)) in values for label, name, values in zones):
        return None
    return never("node(s) had no available volume zone")
