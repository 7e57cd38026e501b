"""What the claims of a pod ask of its node, read once from claims, volumes and classes.

Sources: Kubernetes documentation (Persistent Volumes; Storage Classes; Node-specific Volume
Limits). Rules of this file: told anew, the scheduler is not asked. What the objects do not tell is
marked as unknown or as assumed, never guessed in silence.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from attrs import evolve, frozen

from wavetank.invariants.selection import matches_node_affinity, selector_matches
from wavetank.model.api.codec import Undecodable, decode, encode
from wavetank.model.api.meta import ObjectMeta, is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import PodSpec
from wavetank.model.api.selectors import LabelSelector, NodeSelectorTerm, Requirement
from wavetank.model.api.storage import (
    PersistentVolume,
    PersistentVolumeClaim,
    PersistentVolumeClaimSpec,
    StorageClass,
)
from wavetank.model.api.wire import thaw
from wavetank.model.frozen_map import FrozenMap

ZONE_LABEL = "topology.kubernetes.io/zone"
REGION_LABEL = "topology.kubernetes.io/region"

VolumeAffinity = tuple[tuple[NodeSelectorTerm, ...], ...]
"""Which nodes can have a volume: those that match a term of each of these."""

MIGRATED_CSI_DRIVERS = {
    "awsElasticBlockStore": "ebs.csi.aws.com",
    "azureDisk": "disk.csi.azure.com",
    "cinder": "cinder.csi.openstack.org",
    "gcePersistentDisk": "pd.csi.storage.gke.io",
}
"""Sources of volumes from before CSI, and the drivers against whose limits they count."""


@frozen(cache_hash=True)
class Volume:
    """A PersistentVolume that no claim has yet."""

    name: str
    reach: VolumeAffinity


@frozen(cache_hash=True)
class Claim:
    """A claim, by ``key``, as a scheduler sees it.

    ``reach``: where its volume is, or can be made. ``choices``: where none is made, the volumes
    that would do, the smallest first. ``driver``: against whose limit it counts. ``each``: every
    pod has one of its own. ``one_pod``: ReadWriteOncePod. ``refusal``: why no node will do.
    ``unknown``: what is missing to tell. ``assumed``: a volume is taken to be made for it.
    """

    key: str
    reach: VolumeAffinity = ()
    choices: tuple[Volume, ...] | None = None
    driver: str = ""
    each: bool = False
    one_pod: bool = False
    refusal: str = ""
    unknown: str = ""
    assumed: bool = False


def matches_volume_affinity(reach: VolumeAffinity, node: Node) -> bool:
    """Whether the node can have the volume."""
    meta = node.metadata
    return all(matches_node_affinity({}, terms, meta.labels, meta.name) for terms in reach)


class StorageIndex:
    """The claims, volumes, classes and CSINodes among some objects."""

    def __init__(self, objects: Iterable[Any]) -> None:
        self.claims: dict[str, PersistentVolumeClaim] = {}
        self.volumes: dict[str, PersistentVolume] = {}
        self.classes: dict[str | None, StorageClass] = {}
        self.attachable: dict[str, FrozenMap[str, int]] = {}
        for obj in objects:
            if obj.kind == "PersistentVolumeClaim":
                self.claims[key_of(obj)] = obj
            elif obj.kind == "PersistentVolume":
                self.volumes[obj.metadata.name] = obj
            elif obj.kind == "StorageClass":
                self.classes[obj.metadata.name] = obj
                said = obj.metadata.annotations
                if said.get("storageclass.kubernetes.io/is-default-class") == "true":
                    self.classes.setdefault(None, obj)
            elif obj.kind == "CSINode":
                self.attachable[obj.metadata.name] = _attach_limits_of(encode(obj))
        named = {claim.spec.rest.get("volumeName") for claim in self.claims.values()}
        self.reserved: dict[str, str] = {}
        self.free: list[tuple[PersistentVolume, Volume]] = []
        for name, volume in sorted(
            self.volumes.items(), key=lambda each: _storage_capacity(each[1])
        ):
            if held := volume.spec.rest.get("claimRef"):
                if volume.status.phase not in ("Released", "Failed"):
                    self.reserved[f"{held.get('namespace', 'default')}/{held.get('name')}"] = name
            elif name not in named and not is_deleting(volume):
                self.free.append((volume, Volume(name, _volume_affinity_of(volume))))

    def claims_of(self, namespace: str, spec: PodSpec) -> tuple[Claim, ...]:
        """The claims of a pod, each once."""
        return tuple(dict.fromkeys(self._claims_of(namespace, spec)))

    def _claims_of(self, namespace: str, spec: PodSpec) -> Iterator[Claim]:
        for volume in spec.rest.get("volumes") or ():
            if said := volume.get("persistentVolumeClaim"):
                key = f"{namespace}/{said.get('claimName')}"
                if key in self.claims:
                    yield self._read(self.claims[key])
                elif self.claims:
                    yield Claim(key, refusal="is not there")
                else:
                    yield Claim(key, unknown="claims that are not among the manifests")
            elif said := volume.get("ephemeral"):
                asked = thaw((said.get("volumeClaimTemplate") or {}).get("spec")) or {}
                meta = ObjectMeta(volume.get("name", ""), namespace)
                try:
                    claim = PersistentVolumeClaim(meta, decode(PersistentVolumeClaimSpec, asked))
                except Undecodable as error:
                    yield Claim(meta.name, each=True, unknown=f"claim templates with {error}")
                else:
                    yield evolve(self._read(claim), each=True, one_pod=False)
            elif any(source in volume for source in (*MIGRATED_CSI_DRIVERS, "iscsi", "rbd")):
                key = f"{namespace}/{volume.get('name')}"
                yield Claim(key, each=True, unknown="disks that a pod names without a claim")

    def _read(self, claim: PersistentVolumeClaim) -> Claim:
        found = Claim(key_of(claim), one_pod="ReadWriteOncePod" in _access_modes(claim))
        if is_deleting(claim):
            return evolve(found, refusal="is being deleted")
        name = claim.spec.rest.get("volumeName") or self.reserved.get(found.key)
        if not name and claim.status.phase != "Bound":
            return self._unbound(claim, found)
        volume = self.volumes.get(name or "")
        if volume is None:
            return evolve(found, unknown="claims whose volumes are not among the manifests")
        return evolve(found, reach=_volume_affinity_of(volume), driver=_csi_driver(volume))

    def _unbound(self, claim: PersistentVolumeClaim, found: Claim) -> Claim:
        """A claim of a cluster is taken as it is; one that is yet to be applied gets its chance."""
        name = _class_name(claim)
        of = self.classes.get(name)
        waits = of is not None and of.rest.get("volumeBindingMode") == "WaitForFirstConsumer"
        if claim.metadata.uid and not waits:
            if name != "" and not self.classes:
                return evolve(found, unknown="claims whose classes are not among the manifests")
            return evolve(found, refusal="is not bound, and its class does not wait for a pod")
        wanted = (name or "") if of is None else of.metadata.name
        choices = tuple(
            each for volume, each in self.free if _satisfies_claim(volume, claim, wanted)
        )
        if of is None and name != "" and not choices:
            return evolve(found, assumed=True)
        if of is None or of.provisioner == "kubernetes.io/no-provisioner":
            return evolve(found, choices=choices, assumed=not waits and len(choices) > 1)
        terms = tuple(
            NodeSelectorTerm(
                tuple(
                    Requirement(one.get("key", ""), "In", tuple(one.get("values") or ()))
                    for one in each.get("matchLabelExpressions") or ()
                )
            )
            for each in of.rest.get("allowedTopologies") or ()
        )
        if terms and choices:
            return evolve(
                found, unknown="claims of a class with allowedTopologies and free volumes"
            )
        reach: VolumeAffinity = (terms,) if terms else ()
        if node := claim.metadata.annotations.get("volume.kubernetes.io/selected-node"):
            reach += (node_name_terms(node),)
        return evolve(found, reach=reach, driver=of.provisioner, assumed=not waits)


def node_name_terms(node: str) -> tuple[NodeSelectorTerm, ...]:
    """The terms that this node alone matches."""
    return (NodeSelectorTerm((), (Requirement("metadata.name", "In", (node,)),)),)


def _attach_limits_of(csi_node: Mapping[str, Any]) -> FrozenMap[str, int]:
    return FrozenMap(
        (driver.get("name", ""), count)
        for driver in (csi_node.get("spec") or {}).get("drivers") or ()
        if (count := (driver.get("allocatable") or {}).get("count")) is not None
    )


def _storage_capacity(volume: PersistentVolume) -> int:
    return volume.spec.capacity.get("storage", 0)


def _access_modes(obj: PersistentVolume | PersistentVolumeClaim) -> set[str]:
    return set(obj.spec.rest.get("accessModes") or ())


def _class_name(obj: PersistentVolume | PersistentVolumeClaim) -> str | None:
    said = obj.metadata.annotations
    return said.get("volume.beta.kubernetes.io/storage-class", obj.spec.storage_class_name)


def _csi_driver(volume: PersistentVolume) -> str:
    said = volume.spec.rest
    older = next((driver for source, driver in MIGRATED_CSI_DRIVERS.items() if source in said), "")
    return str((said.get("csi") or {}).get("driver", older))


def _satisfies_claim(volume: PersistentVolume, claim: PersistentVolumeClaim, of_class: str) -> bool:
    has, asks = volume.spec.rest, claim.spec.rest
    selector = asks.get("selector")
    return (
        _class_name(volume) == of_class
        and _storage_capacity(volume) >= claim.spec.resources.requests.get("storage", 0)
        and _access_modes(claim) <= _access_modes(volume)
        and has.get("volumeMode", "Filesystem") == asks.get("volumeMode", "Filesystem")
        and (
            not selector
            or selector_matches(decode(LabelSelector, thaw(selector)), volume.metadata.labels)
        )
    )


def _volume_affinity_of(volume: PersistentVolume) -> VolumeAffinity:
    """By its node affinity and its labels; those mean nothing to a node of no zone or region."""
    found = []
    if required := (volume.spec.rest.get("nodeAffinity") or {}).get("required"):
        terms = required.get("nodeSelectorTerms") or ()
        found.append(tuple(decode(NodeSelectorTerm, thaw(term)) for term in terms))
    older = {
        key: key.replace("topology", "failure-domain.beta") for key in (ZONE_LABEL, REGION_LABEL)
    }
    for key, old in older.items():
        for label in (key, old):
            if said := volume.metadata.labels.get(label):
                values = tuple(said.split("__"))
                unzoned = (Requirement(k, "DoesNotExist") for k in (*older, *older.values()))
                there = (NodeSelectorTerm((Requirement(k, "In", values),)) for k in (label, key))
                found.append((*there, NodeSelectorTerm(tuple(unzoned))))
    return tuple(found)
