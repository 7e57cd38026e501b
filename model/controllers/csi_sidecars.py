"""The external provisioner and attacher of a CSI driver whose operations always succeed.

Models kubernetes-csi/external-provisioner and external-attacher. The model's binder and its
attach/detach controller do this work themselves, so these run only beside the real controllers.
"""

from __future__ import annotations

from wavetank.model.api.meta import is_deleting, key_of, split_namespace_key, with_annotation
from wavetank.model.api.node import Node
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim, StorageClass
from wavetank.model.api.stored_kinds import VolumeAttachment
from wavetank.model.api.volume_binding import (
    NO_PROVISIONER,
    SELECTED_NODE_ANNOTATION,
    storage_class_of,
    waits_for_first_consumer,
)
from wavetank.model.apiserver.requests import Create, Response
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.effects import Reconciling, try_again
from wavetank.model.client.view import View
from wavetank.model.controllers.persistent_volume import RELEASED, build_provisioned_volume
from wavetank.model.evolve import evolve
from wavetank.model.program import program
from wavetank.model.semantic_types import ProcessName

PROVISIONER_ANNOTATION = "volume.kubernetes.io/storage-provisioner"
"""The claim annotation with which the binder asks for a volume."""

PROVISIONED_BY_ANNOTATION = "pv.kubernetes.io/provisioned-by"
"""The annotation of a dynamically provisioned volume."""


@program
def provision(view: View, key: str) -> Reconciling:
    """Create the volume that the binder has requested for a claim, or delete a released volume."""
    # A key with a namespace is a claim's, and one without is a volume's.
    if split_namespace_key(key)[0]:
        volume = _requested_volume(view, key)
        if volume is None or view.get(PersistentVolume, key_of(volume)) is not None:
            return None
        response: Response = yield Create(volume)
        return None if response.ok or response.code == 409 else try_again(response.reason)
    volume = view.get(PersistentVolume, key)
    if volume is None or volume.status.phase != RELEASED or is_deleting(volume):
        return None
    if volume.spec.rest.get("persistentVolumeReclaimPolicy") != "Delete":
        return None
    response = yield view.delete(volume)
    return None if response.ok or response.code == 404 else try_again(response.reason)


def _requested_volume(view: View, key: str) -> PersistentVolume | None:
    claim = view.get(PersistentVolumeClaim, key)
    if claim is None or claim.spec.rest.get("volumeName"):
        return None
    storage_class = storage_class_of(claim, view.list(StorageClass))
    annotations = claim.metadata.annotations
    if (
        storage_class is None
        or storage_class.provisioner == NO_PROVISIONER
        or PROVISIONER_ANNOTATION not in annotations
    ):
        return None
    node = view.get(Node, annotations.get(SELECTED_NODE_ANNOTATION, ""))
    if node is None and waits_for_first_consumer(storage_class):
        return None
    volume = build_provisioned_volume(claim, storage_class, node)
    return with_annotation(volume, PROVISIONED_BY_ANNOTATION, storage_class.provisioner)


def _keys_for_event(view: View, event: WatchEvent) -> tuple[str, ...]:
    """Return the key of a changed volume, and those of all unbound claims.

    Enqueuing all the claims stands for the periodic resync.
    """
    claims = (e for e in view.list(PersistentVolumeClaim) if not e.spec.rest.get("volumeName"))
    if event.kind == PersistentVolume.kind:
        return (event.key, *map(key_of, claims))
    return tuple(map(key_of, claims))


@program
def attach(view: View, key: str) -> Reconciling:
    """Report a VolumeAttachment as attached. It gets no finalizer, so a detach takes no time."""
    attachment = view.get(VolumeAttachment, key)
    if attachment is None or attachment.status.rest.get("attached"):
        return None
    status = evolve(attachment.status, rest=attachment.status.rest.set("attached", True))
    response: Response = yield view.update_status(evolve(attachment, status=status))
    return None if response.ok or response.code == 404 else try_again(response.reason)


CSI_PROVISIONER = Controller(
    name=ProcessName("csi-provisioner"),
    watches=(PersistentVolumeClaim.kind, PersistentVolume.kind, StorageClass.kind, Node.kind),
    reconcile=provision,
    keys=_keys_for_event,
)

CSI_ATTACHER = Controller(ProcessName("csi-attacher"), (VolumeAttachment.kind,), attach)
