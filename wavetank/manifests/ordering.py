"""A canonical order of objects, so that no result depends on the order of files or documents."""

from __future__ import annotations

from typing import Any

from attrs import evolve

from wavetank.manifests.collection import Manifests

PREREQUISITE_KINDS = (
    *("Node", "PriorityClass", "RuntimeClass", "Namespace", "NetworkPolicy", "ResourceQuota"),
    *("LimitRange", "PodDisruptionBudget", "ServiceAccount", "Secret", "ConfigMap"),
    *("StorageClass", "PersistentVolume", "PersistentVolumeClaim", "CustomResourceDefinition"),
    *("ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding", "Service"),
)
"""Kinds that come before all others, in this order, because other objects need them."""

_RANK_BY_KIND = {kind: rank for rank, kind in enumerate(PREREQUISITE_KINDS)}


def _sort_key(obj: Any) -> tuple[int, str, str, str]:
    # Objects with ``generateName`` have no name yet, and are distinguished by their content.
    meta = obj.metadata
    return (
        _RANK_BY_KIND.get(obj.kind, len(_RANK_BY_KIND)),
        obj.kind,
        meta.namespace,
        meta.name or repr(obj),
    )


def in_canonical_order(manifests: Manifests) -> Manifests:
    """Sort the objects, with their locations, by kind, namespace and name."""
    objects = manifests.objects
    places = manifests.places
    order = sorted(range(len(objects)), key=lambda number: _sort_key(objects[number]))
    return evolve(
        manifests,
        objects=tuple(objects[number] for number in order),
        places=tuple(places[number] for number in order) if places else (),
    )
