"""PersistentVolumeClaimResize admission plugin: expanding a claim needs its class to allow it.

Models ``plugin/pkg/admission/storage/persistentvolume/resize``. Validation, not this plugin,
rejects shrinking a claim or expanding an unbound one.
"""

from __future__ import annotations

from wavetank.model.api.storage import PersistentVolumeClaim, StorageClass
from wavetank.model.api.volume_binding import requested_storage_bytes, storage_class_name_of
from wavetank.model.apiserver.admission.attributes import AdmissionAttributes
from wavetank.model.apiserver.effects import GetFromCache, Subroutine

_NOT_EXPANDABLE_MESSAGE = (
    "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc "
    "must support resize"
)


def check_claim_expansion(about: AdmissionAttributes) -> Subroutine:
    """Return a rejection if the claim grows and its class does not allow expansion, else None."""
    claim: PersistentVolumeClaim = about.obj
    before: PersistentVolumeClaim = about.old
    if requested_storage_bytes(claim) <= requested_storage_bytes(before):
        return None
    name = storage_class_name_of(claim)
    found = (
        (yield GetFromCache(StorageClass.kind, name))
        if name and name == storage_class_name_of(before)
        else None
    )
    if found is not None and found.obj.rest.get("allowVolumeExpansion") is True:
        return None
    return about.refused(_NOT_EXPANDABLE_MESSAGE)
