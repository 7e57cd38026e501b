"""Owner references: where an owner can be, and whether it waits for its dependents.

Source: Kubernetes documentation (Garbage Collection; Owners and Dependents).
"""

from __future__ import annotations

from collections.abc import Container, Iterable
from typing import Any

from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.meta import OwnerReference, is_deleting

FOREGROUND_FINALIZER = "foregroundDeletion"
ORPHAN_FINALIZER = "orphan"
COLLECTOR_FINALIZERS = (FOREGROUND_FINALIZER, ORPHAN_FINALIZER)


def waits_for_dependents(obj: Any) -> bool:
    """Return whether the object is being deleted in the foreground."""
    return is_deleting(obj) and FOREGROUND_FINALIZER in obj.metadata.finalizers


def owner_keys(obj: Any, owner: OwnerReference) -> tuple[str, ...]:
    """Return the keys that the owner can have: in the object's namespace, or cluster-scoped."""
    namespace = obj.metadata.namespace
    return (f"{namespace}/{owner.name}", owner.name) if namespace else (owner.name,)


def is_custom_owner(owner: OwnerReference) -> bool:
    """Return whether the owner's API group is not one of Kubernetes' own."""
    group = owner.api_version.rpartition("/")[0]
    return "." in group and not group.endswith(".k8s.io")


def is_out_of_scope(obj: Any, owner: OwnerReference) -> bool:
    """Return whether a cluster-scoped object names a namespaced owner, which is never resolved."""
    if obj.metadata.namespace or is_custom_owner(owner):
        return False
    return owner.kind in KINDS and KINDS[owner.kind].namespaced


def lacks_crd(owner: OwnerReference, objects: Iterable[Any]) -> bool:
    """Return whether the owner has a custom kind that no CRD among the objects defines."""
    wanted = owner.api_version.rpartition("/")[0], owner.kind
    defined = (each.spec for each in objects if each.kind == "CustomResourceDefinition")
    return is_custom_owner(owner) and all(
        (each.group, each.names.kind) != wanted for each in defined
    )


def is_owner_kind_watched(owner: OwnerReference, kinds: Container[str]) -> bool:
    """Return whether the owner's kind is among these. A custom kind is written ``Kind.group``."""
    group = owner.api_version.rpartition("/")[0]
    kind_info = KINDS.get(owner.kind)
    if (
        kind_info
        and group
        and group == kind_info.group
        and owner.api_version not in (kind_info.api_version, *kind_info.served)
    ):
        return False  # no server has that version
    return f"{owner.kind}.{group}" in kinds or (owner.kind in kinds and not is_custom_owner(owner))


def is_resolvable_owner(obj: Any, owner: OwnerReference) -> bool:
    """Return whether the reference names a built-in kind that can own the object."""
    is_built_in = owner.kind in KINDS and KINDS[owner.kind].api_version == owner.api_version
    return is_built_in and not is_out_of_scope(obj, owner)
