"""Claims, volumes and classes as one scheduling cycle sees them, and what nodes can attach.

Rules of this file: a volume counts against the limit of its CSI driver; those of the old plugins in
the tree against the driver that they are migrated to (``csi-translation-lib``).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cached_property

from attrs import frozen

from wavetank.model.api.carried import items_of, text_of, within
from wavetank.model.api.claims import class_of, size_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim, StorageClass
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
    """

    claims: Mapping[str, PersistentVolumeClaim]
    volumes: Mapping[str, PersistentVolume]
    classes: tuple[StorageClass, ...] = ()
    limits: Mapping[str, Mapping[str, int]] = FrozenMap()

    @cached_property
    def free(self) -> list[PersistentVolume]:
        """The volumes that no claim has, the smallest first."""
        found = (each for each in self.volumes.values() if not each.spec.rest.get("claimRef"))
        return sorted(found, key=size_of)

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


def _disk(source: Rest) -> Iterator[tuple[str, str]]:
    csi = within(source, "csi")
    if "volumeHandle" in csi:
        yield text_of(csi, "driver"), text_of(csi, "volumeHandle")
    for name, handle, _, driver in MIGRATED:
        if name in source:
            yield driver, text_of(within(source, name), handle)
