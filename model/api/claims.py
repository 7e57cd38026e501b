"""Which volumes suffice for a claim, and which nodes can have them.

Models what the volume controllers and the scheduler share (``component-helpers/storage/volume``).
Rules of this file: objects in, answers out; nobody's view is asked.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from wavetank.model.api.affinity import selector_in
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.selectors import (
    NodeSelectorTerm,
    Requirement,
    matches,
    node_affinity_matches,
)
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim, StorageClass
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class"
"""An annotation of the StorageClass of claims that name none."""

CLASS = "volume.beta.kubernetes.io/storage-class"
"""An annotation that names the class of a claim or volume: older than the field, and first."""

SELECTED_NODE = "volume.kubernetes.io/selected-node"
"""An annotation of a claim: the node of its first pod, for which the scheduler wants a volume."""

BY_HAND = "kubernetes.io/no-provisioner"
"""The provisioner of classes whose volumes an administrator makes."""

ZONE = "topology.kubernetes.io/zone"

ONE_POD = "ReadWriteOncePod"
"""The access mode of claims that one pod of the cluster may use."""


def class_name(obj: PersistentVolumeClaim | PersistentVolume) -> str | None:
    """What the claim or volume names as its class; None for a claim of the default one."""
    return obj.metadata.annotations.get(CLASS, obj.spec.storage_class_name)


def class_of(claim: PersistentVolumeClaim, classes: Iterable[StorageClass]) -> StorageClass | None:
    """The StorageClass that the claim names, or the default one."""
    name = class_name(claim)
    for each in classes:
        is_default = each.metadata.annotations.get(DEFAULT_CLASS) == "true"
        if each.metadata.name == name or (name is None and is_default):
            return each
    return None


def waits_for_a_pod(of: StorageClass | None) -> bool:
    """Whether a claim of this class is bound only when a pod that uses it has a node in view."""
    return of is not None and of.rest.get("volumeBindingMode") == "WaitForFirstConsumer"


def size_of(volume: PersistentVolume) -> int:
    """Its capacity, in bytes."""
    return volume.spec.capacity.get("storage", 0)


def requested_by(claim: PersistentVolumeClaim) -> int:
    """The bytes that it asks for."""
    return claim.spec.resources.requests.get("storage", 0)


def modes_of(obj: PersistentVolumeClaim | PersistentVolume) -> tuple[str, ...]:
    """The access modes of a claim or a volume."""
    return tuple(obj.spec.rest.get("accessModes") or ())


def claimant(volume: PersistentVolume) -> tuple[str, str]:
    """Key and uid of the claim that the volume is for; "" for what it does not say."""
    said = volume.spec.rest.get("claimRef")
    return (
        (f"{said.get('namespace')}/{said.get('name')}", said.get("uid", "")) if said else ("", "")
    )


def with_claim(volume: PersistentVolume, claim: PersistentVolumeClaim) -> PersistentVolume:
    """The volume as it is the claim's."""
    said = {name: str(getattr(claim.metadata, name)) for name in ("name", "namespace", "uid")}
    rest = volume.spec.rest.set(
        "claimRef", FrozenMap({"apiVersion": "v1", "kind": claim.kind, **said})
    )
    return evolve(volume, spec=evolve(volume.spec, rest=rest))


def volumes_for(
    claim: PersistentVolumeClaim,
    of: StorageClass | None,
    volumes: Iterable[PersistentVolume],
    node: Node | None,
) -> list[PersistentVolume]:
    """Those that a claim of this class can get, the smallest first (``FindMatchingVolume``).

    If some name the claim no others count. ``node``: where it has to be, None for anywhere.
    """
    spec, key = claim.spec, key_of(claim)
    usable = [
        each
        for each in volumes
        if not is_deleting(each)
        and spec.rest.get("volumeName", "") in ("", each.metadata.name)
        and size_of(each) >= requested_by(claim)
        and (each.spec.rest.get("volumeMode") == "Block")
        == (spec.rest.get("volumeMode") == "Block")
    ]
    name = class_name(claim) or ("" if of is None else of.metadata.name)
    selector = None if spec.rest.get("volumeName") else selector_in(spec.rest, "selector")
    found = [e for e in usable if claimant(e) in ((key, ""), (key, claim.metadata.uid))] or [
        each
        for each in usable
        if not each.spec.rest.get("claimRef")
        and class_name(each) == name
        and set(modes_of(claim)) <= set(modes_of(each))
        and (selector is None or matches(selector, each.metadata.labels))
    ]
    return sorted((each for each in found if node is None or can_be_on(each, node)), key=size_of)


def can_be_on(volume: PersistentVolume, node: Node) -> bool:
    """Whether the node can have the volume, by the volume's node affinity."""
    required = (volume.spec.rest.get("nodeAffinity") or {}).get("required")
    if not required:
        return True
    terms = tuple(_terms(required.get("nodeSelectorTerms") or ()))
    return node_affinity_matches({}, terms, node.metadata.labels, node.metadata.name)


def _terms(said: Iterable[Mapping[str, Any]]) -> Iterator[NodeSelectorTerm]:
    for each in said:
        labels, fields = (
            tuple(
                Requirement(one["key"], one["operator"], tuple(one.get("values") or ()))
                for one in each.get(name) or ()
            )
            for name in ("matchExpressions", "matchFields")
        )
        yield NodeSelectorTerm(labels, fields)


def can_be_made_for(of: StorageClass | None, node: Node) -> bool:
    """Whether the class makes volumes that the node can have (``allowedTopologies``)."""
    if of is None or of.provisioner == BY_HAND:
        return False
    allowed = of.rest.get("allowedTopologies") or ()
    labels = node.metadata.labels
    return not allowed or any(
        all(labels.get(one["key"]) in one["values"] for one in each["matchLabelExpressions"])
        for each in allowed
    )
