"""PersistentVolumeClaimResize admission plugin: expanding a claim needs its class to allow it.

Models ``plugin/pkg/admission/storage/persistentvolume/resize``. Validation, not this plugin,
rejects shrinking a claim or expanding an unbound one.
"""

from __future__ import annotations

from wavetank.model.api.storage import PersistentVolumeClaim, StorageClass
from wavetank.model.api.volume_binding import class_name
from wavetank.model.apiserver.admission.attributes import About
from wavetank.model.apiserver.effects import FromCache, Part

_REFUSED = (
    "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc "
    "must support resize"
)


def _size(claim: PersistentVolumeClaim) -> int:
    return claim.spec.resources.requests["storage"]


def may_grow(about: About) -> Part:
    """Return a rejection if the claim grows and its class does not allow expansion, else None."""
    claim: PersistentVolumeClaim = about.obj
    before: PersistentVolumeClaim = about.old
    if _size(claim) <= _size(before):
        return None
    name = class_name(claim)
    found = (
        (yield FromCache(StorageClass.kind, name)) if name and name == class_name(before) else None
    )
    if found is not None and found.obj.rest.get("allowVolumeExpansion") is True:
        return None
    return about.refused(_REFUSED)
