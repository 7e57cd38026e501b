"""JSON Patch (RFC 6902), as the API server implements it.

Follows evanphx/json-patch version 4, with the API server's options, where it differs from the RFC:
``replace`` adds a missing object field, negative indices (``-1``) are accepted, and the only
operation allowed on the root is ``replace``. The result shares no data with the input.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any, TypeAlias

from wavetank.model.api.causes import words
from wavetank.model.api.codec import same_json
from wavetank.model.api.json_text import json_text
from wavetank.model.apiserver.patch_errors import inapplicable, malformed, too_large

OPERATIONS_LIMIT = 10_000
"""Maximum number of operations in a patch."""

COPIED_LIMIT = 3 * 1024 * 1024
"""Maximum number of bytes of JSON that a patch's ``copy`` operations may add."""

DEPTH_LIMIT = 100
"""Maximum nesting depth of objects and lists in the result."""

Json: TypeAlias = Any
Container: TypeAlias = "dict[str, Json] | list[Json]"


def json_patch(data: dict[str, Json], operations: Json) -> dict[str, Json]:
    """Return the object with the operations applied in order. Raises ``Unpatchable``."""
    if operations is None:
        operations = []
    if not isinstance(operations, list):
        raise malformed(f"expected a list of operations, found {words(operations)}")
    operations = list(map(_decoded, operations))
    if len(operations) > OPERATIONS_LIMIT:
        message = f"The allowed maximum operations in a JSON patch is {OPERATIONS_LIMIT}"
        raise too_large(f"{message}, got {len(operations)}")
    patched: dict[str, Json] = copied(data)
    try:
        _operate(patched, operations)
    except RecursionError:
        raise inapplicable("the patch nests the object too deeply") from None
    check_depth(patched)
    return patched


def _decoded(operation: Json) -> dict[str, Json]:
    """Return the operation with ``op``, ``path`` and ``from`` as strings; null counts as unset."""
    if not isinstance(operation, dict | None):
        raise malformed(f"expected an operation, found {words(operation)}")
    fields = {key: value for key, value in (operation or {}).items() if value is not None}
    for key in ("op", "path", "from"):
        if not isinstance(fields.setdefault(key, ""), str):
            raise malformed(f"expected a string for {key}, found {words(fields[key])}")
    return fields


def _operate(document: dict[str, Json], operations: list[dict[str, Json]]) -> None:
    copies = 0
    for operation in operations:
        name, whole = operation["op"], operation.get("value")
        if name == "replace" and not operation["path"] and isinstance(whole, dict):
            document.clear()
            document.update(copied(whole))
            continue
        act = _OPERATIONS.get(name)
        if act is None:
            raise inapplicable(f"unknown patch operation {words(name)}")
        added = act(document, operation)
        copies += added or 0
        if copies > COPIED_LIMIT:
            raise inapplicable(
                f"copy operations add {copies} bytes; the limit is {COPIED_LIMIT} bytes"
            )


def copied(value: Json) -> Json:
    """Return a deep copy of a JSON value."""
    if isinstance(value, dict):
        return {key: copied(item) for key, item in value.items()}
    if isinstance(value, list):
        return [copied(item) for item in value]
    return value


def check_depth(value: Json) -> None:
    """Raise ``Unpatchable`` if the value is nested more deeply than ``DEPTH_LIMIT``."""
    inside = [value]
    for _ in range(DEPTH_LIMIT + 1):
        inside = [
            item
            for each in inside
            if isinstance(each, dict | list)
            for item in (each.values() if isinstance(each, dict) else each)
        ]
    if inside:
        raise malformed(f"the value is nested more than {DEPTH_LIMIT} levels deep")


# -- operations, which modify a private copy of the document --------------------------------------


def _add(document: Container, operation: Mapping[str, Json]) -> None:
    _put(*_place(document, operation, "path"), copied(operation.get("value")))


def _remove(document: Container, operation: Mapping[str, Json]) -> None:
    _take(*_place(document, operation, "path"))


def _replace(document: Container, operation: Mapping[str, Json]) -> None:
    container, key = _place(document, operation, "path")
    value = copied(operation.get("value"))
    if isinstance(container, dict):
        container[key] = value
    else:
        container[_index(container, key)] = value


def _move(document: Container, operation: Mapping[str, Json]) -> None:
    value = _take(*_place(document, operation, "from"))
    _put(*_place(document, operation, "path"), value)


def _copy(document: Container, operation: Mapping[str, Json]) -> int:
    value = _look(*_place(document, operation, "from"))
    _put(*_place(document, operation, "path"), copied(value))
    return len(json_text(value).encode("utf-8", "surrogatepass"))


def _test(document: Container, operation: Mapping[str, Json]) -> None:
    found = _look(*_place(document, operation, "path"))
    if not same_json(found, operation.get("value")):
        raise inapplicable(f"testing value {operation['path']} failed: found {words(found)}")


_OPERATIONS: Mapping[str, Callable[[Container, Mapping[str, Json]], int | None]] = {
    "add": _add,
    "remove": _remove,
    "replace": _replace,
    "move": _move,
    "copy": _copy,
    "test": _test,
}


# -- locations: a container and a key in it -------------------------------------------------------


def _place(document: Container, operation: Mapping[str, Json], which: str) -> tuple[Container, str]:
    """Resolve the JSON pointer (RFC 6901) in ``operation[which]``; its last key need not exist."""
    pointer = operation[which]
    _, *keys = (part.replace("~1", "/").replace("~0", "~") for part in pointer.split("/"))
    if not keys:
        raise inapplicable(f"expected a pointer like /metadata/labels, found {words(pointer)}")
    for key in keys[:-1]:
        inside = _look(document, key)
        if not isinstance(inside, dict | list):
            raise inapplicable(f"doc is missing path: {pointer}")
        document = inside
    return document, keys[-1]


def _look(container: Container, key: str) -> Json:
    if isinstance(container, dict):
        return container.get(key)
    return container[_index(container, key)]


def _put(container: Container, key: str, value: Json) -> None:
    if isinstance(container, dict):
        container[key] = value
    elif key == "-":
        container.append(value)
    else:
        container.insert(_index(container, key, room=1), value)


def _take(container: Container, key: str) -> Json:
    if isinstance(container, list):
        return container.pop(_index(container, key))
    if key not in container:
        raise inapplicable(f"Unable to remove nonexistent key: {words(key)}")
    return container.pop(key)


_INDEX = re.compile(r"[+-]?[0-9]{1,18}\Z")


def _index(items: list[Json], key: str, room: int = 0) -> int:
    """Parse a key as an index into a list that has ``room`` extra positions at its end."""
    places = len(items) + room
    index = int(key) if _INDEX.match(key) else places
    if not -places <= index < places:
        raise inapplicable(f"Unable to access invalid index: {words(key)}")
    return index % places
