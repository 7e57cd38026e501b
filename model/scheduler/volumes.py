"""Volume plugins: filter nodes by where a pod's volumes are, or can be provisioned.

Models the plugins VolumeRestrictions, NodeVolumeLimits, VolumeBinding and VolumeZone; each
PreFilter precedes its filter. Claims are checked only if a controller binds them
(``Snapshot.storage``), and are ignored otherwise.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TypeAlias

from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim, StorageClass
from wavetank.model.api.untyped_fields import items_of, within
from wavetank.model.api.volume_attachment import claims_of
from wavetank.model.api.volume_binding import (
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
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.effects import Recall, Remember
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.scheduler.cache import snapshot_of
from wavetank.model.scheduler.memory import Assumed, Memory
from wavetank.model.scheduler.node_aggregates import tally
from wavetank.model.scheduler.plugin import Binding, Wait
from wavetank.model.scheduler.rejection import Refusal, never
from wavetank.model.scheduler.snapshot import NodeInfo, Snapshot
from wavetank.model.scheduler.storage import Storage

Disk: TypeAlias = tuple[tuple[object, ...], bool]
"""An inline disk volume's identity, and whether it can be shared with other read-only users."""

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
"""Zone and region labels of volumes and nodes, each with its deprecated name."""

IN_USE = Refusal(
    (
        "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode "
        "already in-use by another pod",
    )
)


def exclusive(pod: Pod, snapshot: Snapshot) -> tuple[list[Disk], bool] | None:
    """PreFilter: return the pod's inline disks, and whether a ReadWriteOncePod claim is in use."""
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
                fields = within(volume, source)
                shares = bool(fields.get("readOnly")) and source != "awsElasticBlockStore"
                yield (source, *map(fields.get, names)), shares


def volume_restrictions(pod: Pod, info: NodeInfo, state: tuple[list[Disk], bool]) -> Refusal | None:
    """Filter: reject a node with a conflicting disk, and all nodes if a ReadWriteOncePod claim is
    in use.
    """
    disks, is_taken = state
    for other in info.pods:
        for disk, shares in _disks(other):
            if any(disk == own and not (shares and reads) for own, reads in disks):
                return Refusal(("node(s) had no available disk",))
    return IN_USE if is_taken else None


def to_attach(pod: Pod, snapshot: Snapshot) -> tuple[Storage, list[tuple[str, str]]] | None:
    """PreFilter: return the storage state and the volumes that the pod needs attached."""
    storage = snapshot.storage
    if storage is None:
        return None
    wanted = list(storage.attachments(pod))
    return (storage, wanted) if wanted else None


def node_volume_limits(
    pod: Pod, info: NodeInfo, state: tuple[Storage, list[tuple[str, str]]]
) -> Refusal | None:
    """Filter: reject a node if a driver's attach limit is exceeded. Shared volumes count once."""
    storage, wanted = state
    for driver, limit in storage.limits.get(info.name, {}).items():
        needed = {volume for volume_driver, volume in wanted if volume_driver == driver}
        others = (each for other in info.pods for each in storage.attachments(other))
        attached = (
            {volume for volume_driver, volume in others if volume_driver == driver}
            if needed
            else needed
        )
        if not needed <= attached and len(needed | attached) > limit:
            return Refusal(("node(s) exceed max volume count",))
    return None


def storage_for(pod: Pod, snapshot: Snapshot) -> Storage | Refusal | None:
    """PreFilter: return the storage state for a pod with claims, or reject an unusable claim."""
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
    """Filter: check bound volumes' node affinity, and that unbound claims can get a volume here."""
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
    """Pair each of the pod's unbound claims with a distinct available volume on the node, or None.

    Claims of pods already assumed on the node choose first (Reserve). Within a pod, the smallest
    claim chooses first.
    """
    own = _open(pod, storage)
    taken: dict[str, PersistentVolume | None] = {}
    for each in (*info.pods, pod) if own else ():
        for claim in _open(each, storage):
            available = (
                volume
                for volume in storage.choices(claim, info.node)
                if volume not in taken.values()
            )
            taken.setdefault(key_of(claim), next(available, None))
    return [(claim, taken[key_of(claim)]) for claim in own]


def _open(pod: Pod, storage: Storage) -> list[PersistentVolumeClaim]:
    claims = filter(None, map(storage.claims.get, dict.fromkeys(claims_of(pod))))
    return sorted((each for each in claims if each.status.phase != "Bound"), key=requested_by)


def open_claims(view: View, pod: Pod) -> list[str]:
    """Return the keys of the pod's claims that the scheduler's cache does not show as bound."""
    if StorageClass.kind not in view.kinds:
        return []
    claims = ((key, view.get(PersistentVolumeClaim, key)) for key in claims_of(pod))
    return [key for key, claim in claims if claim is None or claim.status.phase != "Bound"]


def ask_for_volumes(view: View, pod: Pod, node: str) -> Binding:
    """PreBind: set claimRef on each matched volume, and the selected node on unmatched claims."""
    if not open_claims(view, pod):
        return None
    snapshot = snapshot_of(view, (yield Recall()))
    info = snapshot.named(node)
    assert info is not None and snapshot.storage is not None
    for claim, volume in _matched(pod, info, snapshot.storage):
        annotations = claim.metadata.annotations.set(SELECTED_NODE, node)
        selecting = evolve(claim, metadata=evolve(claim.metadata, annotations=annotations))
        response: Response = yield view.update(with_claim(volume, claim) if volume else selecting)
        if not response.ok:
            return Refusal((f"{response.reason}: {response.message}",))
        memory: Memory = yield Recall()
        if assumed := memory.assumed.get(key_of(pod)):
            new = response.obj.kind, key_of(response.obj), response.resource_version
            assumed = evolve(assumed, written=(*assumed.written, new))
            yield Remember(evolve(memory, assumed=memory.assumed.set(key_of(pod), assumed)))
    return None


def wait_for_claims(view: View, pod: Pod, assumed: Assumed, seconds: int) -> Refusal | Wait | None:
    """Wait up to ``seconds`` after PreBind for the pod's claims to be bound (``checkBindings``).

    Once the cache reflects the PreBind writes, each unbound claim must still exist, and either have
    the selected node or be referenced by a volume. When all are bound, their volumes must be
    accessible from the node.
    """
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
    """PreFilter: return (label, its current name, values) for the topology labels of the
    volumes.
    """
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
    """Filter: reject a node outside the volumes' zone or region, unless it has no such labels."""
    labels = info.node.metadata.labels
    if not any(label in labels for names in TOPOLOGY for label in names):
        return None
    if all(labels.get(label, labels.get(name)) in values for label, name, values in zones):
        return None
    return never("node(s) had no available volume zone")
