"""Claims, volumes and classes as one scheduling cycle sees them, and what nodes can attach.

Rules of this file: a volume counts against the limit of its CSI driver; those of the old plugins in
the tree against the driver that they are migrated to (``csi-translation-lib``).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from functools import cached_property
from typing import Any

from attrs import frozen

from wavetank.model.api.carried import items_of, text_of, within
from wavetank.model.api.claims import claimant, class_of, volumes_for
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import (
    PersistentVolume,
    PersistentVolumeClaim,
    StorageClass,
    attach_limits,
)
from wavetank.model.api.wire import Rest
from wavetank.model.frozen_map import FrozenMap

MIGRATED = (
    ("awsElasticBlockStore", "volumeID", "kubernetes.io/aws-ebs", "ebs.csi.aws.com"),
    ("gcePersistentDisk", "pdName", "kubernetes.io/gce-pd", "pd.csi.storage.gke.io"),
    ("azureDisk", "diskURI", "kubernetes.io/azure-disk", "disk.csi.azure.com"),
    ("cinder", "volumeID", "kubernetes.io/cinder", "cinder.csi.openstack.org"),
)
"""Source of a volume, the field that names the disk, its provisioner, and its driver."""

_DRIVERS = FrozenMap({provisioner: driver for _, _, provisioner, driver in MIGRATED})


@frozen
class Storage:
    """``claims`` by key, ``volumes`` by name, and ``classes``.

    ``limits``: by node and driver, how many volumes can be attached, as CSINode objects say.
    ``is_whole``: a volume that is not here is nowhere; else it was only left out of the input.
    """

    claims: Mapping[str, PersistentVolumeClaim]
    volumes: Mapping[str, PersistentVolume]
    classes: tuple[StorageClass, ...] = ()
    limits: Mapping[str, Mapping[str, int]] = FrozenMap()
    is_whole: bool = False

    @cached_property
    def _by_claim(self) -> Mapping[str, list[PersistentVolume]]:
        found: dict[str, list[PersistentVolume]] = {}
        for each in self.volumes.values():
            found.setdefault(claimant(each)[0], []).append(each)
        return found

    def choices(self, claim: PersistentVolumeClaim, node: Node | None) -> list[PersistentVolume]:
        """The volumes that the claim can get on the node (None: anywhere), the smallest first."""
        among = (each for key in ("", key_of(claim)) for each in self._by_claim.get(key, ()))
        return volumes_for(claim, class_of(claim, self.classes), among, node)

    def volume_of(self, key: str) -> PersistentVolume | None:
        """That of the claim with this key, None while it has none."""
        claim = self.claims.get(key)
        return None if claim is None else self.volumes.get(claim.spec.rest.get("volumeName", ""))

    def attachments(self, pod: Pod) -> Iterator[tuple[str, str]]:
        """(driver, volume) of what is attached for the pod; a claim stands for one to be made."""
        space = pod.metadata.namespace
        for _, said in items_of(pod.spec.rest, "volumes"):
            name = text_of(within(said, "persistentVolumeClaim"), "claimName")
            if "ephemeral" in said:
                name = f"{pod.metadata.name}-{said.get('name')}"
            key = f"{space}/{name}"
            volume, claim = self.volume_of(key), self.claims.get(key)
            if volume is not None or claim is None:
                yield from _disk(said if volume is None else volume.spec.rest)
            elif (of := class_of(claim, self.classes)) is not None:
                yield _DRIVERS.get(of.provisioner, of.provisioner), key


def storage_of(objects: Iterable[Any], *, is_whole: bool) -> Storage:
    """That among these objects of any kinds."""
    of: dict[str, dict[str, Any]] = defaultdict(dict)
    for each in objects:
        of[each.kind][
            key_of(each) if each.kind == PersistentVolumeClaim.kind else each.metadata.name
        ] = each
    limits = {name: attach_limits(each) for name, each in of["CSINode"].items()}
    claims, volumes = of[PersistentVolumeClaim.kind], of[PersistentVolume.kind]
    return Storage(claims, volumes, tuple(of[StorageClass.kind].values()), limits, is_whole)


def _disk(source: Rest) -> Iterator[tuple[str, str]]:
    csi = within(source, "csi")
    if "volumeHandle" in csi:
        yield text_of(csi, "driver"), text_of(csi, "volumeHandle")
    for name, handle, _, driver in MIGRATED:
        if name in source:
            yield driver, text_of(within(source, name), handle)
