"""PersistentVolumeClaimResize: a claim grows only where its class lets volumes grow.

Models ``plugin/pkg/admission/storage/persistentvolume/resize``. Rules of this file: that it may not
shrink, nor grow before it is bound, is validation.
"""

from __future__ import annotations

from wavetank.model.api.claims import class_name
from wavetank.model.api.storage import PersistentVolumeClaim, StorageClass
from wavetank.model.apiserver.admission.about import About
from wavetank.model.apiserver.asks import FromCache, Part

_REFUSED = (
    "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc "
    "must support resize"
)


def _size(claim: PersistentVolumeClaim) -> int:
    return claim.spec.resources.requests["storage"]


def may_grow(about: About) -> Part:
    """Why the claim cannot have the size that is wanted, None when it can."""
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
