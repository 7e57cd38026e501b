"""The schema of one version of a custom kind, as one value.

Models ``apiextensions-apiserver/pkg/apiserver/schema``. Rules of this file: a schema is the JSON
data of ``openAPIV3Schema``, as a CustomResourceDefinition has it; it is made once a definition, and
compared by identity.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from attrs import frozen

from wavetank.model.api.custom import CustomResourceDefinition, CustomResourceVersion
from wavetank.model.api.wire import thaw

Node = Mapping[str, Any]
"""The schema of a value, ``{}`` where nothing is said of it."""

NOTHING_SAID: Node = {}

PRESERVES = "x-kubernetes-preserve-unknown-fields"
INT_OR_STRING = "x-kubernetes-int-or-string"
EMBEDDED = "x-kubernetes-embedded-resource"
RULES = "x-kubernetes-validations"

HEAD = ("apiVersion", "kind", "metadata")
"""What every object has, whatever its schema says."""


@frozen(eq=False)
class Schema:
    """What is said of the objects of a version.

    ``root``: of the whole object. ``keeps_all``: unknown fields stay
    (``spec.preserveUnknownFields`` of old definitions). ``scale``: the paths of the scale
    subresource by their names in the definition, empty without one. ``has_rules``: there are rules
    in CEL. ``stored``: that of the version in storage, where it is another and nobody converts.
    ``selectable``: the fields by which objects can be selected (``spec.color``).
    """

    root: Node
    keeps_all: bool = False
    scale: Mapping[str, str] = {}
    has_rules: bool = False
    stored: Schema | None = None
    selectable: tuple[str, ...] = ()


def schema_of(definition: CustomResourceDefinition, version: CustomResourceVersion) -> Schema:
    """The schema that the definition gives a version."""
    said = thaw(version.rest.get("schema")) or {}
    root = said.get("openAPIV3Schema") or NOTHING_SAID
    scale = thaw(version.subresources.get("scale")) or {}
    keeps_all = definition.spec.rest.get("preserveUnknownFields") is True or not root
    stored = None
    if not version.storage and "webhook" not in (definition.spec.rest.get("conversion") or ()):
        kept = (schema_of(definition, each) for each in definition.spec.versions if each.storage)
        stored = next(kept, None)
    fields = version.rest.get("selectableFields") or ()
    selectable = tuple(each.get("jsonPath", "").removeprefix(".") for each in fields)
    return Schema(root, keeps_all, scale, _has(root, RULES), stored, selectable)


def _has(node: Any, key: str) -> bool:
    if isinstance(node, Mapping):
        return key in node or any(_has(item, key) for item in node.values())
    return isinstance(node, list) and any(_has(item, key) for item in node)


def of_field(node: Node, name: str) -> Node | None:
    """The schema of a field or an entry of an object, None where there is no such field."""
    found: Node | None = (node.get("properties") or {}).get(name)
    if found is not None:
        return found
    others = node.get("additionalProperties")
    if others is None or others is False:
        return None
    return others if isinstance(others, Mapping) else NOTHING_SAID


def of_items(node: Node) -> Node:
    """The schema of the items of a list."""
    return node.get("items") or NOTHING_SAID
