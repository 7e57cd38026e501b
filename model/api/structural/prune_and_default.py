"""Pruning and defaulting of custom resources.

Models ``schema/pruning`` and ``schema/defaulting`` of apiextensions-apiserver. Both apply to
request bodies and to objects read from etcd, so a default added to a definition also appears in
existing objects. The functions return new data and leave their input unchanged.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.api.causes import join_field_path
from wavetank.model.api.structural.schema import (
    IMPLICIT_ROOT_FIELDS,
    X_EMBEDDED_RESOURCE,
    X_PRESERVE_UNKNOWN_FIELDS,
    SchemaNode,
    StructuralSchema,
    items_schema,
    property_schema,
)


def prune_and_default_object(
    data: dict[str, Any], schema: StructuralSchema
) -> tuple[dict[str, Any], tuple[str, ...]]:
    """Return the pruned and defaulted object, and the paths of the pruned fields."""
    unknown: list[str] = []
    if not schema.keeps_all:
        data = _prune_recursively(data, {**schema.root, X_EMBEDDED_RESOURCE: True}, "", unknown)
    return apply_schema_defaults(data, schema.root, is_root=True), tuple(unknown)


def prepare_for_response(data: dict[str, Any], schema: StructuralSchema) -> dict[str, Any]:
    """Prepare a stored object for a response in the version that has this schema.

    Defaults come from the storage version, and pruning follows the requested version.
    """
    data, _ = prune_and_default_object(data, schema.stored or schema)
    if schema.stored is not None and not schema.keeps_all:
        data = prune_unknown_fields(data, {**schema.root, X_EMBEDDED_RESOURCE: True})
    return data


def undeclared_field_paths(value: Any, node: SchemaNode, path: str = "") -> Iterator[str]:
    """Yield the paths of fields that the schema does not declare.

    An object whose schema lists no properties is free-form, so its fields need no declaration.
    """
    if isinstance(value, list):
        for number, item in enumerate(value):
            yield from undeclared_field_paths(item, items_schema(node), f"{path}[{number}]")
    if not isinstance(value, dict):
        return
    for name, item in value.items():
        child_schema = property_schema(node, name)
        if child_schema is not None and (path or name not in IMPLICIT_ROOT_FIELDS):
            yield from undeclared_field_paths(item, child_schema, join_field_path(path, name))
        elif (
            node.get("properties")
            and not node.get(X_PRESERVE_UNKNOWN_FIELDS)
            and (path or name not in IMPLICIT_ROOT_FIELDS)
        ):
            yield join_field_path(path, name)


def prune_unknown_fields(value: Any, node: SchemaNode) -> Any:
    """Return the value without the fields that its schema does not declare."""
    return _prune_recursively(value, node, "", [])


def _prune_recursively(value: Any, node: SchemaNode, path: str, unknown: list[str]) -> Any:
    """Drop the undeclared fields, appending their paths to ``unknown``."""
    if isinstance(value, list):
        items = items_schema(node)
        if node.get(X_PRESERVE_UNKNOWN_FIELDS):
            items = {**items, X_PRESERVE_UNKNOWN_FIELDS: True}
        return [
            _prune_recursively(each, items, f"{path}[{i}]", unknown) for i, each in enumerate(value)
        ]
    if not isinstance(value, dict):
        return value
    out = {}
    for name, item in value.items():
        child_schema = property_schema(node, name)
        if node.get(X_EMBEDDED_RESOURCE) and name in IMPLICIT_ROOT_FIELDS:
            out[name] = _without_nulls(item) if path else item
        elif child_schema is not None:
            out[name] = _prune_recursively(item, child_schema, join_field_path(path, name), unknown)
        elif node.get(X_PRESERVE_UNKNOWN_FIELDS):
            out[name] = item
        else:
            unknown.append(join_field_path(path, name))
    return out


def _without_nulls(metadata: Any) -> Any:
    """Drop what Go's ObjectMeta leaves out, such as ``creationTimestamp: null`` (``Coerce``)."""
    if not isinstance(metadata, dict):
        return metadata
    return {key: value for key, value in metadata.items() if value is not None}


def apply_schema_defaults(
    value: Any, node: SchemaNode, *, keeps_nulls: bool = False, is_root: bool = False
) -> Any:
    """Apply defaults to missing fields and to nulls in non-nullable fields.

    Such a null without a default is dropped, unless ``keeps_nulls``. ``is_root``: the value is a
    whole object, whose ``apiVersion``, ``kind`` and ``metadata`` stay as they are.
    """
    if isinstance(value, list):
        return [
            apply_schema_defaults(
                _default_if_null(each, items_schema(node)),
                items_schema(node),
                keeps_nulls=keeps_nulls,
            )
            for each in value
        ]
    if not isinstance(value, dict):
        return value
    out = {}
    for name, item in value.items():
        child_schema = property_schema(node, name)
        if child_schema is None or (is_root and name in IMPLICIT_ROOT_FIELDS):
            out[name] = item
            continue
        item = _default_if_null(item, child_schema)
        if item is not None or keeps_nulls or child_schema.get("nullable"):
            out[name] = apply_schema_defaults(item, child_schema, keeps_nulls=keeps_nulls)
    for name, child_schema in (node.get("properties") or {}).items():
        if name not in out and child_schema.get("default") is not None:
            out[name] = apply_schema_defaults(child_schema["default"], child_schema)
    return out


def _default_if_null(value: Any, node: SchemaNode) -> Any:
    return node.get("default") if value is None and not node.get("nullable") else value
