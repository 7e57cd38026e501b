"""API objects as JSON: their structs, the result of each type of patch, and field ownership.

Sources: RFC 7386, RFC 6902, and the documentation of strategic merge patch and Server-Side Apply.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, TypeAlias

from wavetank.model.api.json_text import json_value
from wavetank.model.api.quantity import parse_quantity
from wavetank.model.api.schema.openapi import Field, struct, struct_of

ALLOCATED = "ANY"
"""Stands for a value that the API server chooses."""

Lister: TypeAlias = Callable[[str], Mapping[str, Any]]
"""Returns the objects of a kind that a request can depend on, by name."""

_UNTYPED = Field("")

OwnedPath: TypeAlias = tuple[str, ...]
"""A path in ``fieldsV1``, such as ``("f:spec", "f:replicas")``."""


def at(data: Any, path: str, default: Any = None) -> Any:
    """Return the value at a dotted path, or ``default`` if it is unset."""
    for key in path.split("."):
        data = data.get(key) if hasattr(data, "get") else None
    return default if data is None else data


def copy_of(data: Any) -> Any:
    """Return a deep copy of JSON data."""
    if isinstance(data, dict):
        return {key: copy_of(value) for key, value in data.items()}
    return [copy_of(each) for each in data] if isinstance(data, list) else data


def type_of(obj: Any) -> str:
    """Return the name of an object's struct in the OpenAPI schema, or "" for a custom resource."""
    return struct_of(obj["apiVersion"], obj["kind"]) or ""


def field_of(type: str, key: str) -> Field:
    """Return the schema of a struct's field or of a map's value."""
    if type.startswith("{}"):
        return Field(type[2:])
    return struct(type).get(key, _UNTYPED) if "/" in type else _UNTYPED


def structs_in(data: Any, type: str = "", path: str = "") -> Iterator[tuple[str, str, Any]]:
    """Yield (struct name, path prefix, value) for an object and each struct in it, outermost first.

    The caller may add fields to a struct, which are then visited too.
    """
    type = type or type_of(data)
    if not type:
        yield from structs_in(data["metadata"], "meta/v1/ObjectMeta", "metadata.")
    elif type.startswith(("[]", "{}")):
        for key, item in data.items() if isinstance(data, dict) else enumerate(data):
            yield from structs_in(item, type[2:], f"{path[:-1]}[{key}].")
    elif isinstance(data, dict):
        yield type, path, data
        fields = struct(type)
        for key, value in data.items():
            inner = fields.get(key, _UNTYPED).type
            if "/" in inner and value is not None and key != "managedFields":
                yield from structs_in(value, inner, f"{path}{key}.")


def merge_patched(data: Any, patch: Any, type: str = "") -> Any:
    """Return the result of a merge patch, which is strategic if the struct's ``type`` is given."""
    if not isinstance(patch, dict):
        return patch
    result = dict(data) if isinstance(data, dict) and patch.get("$patch") != "replace" else {}
    for key, value in patch.items():
        field, (directive, _, name) = field_of(type, key), key.partition("/")
        if directive == "$deleteFromPrimitiveList":
            result[name] = [each for each in result.get(name, ()) if each not in value]
        elif value is None:
            result.pop(key, None)
        elif isinstance(value, list) and (field.merge_key or "merge" in field.strategy):
            result[key] = _merged_list(result.get(key) or [], value, field)
        elif not key.startswith("$"):
            result[key] = merge_patched(result.get(key), value, field.type)
    return {key: value for key, value in result.items() if key in patch.get("$retainKeys", result)}


def _merged_list(items: list[Any], patch: list[Any], field: Field) -> list[Any]:
    if not field.merge_key:
        return list(dict.fromkeys((*items, *patch)))
    by_key = {each[field.merge_key]: each for each in items}
    for each in patch:
        key = each[field.merge_key]
        by_key[key] = merge_patched(by_key.get(key), each, field.type[2:])
        if each.get("$patch") == "delete":
            del by_key[key]
    return list(by_key.values())


def json_patched(data: Any, operations: list[Any]) -> Any:
    """Return the result of a JSON patch, or None if it fails. Negative indexes count backwards."""
    data = copy_of(data)

    def locate(pointer: str) -> tuple[Any, Any]:
        parent: Any = [data]
        key: Any = 0
        for part in pointer.split("/")[1:]:
            parent, key = parent[key], part.replace("~1", "/").replace("~0", "~")
            if isinstance(parent, list):
                key = len(parent) if key == "-" else int(key)
        return parent, key

    try:
        for each in operations:
            name, value = each["op"], each.get("value")
            if name in ("copy", "move"):
                parent, key = locate(each["from"])
                value = parent.pop(key) if name == "move" else copy_of(parent[key])
            parent, key = locate(each["path"])
            if name == "test":
                if value != (parent.get(key) if isinstance(parent, dict) else parent[key]):
                    return None
            elif name == "remove":
                del parent[key]
            elif name == "replace" or isinstance(parent, dict):
                parent[key] = value
            else:
                parent.insert(range(len(parent) + 1)[key], value)
    except LookupError:
        return None
    return data


def _paths(tree: Mapping[str, Any], prefix: OwnedPath = ()) -> Iterator[OwnedPath]:
    for key, inner in tree.items():
        yield from _paths(inner, (*prefix, key)) if inner else [(*prefix, key)]


def owned_paths(obj: Any, manager: tuple[str, str, str]) -> tuple[set[OwnedPath], set[OwnedPath]]:
    """Return the paths that a (name, operation, subresource) owns, and those that others own."""
    found: tuple[set[OwnedPath], set[OwnedPath]] = set(), set()
    for each in at(obj, "metadata.managedFields", ()):
        is_other = (each["manager"], each["operation"], each.get("subresource", "")) != manager
        found[is_other].update(_paths(each["fieldsV1"]))
    return found


def owned_value(data: Any, path: OwnedPath) -> Any:
    """Return the value at a path, or None. A final ``.`` stands for the map or item itself."""
    for step in path:
        if data is None or step == ".":
            break
        if step.startswith("f:"):
            data = data.get(step[2:])
        elif step.startswith("v:"):
            data = next((each for each in data if each == json_value(step[2:])), None)
        else:
            key = json_value(step[2:]).items()
            data = next((e for e in data if key <= ({"protocol": "TCP"} | e).items()), None)
    return data


def _merged_by(schema: Any, old: Any, new: Any) -> Any:
    """Merge by a custom resource's schema. Items with the same keys are replaced."""
    if isinstance(new, dict) and isinstance(old, dict):
        return old | {
            k: _merged_by(at(schema, f"properties.{k}", {}), old.get(k), v) for k, v in new.items()
        }
    if old and schema.get("x-kubernetes-list-type") in ("set", "map"):
        keys = schema.get("x-kubernetes-list-map-keys")
        return list({str([*map(e.get, keys)] if keys else e): e for e in (*old, *new)}.values())
    return new


def applied(old: Any, body: Any, manager: tuple[str, str, str], schema: Any = None) -> Any:
    """Return the result of an apply: it also removes what only its manager owned and now omits."""
    result = copy_of(
        _merged_by(schema, old, body) if schema else merge_patched(old, body, type_of(body))
    )
    own, foreign = owned_paths(old, manager)
    for path in sorted(own - foreign):
        path = path[:-1] if path[-1] == "." else path
        parent, value = owned_value(result, path[:-1]), owned_value(result, path)
        is_shared = any(each[: len(path)] == path for each in foreign)
        if value is not None and owned_value(body, path) is None and not is_shared:
            del parent[parent.index(value) if isinstance(parent, list) else path[-1][2:]]
    return result


def by_struct(table: Mapping[str, Mapping[str, Any]]) -> dict[str, dict[str, Any]]:
    """Index a table, whose keys list several struct names, by each of those names."""
    found: dict[str, dict[str, Any]] = {}
    for names, entries in table.items():
        for name in names.split():
            found.setdefault(name, {}).update(entries)
    return found


def amount(quantity: Any) -> int:
    """Return a quantity in thousandths."""
    return parse_quantity(str(quantity), 1000)


def differences(expected: Any, found: Any, field: Field, path: str = "") -> Iterator[str]:
    """Describe each difference. In a struct, an unset field equals its zero value.

    The order of a list counts unless patches merge it.
    """
    if expected == found or (expected == ALLOCATED and found):
        return
    type = field.type
    if isinstance(expected, dict | None) and isinstance(found, dict | None):
        for key in sorted({*(expected or ()), *(found or ())}):
            one, other = (expected or {}).get(key), (found or {}).get(key)
            if one or other or "/" not in type:
                yield from differences(one, other, field_of(type, key), f"{path}.{key}")
    elif isinstance(expected, list) and isinstance(found, list) and len(expected) == len(found):
        if type.endswith("/MetricSpec"):  # autoscaling/v1 moves the CPU target to the end
            field = Field(type, merge_key="type")
        if field.merge_key or "merge" in field.strategy:
            expected, found = (
                sorted(items, key=lambda each: at(each, field.merge_key, each))
                for items in (expected, found)
            )
        for index, pair in enumerate(zip(expected, found, strict=True)):
            yield from differences(*pair, Field(type[2:]), f"{path}[{index}]")
    elif type != "quantity" or None in (expected, found) or amount(expected) != amount(found):
        yield f"{path[1:]} is {found!r:.100}; expected {expected!r:.100}"
