"""The structural schema of one version of a custom kind.

Models ``apiextensions-apiserver/pkg/apiserver/schema``. A schema wraps the ``openAPIV3Schema`` JSON
of a CustomResourceDefinition. It is built once per definition and compared by identity.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.model.api.custom_resources import CustomResourceDefinition, CustomResourceVersion
from wavetank.model.api.json_mapping import thaw
from wavetank.model.values import frozen

Node = Mapping[str, Any]
"""The schema of one value; ``{}`` imposes no constraints."""

NOTHING_SAID: Node = {}

PRESERVES = "x-kubernetes-preserve-unknown-fields"
INT_OR_STRING = "x-kubernetes-int-or-string"
EMBEDDED = "x-kubernetes-embedded-resource"
RULES = "x-kubernetes-validations"

HEAD = ("apiVersion", "kind", "metadata")
"""The fields that every object has, regardless of its schema."""


@frozen(eq=False)
class Schema:
    """The schema and related settings of one version of a custom kind.

    - ``root``: the schema of the whole object.
    - ``keeps_all``: whether unknown fields are kept (the legacy ``spec.preserveUnknownFields``).
    - ``scale``: the scale subresource's JSON paths by field name; empty if it is not enabled.
    - ``has_rules``: whether the schema contains CEL rules.
    - ``stored``: the storage version's schema, if that is another version and no webhook converts.
    - ``selectable``: the fields that field selectors may use, such as ``spec.color``.
    """

    root: Node
    keeps_all: bool = False
    scale: Mapping[str, str] = {}
    has_rules: bool = False
    stored: Schema | None = None
    selectable: tuple[str, ...] = ()


def schema_of(definition: CustomResourceDefinition, version: CustomResourceVersion) -> Schema:
    """Build the schema of one version of a definition."""
    validation = thaw(version.rest.get("schema")) or {}
    root = validation.get("openAPIV3Schema") or NOTHING_SAID
    scale = thaw(version.subresources.get("scale")) or {}
    keeps_all = definition.spec.rest.get("preserveUnknownFields") is True or not root
    stored = None
    if not version.storage and "webhook" not in (definition.spec.rest.get("conversion") or ()):
        storage_schemas = (
            schema_of(definition, each) for each in definition.spec.versions if each.storage
        )
        stored = next(storage_schemas, None)
    fields = version.rest.get("selectableFields") or ()
    selectable = tuple(each.get("jsonPath", "").removeprefix(".") for each in fields)
    return Schema(root, keeps_all, scale, _has(root, RULES), stored, selectable)


def _has(node: Any, key: str) -> bool:
    if isinstance(node, Mapping):
        return key in node or any(_has(item, key) for item in node.values())
    return isinstance(node, list) and any(_has(item, key) for item in node)


def of_field(node: Node, name: str) -> Node | None:
    """Return the schema of an object's field or map entry, or None if it is not declared."""
    found: Node | None = (node.get("properties") or {}).get(name)
    if found is not None:
        return found
    additional = node.get("additionalProperties")
    if additional is None or additional is False:
        return None
    return additional if isinstance(additional, Mapping) else NOTHING_SAID


def of_items(node: Node) -> Node:
    """Return the schema of a list's items."""
    return node.get("items") or NOTHING_SAID
