"""NamespaceLifecycle: a namespace on its way out takes nothing new, whatever it is.

Models ``apiserver/pkg/admission/plugin/namespace/lifecycle``. Rules of this file: a namespace
without an object is taken as there; over HTTP that was asked before.
"""

from __future__ import annotations

from wavetank.model.api.carried import items_of
from wavetank.model.api.custom import CustomResourceDefinition
from wavetank.model.api.kind import Kind
from wavetank.model.api.namespace import Namespace
from wavetank.model.apiserver.asks import FromCache, Part
from wavetank.model.apiserver.errors import namespace_terminating


def definition_of(row: Kind) -> Part:
    """The definition of a custom kind, None when the cache has none."""
    found = yield FromCache(CustomResourceDefinition.kind, f"{row.plural}.{row.group}")
    return None if found is None else found.obj


def ending_definition(row: Kind | None) -> Part:
    """The definition of a custom kind, while its objects are deleted: no new ones come then."""
    found = row and (yield from definition_of(row))
    for _, each in items_of(found.status.rest, "conditions") if found else ():
        if (each.get("type"), each.get("status")) == ("Terminating", "True"):
            return found
    return None


def namespace_refuses(kind: str, namespace: str, name: str) -> Part:
    """Why nothing can be created in the namespace, None when something can."""
    if not namespace:
        return None
    found = yield FromCache(Namespace.kind, namespace)
    if found is None or not is_terminating(found.obj):
        return None
    return namespace_terminating(kind, name, namespace)


def is_terminating(namespace: Namespace) -> bool:
    """True when the namespace is on its way out."""
    return namespace.phase == "Terminating"
