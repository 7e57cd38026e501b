"""Matching of PersistentVolumeClaims to PersistentVolumes, and of volumes to nodes.

Models the helpers that the volume controllers and the scheduler share
(``component-helpers/storage/volume``). The functions use only their arguments and read no cache.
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
"""The annotation that marks the default StorageClass, used by claims that name no class."""

CLASS = "volume.beta.kubernetes.io/storage-class"
"""The legacy annotation for a claim's or volume's class. It takes precedence over the field."""

SELECTED_NODE = "volume.kubernetes.io/selected-node"
"""The claim annotation in which the scheduler names the node of the claim's first pod."""

BY_HAND = "kubernetes.io/no-provisioner"
"""The provisioner of classes whose volumes an administrator creates manually."""

ZONE = "topology.kubernetes.io/zone"

ONE_POD = "ReadWriteOncePod"
"""The access mode that restricts a claim to a single pod in the cluster."""


def class_name(obj: PersistentVolumeClaim | PersistentVolume) -> str | None:
    """Return the class that a claim or volume names, or None for a claim of the default class."""
    return obj.metadata.annotations.get(CLASS, obj.spec.storage_class_name)


def class_of(claim: PersistentVolumeClaim, classes: Iterable[StorageClass]) -> StorageClass | None:
    """Return the StorageClass that the claim names, or the default class if it names none."""
    name = class_name(claim)
    for each in classes:
        is_default = each.metadata.annotations.get(DEFAULT_CLASS) == "true"
        if each.metadata.name == name or (name is None and is_default):
            return each
    return None


def waits_for_a_pod(of: StorageClass | None) -> bool:
    """Return whether the class delays binding until a node is chosen for a pod using the claim."""
    return of is not None and of.rest.get("volumeBindingMode") == "WaitForFirstConsumer"


def size_of(volume: PersistentVolume) -> int:
    """Return the volume's capacity in bytes."""
    return volume.spec.capacity.get("storage", 0)


def requested_by(claim: PersistentVolumeClaim) -> int:
    """Return the claim's storage request in bytes."""
    return claim.spec.resources.requests.get("storage", 0)


def modes_of(obj: PersistentVolumeClaim | PersistentVolume) -> tuple[str, ...]:
    """Return the access modes of a claim or a volume."""
    return tuple(obj.spec.rest.get("accessModes") or ())


def claimant(volume: PersistentVolume) -> tuple[str, str]:
    """Return the key and UID in the volume's claimRef, with "" for a part that is unset."""
    ref = volume.spec.rest.get("claimRef")
    return (f"{ref.get('namespace')}/{ref.get('name')}", ref.get("uid", "")) if ref else ("", "")


def with_claim(volume: PersistentVolume, claim: PersistentVolumeClaim) -> PersistentVolume:
    """Return the volume with its claimRef set to the claim."""
    ref = {name: str(getattr(claim.metadata, name)) for name in ("name", "namespace", "uid")}
    rest = volume.spec.rest.set(
        "claimRef", FrozenMap({"apiVersion": "v1", "kind": claim.kind, **ref})
    )
    return evolve(volume, spec=evolve(volume.spec, rest=rest))


def volumes_for(
    claim: PersistentVolumeClaim,
    of: StorageClass | None,
    volumes: Iterable[PersistentVolume],
    node: Node | None,
) -> list[PersistentVolume]:
    """Return the volumes that the claim can bind to, smallest first (``FindMatchingVolume``).

    If any usable volume's claimRef names the claim, only such volumes count. ``of`` is the claim's
    class. ``node`` is the node that must be able to use the volume, or None for no restriction.
    """
    spec, key = claim.spec, key_of(claim)
    usable = [
        each
        for each in volumes
        if not is_deleting(each)
        and spec.rest.get("volumeName", "") in ("", each.metadata.name)
        and size_of(each) >= requested_by(claim)
        and (set(modes_of(claim)) <= set(modes_of(each)) or _names_each_other(claim, each))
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
        and (selector is None or matches(selector, each.metadata.labels))
    ]
    return sorted((each for each in found if node is None or can_be_on(each, node)), key=size_of)


def _names_each_other(claim: PersistentVolumeClaim, volume: PersistentVolume) -> bool:
    """Return whether both are pre-bound, in which case access modes are not compared."""
    return bool(claim.spec.rest.get("volumeName")) and claimant(volume)[0] == key_of(claim)


def can_be_on(volume: PersistentVolume, node: Node) -> bool:
    """Return whether the node satisfies the volume's node affinity."""
    return node_affinity_matches({}, node_terms(volume), node.metadata.labels, node.metadata.name)


def node_terms(volume: PersistentVolume) -> tuple[NodeSelectorTerm, ...] | None:
    """Return the terms of the volume's node affinity, or None if it has none."""
    required = (volume.spec.rest.get("nodeAffinity") or {}).get("required")
    return tuple(_terms(required.get("nodeSelectorTerms") or ())) if required else None


def _terms(raw_terms: Iterable[Mapping[str, Any]]) -> Iterator[NodeSelectorTerm]:
    for each in raw_terms:
        labels, fields = (
            tuple(
                Requirement(
                    requirement["key"],
                    requirement["operator"],
                    tuple(requirement.get("values") or ()),
                )
                for requirement in each.get(name) or ()
            )
            for name in ("matchExpressions", "matchFields")
        )
        yield NodeSelectorTerm(labels, fields)


def can_be_made_for(of: StorageClass | None, node: Node) -> bool:
    """Return whether the class can provision a volume for the node (``allowedTopologies``)."""
    if of is None or of.provisioner == BY_HAND:
        return False
    allowed = of.rest.get("allowedTopologies") or ()
    labels = node.metadata.labels
    return not allowed or any(
        all(
            labels.get(requirement["key"]) in requirement["values"]
            for requirement in each["matchLabelExpressions"]
        )
        for each in allowed
    )
