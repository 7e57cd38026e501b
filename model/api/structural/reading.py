"""What is read of a custom resource: fields that its schema has, with their defaults.

Models ``schema/pruning`` and ``schema/defaulting`` of apiextensions-apiserver. Rules of this file:
this happens to what a client sends and to what etcd has, so a default that a definition got later
shows in old objects too. Data goes in and new data comes out.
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
    """The object as it counts, and the paths of what its schema does not have."""
    unknown: list[str] = []
    if not schema.keeps_all:
        data = _pruned(data, {**schema.root, EMBEDDED: True}, "", unknown)
    return _completed(data, schema.root, is_root=True), tuple(unknown)


def as_told(data: dict[str, Any], schema: Schema) -> dict[str, Any]:
    """A stored object: its defaults are those of the version in storage, its fields of this one."""
    data, _ = read(data, schema.stored or schema)
    if schema.stored is not None and not schema.keeps_all:
        data = pruned_as(data, {**schema.root, EMBEDDED: True})
    return data


def undeclared(value: Any, node: Node, path: str = "") -> Iterator[str]:
    """The paths of fields that structs of the schema do not have.

    An object of which no field is named is no struct: what is in it nobody has to declare.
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
    """A value with the fields that its schema has."""
    return _pruned(value, node, "", [])


def completed_as(value: Any, node: Node, *, keeps_nulls: bool = False) -> Any:
    """A value with the defaults of its schema. ``keeps_nulls``: also where null is no value."""
    return _completed(value, node, keeps_nulls)


def _pruned(value: Any, node: Node, path: str, unknown: list[str]) -> Any:
    """Without the fields that the schema does not have."""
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
    """With defaults where nothing is said, or null where that is no value."""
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
