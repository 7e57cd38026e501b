"""Storage types: PersistentVolume, PersistentVolumeClaim, StorageClass and CSINode.

Models ``PersistentVolume`` and ``PersistentVolumeClaim`` (core/v1) and ``StorageClass``
(storage/v1). Apart from sizes and classes, most fields are stored as uninterpreted JSON.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar

from wavetank.model.api.json_mapping import NOTHING, Rest, wire
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import ResourceRequirements
from wavetank.model.api.untyped_fields import items_of, text_of, within
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen


@frozen
class VolumeStatus:
    """The status of a volume or a claim.

    ``phase``: Pending, Available, Bound, Released, Failed or Lost.
    """

    phase: str = "Pending"
    rest: Rest = NOTHING


@frozen
class PersistentVolumeSpec:
    """The spec of a PersistentVolume.

    ``capacity``: its size, by resource. ``storage_class_name``: its class, or "" for none.
    """

    IMPLIED: ClassVar[Mapping[str, Any]] = FrozenMap(
        {"persistentVolumeReclaimPolicy": "Retain", "volumeMode": "Filesystem"}
    )

    capacity: FrozenMap[str, int] = wire(FrozenMap(), format="quantities")
    storage_class_name: str = ""
    rest: Rest = NOTHING


@frozen
class PersistentVolume:
    """A PersistentVolume, which is cluster-scoped: ``metadata``, ``spec`` and ``status``."""

    kind: ClassVar[str] = "PersistentVolume"

    metadata: ObjectMeta
    spec: PersistentVolumeSpec = PersistentVolumeSpec()
    status: VolumeStatus = VolumeStatus()
    rest: Rest = NOTHING


@frozen
class PersistentVolumeClaimSpec:
    """The spec of a PersistentVolumeClaim.

    ``resources``: the requested size. ``storage_class_name``: its class, or None for the default.
    """

    IMPLIED: ClassVar[Mapping[str, Any]] = FrozenMap({"volumeMode": "Filesystem"})

    resources: ResourceRequirements = ResourceRequirements()
    storage_class_name: str | None = None
    rest: Rest = NOTHING


@frozen
class PersistentVolumeClaim:
    """A PersistentVolumeClaim: ``metadata``, ``spec`` and ``status``."""

    kind: ClassVar[str] = "PersistentVolumeClaim"

    metadata: ObjectMeta
    spec: PersistentVolumeClaimSpec = PersistentVolumeClaimSpec()
    status: VolumeStatus = VolumeStatus()
    rest: Rest = NOTHING


@frozen
class StorageClass:
    """A StorageClass, which is cluster-scoped: ``metadata`` and its volumes' ``provisioner``."""

    kind: ClassVar[str] = "StorageClass"
    IMPLIED: ClassVar[Mapping[str, Any]] = FrozenMap(
        {"reclaimPolicy": "Delete", "volumeBindingMode": "Immediate"}
    )

    metadata: ObjectMeta
    provisioner: str = wire("", written=True)
    rest: Rest = NOTHING


@frozen
class CSINode:
    """A CSINode, which is cluster-scoped: the CSI drivers of the node named in ``metadata``."""

    kind: ClassVar[str] = "CSINode"

    metadata: ObjectMeta
    rest: Rest = NOTHING


def attach_limits(node: CSINode) -> dict[str, int]:
    """Return the node's volume attachment limit by driver. Drivers without a limit are omitted."""
    drivers = (each for _, each in items_of(within(node.rest, "spec"), "drivers"))
    counts = ((text_of(each, "name"), within(each, "allocatable").get("count")) for each in drivers)
    return {name: count for name, count in counts if isinstance(count, int)}
