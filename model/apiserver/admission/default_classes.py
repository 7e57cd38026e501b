"""DefaultStorageClass, DefaultIngressClass: who names no class gets the cluster's default one.

Models ``plugin/pkg/admission/storage/storageclass/setdefault`` and ``network/defaultingressclass``.
Rules of this file: of several defaults the newest counts, of equally old ones the first by name; a
class that was named "" is none, and stays so.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.claims import class_name
from wavetank.model.api.ingress import Ingress
from wavetank.model.api.network_policy import IngressClass
from wavetank.model.api.storage import PersistentVolumeClaim, StorageClass
from wavetank.model.apiserver.admission.about import About
from wavetank.model.apiserver.asks import Part, SomeFromCache
from wavetank.model.evolve import evolve

IS_DEFAULT_STORAGE = (
    "storageclass.kubernetes.io/is-default-class",
    "storageclass.beta.kubernetes.io/is-default-class",
)
IS_DEFAULT_INGRESS = ("ingressclass.kubernetes.io/is-default-class",)
"""Annotations of the class, either of which says so."""

INGRESS_CLASS = "kubernetes.io/ingress.class"
"""The annotation by which an Ingress has named its class before there was a field."""


def _default(kind: str, says_so: tuple[str, ...]) -> Part:
    """The name of the default class of this kind, None where there is none."""
    classes: tuple[Any, ...] = yield SomeFromCache(kind)
    defaults = [
        each.metadata
        for each in classes
        if any(each.metadata.annotations.get(name) == "true" for name in says_so)
    ]
    newest = min(defaults, key=lambda each: (-each.creation_timestamp, each.name), default=None)
    return None if newest is None else newest.name


def with_storage_class(about: About) -> Part:
    """The claim with the default StorageClass, where it names none."""
    claim: PersistentVolumeClaim = about.obj
    if class_name(claim) is not None:
        return claim
    name: str | None = yield from _default(StorageClass.kind, IS_DEFAULT_STORAGE)
    return evolve(claim, spec=evolve(claim.spec, storage_class_name=name))


def with_ingress_class(about: About) -> Part:
    """The Ingress with the default IngressClass, where it names none."""
    ingress: Ingress = about.obj
    said = ingress.spec.rest
    if "ingressClassName" in said or INGRESS_CLASS in ingress.metadata.annotations:
        return ingress
    name: str | None = yield from _default(IngressClass.kind, IS_DEFAULT_INGRESS)
    if name is None:
        return ingress
    return evolve(ingress, spec=evolve(ingress.spec, rest=said.set("ingressClassName", str(name))))
