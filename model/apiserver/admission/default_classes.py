"""DefaultStorageClass and DefaultIngressClass admission plugins: set the default class.

Models ``plugin/pkg/admission/storage/storageclass/setdefault`` and ``network/defaultingressclass``.
If several classes are marked as default, the newest wins, and ties go to the first by name. An
explicit class name of "" means no class and is left unchanged.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.ingress import Ingress
from wavetank.model.api.network_policy import IngressClass
from wavetank.model.api.storage import PersistentVolumeClaim, StorageClass
from wavetank.model.api.untyped_fields import with_untyped_field
from wavetank.model.api.volume_binding import storage_class_name_of
from wavetank.model.apiserver.admission.attributes import AdmissionAttributes
from wavetank.model.apiserver.effects import ListFromCache, Subroutine
from wavetank.model.evolve import evolve

DEFAULT_STORAGE_ANNOTATIONS = (
    "storageclass.kubernetes.io/is-default-class",
    "storageclass.beta.kubernetes.io/is-default-class",
)
DEFAULT_INGRESS_ANNOTATIONS = ("ingressclass.kubernetes.io/is-default-class",)
"""Annotations that mark a class as the default; any one of them suffices."""

INGRESS_CLASS_ANNOTATION = "kubernetes.io/ingress.class"
"""The legacy annotation for an Ingress's class, which predates ``ingressClassName``."""


def _find_default_class(kind: str, default_annotations: tuple[str, ...]) -> Subroutine:
    """Return the name of the default class of this kind, or None if there is none."""
    classes: tuple[Any, ...] = yield ListFromCache(kind)
    defaults = [
        each.metadata
        for each in classes
        if any(each.metadata.annotations.get(name) == "true" for name in default_annotations)
    ]
    newest = min(defaults, key=lambda each: (-each.creation_timestamp, each.name), default=None)
    return None if newest is None else newest.name


def with_default_storage_class(about: AdmissionAttributes) -> Subroutine:
    """Return the claim with the default StorageClass if it specifies no class."""
    claim: PersistentVolumeClaim = about.obj
    if storage_class_name_of(claim) is not None:
        return claim
    name: str | None = yield from _find_default_class(
        StorageClass.kind, DEFAULT_STORAGE_ANNOTATIONS
    )
    return evolve(claim, spec=evolve(claim.spec, storage_class_name=name))


def with_default_ingress_class(about: AdmissionAttributes) -> Subroutine:
    """Return the Ingress with the default IngressClass if it specifies no class."""
    ingress: Ingress = about.obj
    rest = ingress.spec.rest
    if "ingressClassName" in rest or INGRESS_CLASS_ANNOTATION in ingress.metadata.annotations:
        return ingress
    name: str | None = yield from _find_default_class(
        IngressClass.kind, DEFAULT_INGRESS_ANNOTATIONS
    )
    return evolve(ingress, spec=with_untyped_field(ingress.spec, "ingressClassName", name))
