"""Detects volumes on local disks that a real provisioner may put elsewhere, or not create."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api.meta import key_of
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim, StorageClass
from wavetank.model.api.volume_binding import (
    access_modes_of,
    claim_ref_of,
    class_of_volume,
    provisions_local_volumes,
    waits_for_first_consumer,
)
from wavetank.stateful.differences.history import RunHistory


def shared_local_volumes(history: RunHistory) -> Iterator[str]:
    """Yield a cause for each local volume that the model has provisioned for several nodes."""
    for claim, volume, storage_class in _provisioned_local_volumes(history):
        for mode in access_modes_of(volume):
            if mode.endswith("Many"):
                yield (
                    f"PersistentVolumeClaim {claim} got a {mode} volume of StorageClass "
                    f"{key_of(storage_class)}, which seems to have local disks; its provisioner "
                    "may leave the claim Pending, as rancher.io/local-path does"
                )


def unpinned_local_volumes(history: RunHistory) -> Iterator[str]:
    """Yield a cause for each class whose volume has followed its first pod to one of the nodes."""
    if len(history.end.nodes) < 2:
        return
    for _, volume, storage_class in _provisioned_local_volumes(history):
        if "nodeAffinity" in volume.spec.rest and not waits_for_first_consumer(storage_class):
            yield (
                f"StorageClass {key_of(storage_class)} seems to have local disks, and its volume "
                "was put on the node of its first pod; only volumeBindingMode: "
                "WaitForFirstConsumer ensures that"
            )


def _provisioned_local_volumes(
    history: RunHistory,
) -> Iterator[tuple[str, PersistentVolume, StorageClass]]:
    """Yield the key of the claim, the volume and its class.

    A claim that a dump shows as bound has got its volume from the real provisioner.
    """
    classes = list(history.versions(StorageClass.kind))
    if not any(map(provisions_local_volumes, classes)):
        return
    config = history.end.config
    given = (*config.objects, *(config.running or ()), *config.edits)
    own = {key_of(each) for each in given if each.kind == PersistentVolume.kind}
    claims = (each for each in given if isinstance(each, PersistentVolumeClaim))
    bound = {key_of(each) for each in claims if each.status.phase == "Bound"}
    for volume in history.versions(PersistentVolume.kind):
        claim, uid = claim_ref_of(volume)
        if key_of(volume) != f"pvc-{uid}" or key_of(volume) in own or claim in bound:
            continue
        if provisions_local_volumes(storage_class := class_of_volume(volume, classes)):
            yield claim, volume, storage_class
