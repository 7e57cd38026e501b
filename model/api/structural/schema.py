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

SchemaNode = Mapping[str, Any]
"""The schema of one value; ``{}`` imposes no constraints."""

EMPTY_SCHEMA: SchemaNode = {}

X_PRESERVE_UNKNOWN_FIELDS = "x-kubernetes-preserve-unknown-fields"
X_INT_OR_STRING = "x-kubernetes-int-or-string"
X_EMBEDDED_RESOURCE = "x-kubernetes-embedded-resource"
X_VALIDATIONS = "x-kubernetes-validations"

IMPLICIT_ROOT_FIELDS = ("apiVersion", "kind", "metadata")
"""The fields that every object has, regardless of its schema."""


@frozen(eq=False)
class StructuralSchema:
    """The schema and related settings of one version of a custom kind.

    - ``root``: the schema of the whole object.
    - ``keeps_all``: whether unknown fields are kept (the legacy ``spec.preserveUnknownFields``).
    - ``scale``: the scale subresource's JSON paths by field name; empty if it is not enabled.
    - ``has_rules``: whether the schema contains CEL rules.
    - ``stored``: the storage version's schema, if that is another version and no webhook converts.
    - ``selectable``: the fields that field selectors may use, such as ``spec.color``.
    """

    root: SchemaNode
    keeps_all: bool = False
    scale: Mapping[str, str] = {}
    has_rules: bool = False
    stored: StructuralSchema | None = None
    selectable: tuple[str, ...] = ()


def build_structural_schema(
    definition: CustomResourceDefinition, version: CustomResourceVersion
) -> StructuralSchema:
    """Build the schema of one version of a definition."""
    validation = thaw(version.rest.get("schema")) or {}
    root = validation.get("openAPIV3Schema") or EMPTY_SCHEMA
    scale = thaw(version.subresources.get("scale")) or {}
    keeps_all = definition.spec.rest.get("preserveUnknownFields") is True or not root
    stored = None
    if not version.storage and "webhook" not in (definition.spec.rest.get("conversion") or ()):
        storage_schemas = (
            build_structural_schema(definition, each)
            for each in definition.spec.versions
            if each.storage
        )
        stored = next(storage_schemas, None)
    fields = version.rest.get("selectableFields") or ()
    selectable = tuple(each.get("jsonPath", "").removeprefix(".") for each in fields)
    return StructuralSchema(
        root, keeps_all, scale, _contains_keyword(root, X_VALIDATIONS), stored, selectable
    )


def _contains_keyword(node: Any, key: str) -> bool:
    if isinstance(node, Mapping):
        return key in node or any(_contains_keyword(item, key) for item in node.values())
    return isinstance(node, list) and any(_contains_keyword(item, key) for item in node)


def property_schema(node: SchemaNode, name: str) -> SchemaNode | None:
    """Return the schema of an object's field or map entry, or None if it is not declared."""
    found: SchemaNode | None = (node.get("properties") or {}).get(name)
    if found is not None:
        return found
    additional = node.get("additionalProperties")
    if additional is None or additional is False:
        return None
    return additional if isinstance(additional, Mapping) else EMPTY_SCHEMA


def items_schema(node: SchemaNode) -> SchemaNode:
    """Return the schema of a list's items."""
    return node.get("items") or EMPTY_SCHEMA
