"""NamespaceLifecycle admission plugin: rejects all creates in a terminating namespace.

Models ``apiserver/pkg/admission/plugin/namespace/lifecycle``. A namespace that has no Namespace
object is assumed to exist; for HTTP requests, its existence has already been checked.
"""

from __future__ import annotations

from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.api.kind import Kind
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.untyped_fields import items_of
from wavetank.model.apiserver.effects import FromCache, Part
from wavetank.model.apiserver.errors import namespace_terminating


def definition_of(row: Kind) -> Part:
    """Return the CRD of a custom kind from the watch cache, or None if it is not cached."""
    found = yield FromCache(CustomResourceDefinition.kind, f"{row.plural}.{row.group}")
    return None if found is None else found.obj


def ending_definition(row: Kind | None) -> Part:
    """Return the custom kind's CRD if it is terminating, which blocks creates; otherwise None."""
    found = row and (yield from definition_of(row))
    for _, each in items_of(found.status.rest, "conditions") if found else ():
        if (each.get("type"), each.get("status")) == ("Terminating", "True"):
            return found
    return None


def namespace_refuses(kind: str, namespace: str, name: str) -> Part:
    """Return the rejection of a create in a terminating namespace, otherwise None."""
    if not namespace:
        return None
    found = yield FromCache(Namespace.kind, namespace)
    if found is None or not is_terminating(found.obj):
        return None
    return namespace_terminating(kind, name, namespace)


def is_terminating(namespace: Namespace) -> bool:
    """Return whether the namespace is in the Terminating phase."""
    return namespace.phase == "Terminating"
