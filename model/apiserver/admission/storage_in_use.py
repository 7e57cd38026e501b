"""StorageObjectInUseProtection: volumes and claims begin with a finalizer that holds them in use.

Models ``plugin/pkg/admission/storage/storageobjectinuseprotection``. Who takes it away again is in
``controllers/volume_protection.py``.
"""

from __future__ import annotations

from wavetank.model.api.meta import KubeObject
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim
from wavetank.model.apiserver.admission.about import About
from wavetank.model.evolve import evolve

FINALIZERS = {
    PersistentVolume.kind: "kubernetes.io/pv-protection",
    PersistentVolumeClaim.kind: "kubernetes.io/pvc-protection",
}
"""By kind."""


def protected(obj: KubeObject) -> KubeObject:
    """The object with its finalizer."""
    metadata, name = obj.metadata, FINALIZERS[obj.kind]
    if name in metadata.finalizers:
        return obj
    return evolve(obj, metadata=evolve(metadata, finalizers=(*metadata.finalizers, name)))


def with_protection(about: About) -> KubeObject:
    """The new volume or claim with its finalizer."""
    return protected(about.obj)
