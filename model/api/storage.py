"""Volumes: what there is, what pods claim, and classes by which volumes are made.

Models ``PersistentVolume`` and ``PersistentVolumeClaim`` (core/v1) and ``StorageClass``
(storage/v1). Rules of this file: carried, not read, but for sizes and classes.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar

from attrs import frozen

from wavetank.model.api.carried import items_of, text_of, within
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import ResourceRequirements
from wavetank.model.api.wire import NOTHING, Rest, wire
from wavetank.model.frozen_map import FrozenMap


@frozen
class VolumeStatus:
    """Of a volume or a claim. ``phase``: Pending, Available, Bound, Released, Failed or Lost."""

    phase: str = "Pending"
    rest: Rest = NOTHING


@frozen
class PersistentVolumeSpec:
    """``capacity``: its size, by resource. ``storage_class_name``: "" for no class."""

    IMPLIED: ClassVar[Mapping[str, Any]] = FrozenMap(
        {"persistentVolumeReclaimPolicy": "Retain", "volumeMode": "Filesystem"}
    )

    capacity: FrozenMap[str, int] = wire(FrozenMap(), format="quantities")
    storage_class_name: str = ""
    rest: Rest = NOTHING


@frozen
class PersistentVolume:
    """A volume, of no namespace: ``metadata``, ``spec`` and ``status``."""

    kind: ClassVar[str] = "PersistentVolume"

    metadata: ObjectMeta
    spec: PersistentVolumeSpec = PersistentVolumeSpec()
    status: VolumeStatus = VolumeStatus()
    rest: Rest = NOTHING


@frozen
class PersistentVolumeClaimSpec:
    """``resources``: the size that is asked for. ``storage_class_name``: None for the default."""

    IMPLIED: ClassVar[Mapping[str, Any]] = FrozenMap({"volumeMode": "Filesystem"})

    resources: ResourceRequirements = ResourceRequirements()
    storage_class_name: str | None = None
    rest: Rest = NOTHING


@frozen
class PersistentVolumeClaim:
    """A claim of a volume: ``metadata``, ``spec`` and ``status``."""

    kind: ClassVar[str] = "PersistentVolumeClaim"

    metadata: ObjectMeta
    spec: PersistentVolumeClaimSpec = PersistentVolumeClaimSpec()
    status: VolumeStatus = VolumeStatus()
    rest: Rest = NOTHING


@frozen
class StorageClass:
    """A class of volumes, of no namespace: ``metadata``, and who makes them (``provisioner``)."""

    kind: ClassVar[str] = "StorageClass"
    IMPLIED: ClassVar[Mapping[str, Any]] = FrozenMap(
        {"reclaimPolicy": "Delete", "volumeBindingMode": "Immediate"}
    )

    metadata: ObjectMeta
    provisioner: str = wire("", written=True)
    rest: Rest = NOTHING


@frozen
class CSINode:
    """The CSI drivers of the node that has the name in ``metadata``; of no namespace."""

    kind: ClassVar[str] = "CSINode"

    metadata: ObjectMeta
    rest: Rest = NOTHING


def attach_limits(node: CSINode) -> dict[str, int]:
    """How many volumes the node can have, by driver; one that names no number has no limit."""
    drivers = (each for _, each in items_of(within(node.rest, "spec"), "drivers"))
    said = ((text_of(each, "name"), within(each, "allocatable").get("count")) for each in drivers)
    return {name: count for name, count in said if isinstance(count, int)}
