"""Pruning and defaulting of custom resources.

Models ``schema/pruning`` and ``schema/defaulting`` of apiextensions-apiserver. Both apply to
request bodies and to objects read from etcd, so a default added to a definition also appears in
existing objects. The functions return new data and leave their input unchanged.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.api.causes import join
from wavetank.model.api.structural.schema import (
    EMBEDDED,
    HEAD,
    PRESERVES,
    Node,
    Schema,
    of_field,
    of_items,
)


def read(data: dict[str, Any], schema: Schema) -> tuple[dict[str, Any], tuple[str, ...]]:
    """Return the pruned and defaulted object, and the paths of the pruned fields."""
    unknown: list[str] = []
    if not schema.keeps_all:
        data = _pruned(data, {**schema.root, EMBEDDED: True}, "", unknown)
    return _completed(data, schema.root, is_root=True), tuple(unknown)


def as_told(data: dict[str, Any], schema: Schema) -> dict[str, Any]:
    """Prepare a stored object for a response in the version that has this schema.

    Defaults come from the storage version, and pruning follows the requested version.
    """
    data, _ = read(data, schema.stored or schema)
    if schema.stored is not None and not schema.keeps_all:
        data = pruned_as(data, {**schema.root, EMBEDDED: True})
    return data


def undeclared(value: Any, node: Node, path: str = "") -> Iterator[str]:
    """Yield the paths of fields that the schema does not declare.

    An object whose schema lists no properties is free-form, so its fields need no declaration.
    """
    if isinstance(value, list):
        for number, item in enumerate(value):
            yield from undeclared(item, of_items(node), f"{path}[{number}]")
    if not isinstance(value, dict):
        return
    for name, item in value.items():
        inside = of_field(node, name)
        if inside is not None and (path or name not in HEAD):
            yield from undeclared(item, inside, join(path, name))
        elif node.get("properties") and not node.get(PRESERVES) and (path or name not in HEAD):
            yield join(path, name)


def pruned_as(value: Any, node: Node) -> Any:
    """Return the value without the fields that its schema does not declare."""
    return _pruned(value, node, "", [])


def completed_as(value: Any, node: Node, *, keeps_nulls: bool = False) -> Any:
    """Return the value with its schema's defaults. ``keeps_nulls`` keeps non-nullable nulls."""
    return _completed(value, node, keeps_nulls)


def _pruned(value: Any, node: Node, path: str, unknown: list[str]) -> Any:
    """Drop the undeclared fields, appending their paths to ``unknown``."""
    if isinstance(value, list):
        items = of_items(node)
        if node.get(PRESERVES):
            items = {**items, PRESERVES: True}
        return [_pruned(each, items, f"{path}[{i}]", unknown) for i, each in enumerate(value)]
    if not isinstance(value, dict):
        return value
    out = {}
    for name, item in value.items():
        inside = of_field(node, name)
        if node.get(EMBEDDED) and name in HEAD:
            out[name] = item
        elif inside is not None:
            out[name] = _pruned(item, inside, join(path, name), unknown)
        elif node.get(PRESERVES):
            out[name] = item
        else:
            unknown.append(join(path, name))
    return out


def _completed(value: Any, node: Node, keeps_nulls: bool = False, *, is_root: bool = False) -> Any:
    """Apply defaults to missing fields and to nulls in non-nullable fields."""
    if isinstance(value, list):
        return [
            _completed(_or_default(each, of_items(node)), of_items(node), keeps_nulls)
            for each in value
        ]
    if not isinstance(value, dict):
        return value
    out = {}
    for name, item in value.items():
        inside = of_field(node, name)
        if inside is None or (is_root and name in HEAD):
            out[name] = item
            continue
        item = _or_default(item, inside)
        if item is not None or keeps_nulls or inside.get("nullable"):
            out[name] = _completed(item, inside, keeps_nulls)
    for name, inside in (node.get("properties") or {}).items():
        if name not in out and inside.get("default") is not None:
            out[name] = _completed(inside["default"], inside)
    return out


def _or_default(value: Any, node: Node) -> Any:
    return node.get("default") if value is None and not node.get("nullable") else value
