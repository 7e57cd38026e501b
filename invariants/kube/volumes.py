"""What must hold of volumes: whose they are, where they are attached, and when they go.

Sources: Kubernetes documentation (Persistent Volumes; Storage Classes), and
``kubernetes_invariants`` names in brackets. Rules of this file: which volume fits a claim, and who
wants it where, is said here anew. The controllers of volumes run where there are StorageClasses.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator, Mapping
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, history, transition
from wavetank.invariants.kube.claims import is_out_of_reach
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import has_ended
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim, StorageClass
from wavetank.model.apiserver.requests import Create, Delete, Update, UpdateStatus
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.world import Action

BINDER, ATTACHER = "persistentvolume-binder-controller", "attachdetach-controller"
DOCS = "Kubernetes documentation: Persistent Volumes"
DEFAULT = "storageclass.kubernetes.io/is-default-class"
SELECTED, ZONE = "volume.kubernetes.io/selected-node", "topology.kubernetes.io/zone"
SHARED = ("ReadOnlyMany", "ReadWriteMany")

Lost = frozenset[tuple[str, str]]


def _claimant(volume: PersistentVolume) -> str:
    """The uid of the claim that the volume is for, "" for none."""
    said: Any = volume.spec.rest.get("claimRef") or {}
    return str(said.get("uid") or "")


def _attached(node: Node) -> set[str]:
    return {each["name"] for each in node.status.rest.get("volumesAttached") or ()}


def _named_by(pod: Pod) -> Iterator[str]:
    """The keys of the claims that the pod names."""
    for each in pod.spec.rest.get("volumes") or ():
        if each.get("persistentVolumeClaim"):
            yield f"{pod.metadata.namespace}/{each['persistentVolumeClaim']['claimName']}"


@ghost("kube", start=lambda plane: frozenset[tuple[str, str]](), sees=(ApiEvent,))
def lost_volumes(lost: Lost, before: ControlPlane, seen: ApiEvent, after: ControlPlane) -> Lost:
    """The volumes that another than their controller has deleted, each with its claim's uid."""
    if seen.kind != PersistentVolume.kind or seen.by == BINDER:
        return lost
    goes = seen.verb == "deleted" or is_deleting(seen.obj)
    return lost | {(seen.key, _claimant(seen.obj))} if goes else lost


def _is_lost(claim: PersistentVolumeClaim, lost: Lost) -> bool:
    """Such a claim names its volume for ever, and gets no other."""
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
    lost: Lost = frozenset(),
) -> Iterator[str]:
    """A volume that is a claim's never becomes another's, and no two claims are bound to one."""
    for seen in observed:
        if seen.by == BINDER and seen.kind == PersistentVolume.kind and seen.verb == "updated":
            was, now = _claimant(seen.before), _claimant(seen.obj)
            if was and was != now:
                yield f"PersistentVolume {seen.key} went from claim {was} to {now or 'none'}"
        if seen.kind != PersistentVolumeClaim.kind or seen.verb == "deleted":
            continue
        name = seen.obj.spec.rest.get("volumeName")
        if seen.before is not None and seen.before.spec.rest.get("volumeName") == name:
            continue
        for other in after.objects(PersistentVolumeClaim.kind) if name else ():
            if _is_lost(other, lost) or _is_lost(seen.obj, lost):
                continue
            if other.spec.rest.get("volumeName") == name and key_of(other) != seen.key:
                yield f"claims {seen.key} and {key_of(other)} have the same volume, {name}"


@history("kube", source=f"{DOCS}, binding and provisioning", sees=(Asked,), by=(BINDER,))
def a_claim_gets_a_volume_that_fits(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A volume is large enough for its claim, of its class and modes; of those the smallest."""
    request = seen.request
    if not isinstance(request, Create | Update) or not isinstance(request.obj, PersistentVolume):
        return
    volume, view, said = request.obj, seen.view, seen.sentence()
    claim = view.get(PersistentVolumeClaim, str(seen.key))
    if claim is None or _claimant(volume) != claim.metadata.uid:
        yield f"{said}: it is not for the claim {seen.key}"
        return
    was = view.get(PersistentVolume, volume.metadata.name)
    if was is not None and (kept := was.spec.rest.get("claimRef")):
        if f"{kept.get('namespace')}/{kept.get('name')}" != seen.key:
            yield f"{said}: it is kept for another claim"
        return
    classes = {each.metadata.name: each for each in view.list(StorageClass)}
    if not _fits(volume, claim, classes):
        yield f"{said}: it does not fit the claim {seen.key}"
    of = classes.get(_class_of(claim, classes))
    is_late = of is not None and of.rest.get("volumeBindingMode") == "WaitForFirstConsumer"
    if is_late and not claim.spec.rest.get("volumeName"):
        yield from _not_for_its_node(seen, volume, claim)
    free = [
        v
        for v in view.list(PersistentVolume)
        if not (v.spec.rest.get("claimRef") or is_deleting(v))
    ]
    better = [v for v in free if _fits(v, claim, classes) and _rank(v) < _rank(volume)]
    if isinstance(request, Create):
        better = [v for v in free if _fits(v, claim, classes)]
        of = classes.get(volume.spec.storage_class_name)
        policy = None if of is None else of.rest.get("reclaimPolicy", "Delete")
        if volume.spec.rest.get("persistentVolumeReclaimPolicy") != policy:
            yield f"{said}: its class says that it is to {policy}"
    better = [each for each in better if "nodeAffinity" not in each.spec.rest]
    if better and not (claim.spec.rest.get("volumeName") or claim.spec.rest.get("selector")):
        yield f"{said}, though {better[0].metadata.name} would do"


def _not_for_its_node(seen: Asked, volume: PersistentVolume, claim: Any) -> Iterator[str]:
    """A claim that waits for its first pod gets a volume for that pod's node; one that is made for
    it is in that zone alone."""
    view = seen.view
    users = [pod.spec.node_name for pod in view.list(Pod) if key_of(claim) in _named_by(pod)]
    name = claim.metadata.annotations.get(SELECTED) or next(filter(None, users), "")
    node = view.get(Node, name)
    if not name:
        yield f"{seen.sentence()}, though no pod of {seen.key} has a node in view"
    elif node and is_out_of_reach(volume, node):
        yield f"{seen.sentence()}, which {name} cannot have"
    elif node and isinstance(seen.request, Create) and (zone := node.metadata.labels.get(ZONE)):
        for other in view.list(Node):
            if other.metadata.labels.get(ZONE) != zone and not is_out_of_reach(volume, other):
                yield f"{seen.sentence()}, which is not tied to {zone}"


def _rank(volume: PersistentVolume) -> tuple[int, int]:
    return len(volume.spec.rest.get("accessModes") or ()), _size(volume)


def _size(volume: PersistentVolume) -> int:
    return volume.spec.capacity.get("storage", 0)


def _class_of(claim: PersistentVolumeClaim, classes: Mapping[str, StorageClass]) -> str:
    if claim.spec.storage_class_name is not None:
        return claim.spec.storage_class_name
    default = (n for n, each in classes.items() if each.metadata.annotations.get(DEFAULT) == "true")
    return next(default, "")


def _fits(
    volume: PersistentVolume, claim: PersistentVolumeClaim, classes: Mapping[str, StorageClass]
) -> bool:
    modes = volume.spec.rest.get("accessModes") or ()
    return (
        _size(volume) >= claim.spec.resources.requests.get("storage", 0)
        and len({each.spec.rest.get("volumeMode") == "Block" for each in (volume, claim)}) == 1
        and volume.spec.storage_class_name == _class_of(claim, classes)
        and all(mode in modes for mode in claim.spec.rest.get("accessModes") or ())
    )


@history("kube", source=f"{DOCS}, reclaiming", sees=(Asked,), by=(BINDER,))
def a_volume_in_use_is_kept(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A volume is deleted when its claim is gone, and its policy says so."""
    request = seen.request
    if not isinstance(request, Delete) or request.kind != PersistentVolume.kind:
        return
    volume = seen.view.get(PersistentVolume, request.key)
    if volume is None:
        return
    uids = {each.metadata.uid for each in seen.view.list(PersistentVolumeClaim)}
    if _claimant(volume) in uids:
        yield f"{seen.sentence()}, though its claim is there"
    if volume.spec.rest.get("persistentVolumeReclaimPolicy") != "Delete":
        yield f"{seen.sentence()}, though it is to be kept"


@history(
    "kube",
    source="pkg/controller/volume/attachdetach: reconciler.go, multi-attach [VOL-1]",
    sees=(Asked,),
    by=(ATTACHER,),
)
def a_volume_is_where_its_pods_are(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A volume is attached to a node whose pods want it, and for one node only to no second one.

    It is taken from a node that uses it only when that is not ready.
    """
    request = seen.request
    if not isinstance(request, UpdateStatus) or not isinstance(request.obj, Node):
        return
    node, view, said = request.obj, seen.view, seen.sentence()
    was = view.get(Node, node.metadata.name)
    if was is None:
        return
    wanted = _wanted(view.list(Pod), view).get(node.metadata.name, set())
    for name in sorted(_attached(node) - _attached(was)):
        volume = view.get(PersistentVolume, name)
        modes = () if volume is None else volume.spec.rest.get("accessModes") or ()
        if name not in wanted:
            yield f"{said}: no pod there wants {name}"
        for other in view.list(Node) if not any(mode in SHARED for mode in modes) else ():
            if other.metadata.name != node.metadata.name and name in _attached(other):
                yield f"{said}: {name} is on {other.metadata.name} still"
    for name in sorted(_attached(was) - _attached(node)):
        if name in wanted:
            yield f"{said}: {name} is taken away, and a pod there wants it"
        elif name in (was.status.rest.get("volumesInUse") or ()) and was.status.ready == "True":
            yield f"{said}: {name} is taken away while the node uses it"


def _wanted(pods: Iterable[Pod], view: Any) -> dict[str, set[str]]:
    """By node, the volumes that its pods want; ``view``: where claims are looked up."""
    found: dict[str, set[str]] = {}
    for pod in pods:
        if not pod.spec.node_name or has_ended(pod):
            continue
        for key in _named_by(pod):
            claim = view.get(PersistentVolumeClaim, key)
            if claim is not None and claim.status.phase == "Bound":
                volume = str(claim.spec.rest.get("volumeName"))
                found.setdefault(pod.spec.node_name, set()).add(volume)
    return found


class _There:
    """The cluster as it is, to be asked as a view is."""

    def __init__(self, plane: ControlPlane) -> None:
        self.plane = plane

    def get(self, kind: type[Any], key: str) -> Any:
        return self.plane.object(kind.kind, key)


@eventually(
    "kube", source=f"{DOCS}, lifecycle [VOL-1]", within=rounds_to_rest, ghosts=(lost_volumes,)
)
def volumes_find_their_places(plane: ControlPlane, lost: Lost = frozenset()) -> Iterator[str]:
    """Claims that can have a volume are bound; it is where its pods are; without a claim it goes.

    A claim of a class that waits for its first consumer is bound when a pod that names it has a
    node.
    """
    if BINDER not in plane.processes:
        return
    pods = tuple(plane.objects(Pod.kind))
    classes = {each.metadata.name: each for each in plane.objects(StorageClass.kind)}
    used = {key for pod in pods if pod.spec.node_name for key in _named_by(pod)}
    claims = {claim.metadata.uid: claim for claim in plane.objects(PersistentVolumeClaim.kind)}
    for claim in claims.values():
        of = classes.get(_class_of(claim, classes))
        if claim.status.phase == "Bound" or is_deleting(claim) or "selector" in claim.spec.rest:
            continue
        if _is_lost(claim, lost):
            continue
        if of is None:
            free = (v for v in plane.objects(PersistentVolume.kind) if not _claimant(v))
            if any(_fits(each, claim, classes) and not is_deleting(each) for each in free):
                yield f"claim {key_of(claim)} is {claim.status.phase}, and a volume would do"
            continue
        waits = of.rest.get("volumeBindingMode") == "WaitForFirstConsumer"
        if not waits or key_of(claim) in used:
            yield f"claim {key_of(claim)} is {claim.status.phase}, class {of.metadata.name}"
    for volume in plane.objects(PersistentVolume.kind):
        uid, name = _claimant(volume), volume.metadata.name
        if not uid or is_deleting(volume):
            continue
        if uid in claims:
            if volume.status.phase != "Bound":
                yield f"PersistentVolume {name} is {volume.status.phase}, and has a claim"
        elif volume.spec.rest.get("persistentVolumeReclaimPolicy") == "Delete":
            yield f"PersistentVolume {name} is still there, and its claim is gone"
        elif volume.status.phase != "Released":
            yield f"PersistentVolume {name} is {volume.status.phase}, and its claim is gone"
    if ATTACHER in plane.processes:
        yield from _out_of_place(plane, pods)


def _out_of_place(plane: ControlPlane, pods: tuple[Pod, ...]) -> Iterator[str]:
    nodes = {node.metadata.name: node for node in plane.objects(Node.kind)}
    every = {name: _attached(node) for name, node in nodes.items()}
    by_node = _wanted(pods, _There(plane))
    for name, there in every.items():
        wanted = by_node.get(name, set())
        in_use = nodes[name].status.rest.get("volumesInUse") or ()
        for volume in sorted(there - wanted - set(in_use)):
            yield f"{volume} is attached to {name}, where nobody wants it"
        for volume in sorted(wanted - there):
            others = [other for other, has in every.items() if other != name and volume in has]
            if not others:
                yield f"{volume} is not attached to {name}, where a pod waits for it"
