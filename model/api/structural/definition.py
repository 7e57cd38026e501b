"""Whether the schema of a CustomResourceDefinition is one that the API server takes.

Models ``schema/validation.go`` and ``apis/apiextensions/validation`` of apiextensions-apiserver.
Rules of this file: a schema is *structural*: it says of every value what it is, and what it says in
``allOf``, ``anyOf``, ``oneOf`` and ``not`` is about values alone. Where all versions have the same
schema, the real server tells its faults as if it stood above them, and so does this.
Left out: whether a pattern is one in Go.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.model.api.causes import FORBIDDEN, INVALID, REQUIRED, Cause
from wavetank.model.api.codec import same_json
from wavetank.model.api.custom import CustomResourceDefinition
from wavetank.model.api.label_validation import among
from wavetank.model.api.structural.checking import check
from wavetank.model.api.structural.naming import names_are_good
from wavetank.model.api.structural.reading import completed_as, pruned_as
from wavetank.model.api.structural.schema import INT_OR_STRING, PRESERVES, Node
from wavetank.model.api.wire import thaw

Causes = Iterator[Cause]

DEPTH_LIMIT = 100
"""Schemas within each other; the real server has no such limit but that of its memory."""


def definition(obj: CustomResourceDefinition) -> Causes:
    """What is wrong with a CustomResourceDefinition."""
    yield from names_are_good(obj)
    if "validation" not in obj.spec.rest and obj.rest.get("apiVersion") != _OLD:
        yield from schemas(obj)


_OLD = "apiextensions.k8s.io/v1beta1"
"""The version in which schemas did not have to be structural, nor to be there."""


def schemas(definition: CustomResourceDefinition) -> Causes:
    """What is wrong with the schemas of a definition."""
    spec = definition.spec
    if spec.rest.get("preserveUnknownFields") is True:
        what = "must be false in order to use defaults in the schema"
        yield Cause("spec.preserveUnknownFields", INVALID, what)
    found = [thaw(version.rest.get("schema")) or {} for version in spec.versions]
    for number, each in enumerate(found):
        at = f"spec.versions[{number}].schema.openAPIV3Schema"
        root = each.get("openAPIV3Schema")
        if root is None:
            yield Cause(at, REQUIRED, "schemas are required")
        elif all(same_json(each, other) for other in found):
            if not number:
                yield from _root(root, "spec.validation.openAPIV3Schema")
        else:
            yield from _root(root, at)


_TYPES = ("array", "boolean", "integer", "number", "object", "string")


def _root(node: Node, path: str) -> Causes:
    if node.get("type") not in (None, "object"):
        yield Cause(f"{path}.type", INVALID, "must be object at the root")
    yield from _node(node, path, 0)


def _node(node: Any, path: str, depth: int) -> Causes:
    """What is wrong with the schema of one value, and of what is inside of it."""
    if not isinstance(node, Mapping) or depth > DEPTH_LIMIT:
        yield Cause(path, INVALID, f"expected a schema, at most {DEPTH_LIMIT} within each other")
        return
    if not isinstance(node.get("type") or "", str):
        yield Cause(f"{path}.type", INVALID, "must be a string")
        return
    free = node.get(PRESERVES) or node.get(INT_OR_STRING)
    if not node.get("type") and not free:
        where = "at the root" if not depth else "for specified object fields"
        yield Cause(f"{path}.type", REQUIRED, f"must not be empty {where}")
    if node.get(INT_OR_STRING) and node.get("type"):
        yield Cause(f"{path}.type", FORBIDDEN, f"must be empty if {INT_OR_STRING} is true")
    yield from among(node.get("type") or None, _TYPES, f"{path}.type")
    if node.get(PRESERVES) is False:
        yield Cause(f"{path}.{PRESERVES}", INVALID, "expected true, or nothing")
    if node.get("uniqueItems"):
        what = "uniqueItems cannot be set to true since the runtime complexity becomes quadratic"
        yield Cause(f"{path}.uniqueItems", FORBIDDEN, what)
    causes = [*_inside(node, path, depth), *_list(node, path)]
    yield from causes
    if node.get("default") is not None and not causes:
        yield from _default(node, path)


def _inside(node: Node, path: str, depth: int) -> Causes:
    fields, others, items = (
        node.get(key) for key in ("properties", "additionalProperties", "items")
    )
    for name, inside in (fields or {}).items():
        yield from _node(inside, f"{path}.properties[{name}]", depth + 1)
    if others is False:
        what = "must not be false"
        yield Cause(f"{path}.additionalProperties", FORBIDDEN, what)
    elif others is not None:
        if fields:
            what = "additionalProperties and properties are mutual exclusive"
            yield Cause(f"{path}.additionalProperties", FORBIDDEN, what)
        if others is not True:
            yield from _node(others, f"{path}.additionalProperties", depth + 1)
    if isinstance(items, list):
        what = "items must be a schema object and not an array"
        yield Cause(f"{path}.items", FORBIDDEN, what)
    elif items is not None:
        yield from _node(items, f"{path}.items", depth + 1)
    elif node.get("type") == "array":
        yield Cause(f"{path}.items", REQUIRED, "must be specified")
    for key in ("allOf", "anyOf", "oneOf", "not"):
        given = node.get(key)
        for number, each in enumerate(given if isinstance(given, list) else [given]):
            at = f"{path}.{key}" if key == "not" else f"{path}.{key}[{number}]"
            if each is not None:
                yield from _of_values(each, node, at, depth + 1)


_NOT_OF_VALUES = ("type", "default", "additionalProperties", "nullable", "description", "title")


def _of_values(node: Any, around: Node, path: str, depth: int) -> Causes:
    """What stands in ``allOf`` and the like says nothing that only the schema around it may."""
    if not isinstance(node, Mapping) or depth > DEPTH_LIMIT:
        yield Cause(path, INVALID, f"expected a schema, at most {DEPTH_LIMIT} within each other")
        return
    for key in _NOT_OF_VALUES:
        is_type = key == "type" and around.get(INT_OR_STRING)
        if node.get(key) and not is_type:
            yield Cause(f"{path}.{key}", FORBIDDEN, "must be empty to be structural")
    for name, inside in (node.get("properties") or {}).items():
        at = f"{path}.properties[{name}]"
        known = (around.get("properties") or {}).get(name)
        if known is None:
            what = f"because it is defined in {path}.properties[{name}]"
            yield Cause(at, REQUIRED, what)
        yield from _of_values(inside, known or {}, at, depth + 1)
    items = node.get("items")
    if items is not None:
        yield from _of_values(items, around.get("items") or {}, f"{path}.items", depth + 1)
    for key in ("allOf", "anyOf", "oneOf", "not"):
        given = node.get(key)
        for each in given if isinstance(given, list) else [given]:
            if each is not None:
                yield from _of_values(each, around, f"{path}.{key}", depth + 1)


def _list(node: Node, path: str) -> Causes:
    """A list that is a map has keys, and its items have them."""
    of_keys, of_type = "x-kubernetes-list-map-keys", "x-kubernetes-list-type"
    keys, type, items = node.get(of_keys) or (), node.get(of_type), node.get("items")
    yield from among(type, ("atomic", "set", "map"), f"{path}.{of_type}")
    if type is not None and node.get("type") != "array":
        reason = INVALID if node.get("type") else REQUIRED
        yield Cause(f"{path}.type", reason, f"expected array, since it has an {of_type}")
    if type != "map":
        if keys:
            reason = REQUIRED if type is None else INVALID
            yield Cause(f"{path}.{of_type}", reason, f"expected map, since it has {of_keys}")
        return
    if not keys:
        yield Cause(f"{path}.{of_keys}", REQUIRED, f"must be set if {of_type} is map")
    if not isinstance(items, Mapping):
        yield Cause(f"{path}.items", REQUIRED, f"must be set if {of_type} is map")
    elif items.get("type") != "object":
        yield Cause(f"{path}.items.type", INVALID, f"must be object if {of_type} is map")
    else:
        for number, key in enumerate(keys):
            field = (items.get("properties") or {}).get(key)
            if not isinstance(field, Mapping) or key in keys[:number]:
                yield Cause(f"{path}.{of_keys}", INVALID, "expected fields of its items, each once")
            elif "default" not in field and key not in (items.get("required") or ()):
                what = "a key of the list is required, or has a default"
                yield Cause(f"{path}.items.properties[{key}].default", REQUIRED, what)


def _default(node: Node, path: str) -> Causes:
    """A default is a value that the schema takes, all of it."""
    default = node["default"]
    if not same_json(pruned_as(default, node), default):
        yield Cause(f"{path}.default", INVALID, "must not have unknown fields")
    for cause in check(completed_as(default, node), node, f"{path}.default"):
        yield Cause(cause.field, cause.reason, cause.message)
