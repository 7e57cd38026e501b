"""Strategic merge patch: a merge patch that merges lists by their merge keys.

Models apimachinery/pkg/util/strategicpatch and the ``patchMergeKey`` and ``patchStrategy`` of the
published schema. A patch has the structure of the target object, plus these directives:

- ``$patch: replace`` in an object replaces the object; ``delete`` empties it.
- ``$patch: delete`` in a list item removes the item with that merge key; ``replace`` replaces the
  list with the patch's other items.
- ``$retainKeys`` removes the fields not listed (for unions, such as a volume's source).
- ``$deleteFromPrimitiveList/FIELD`` removes these values from the list.
- ``$setElementOrder/FIELD`` sets the order of the list's items, by merge key.

The result shares no data with the input.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable
from typing import Any, TypeAlias

from wavetank.model.api.causes import words
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.schema.openapi import Field, struct
from wavetank.model.apiserver.json_patch import copied
from wavetank.model.apiserver.patch_errors import malformed, unexpected

Json: TypeAlias = Any
Object: TypeAlias = "dict[str, Json]"

DIRECTIVE = "$patch"
RETAIN = "$retainKeys"
DELETE = "$deleteFromPrimitiveList/"
ORDER = "$setElementOrder/"


def strategic_merge_patch(data: Object, patch: Json, struct: str) -> Object:
    """Apply a strategic merge patch to the object. Raises ``Unpatchable``.

    ``struct`` is the object's type name in the schema tables, such as ``apps/v1/Deployment``.
    """
    if not isinstance(patch, dict | None):
        raise malformed("invalid JSON document")
    return _merge(copied(data), copied(patch or {}), struct)


def _merge(current: Object, patch: Object, type: str) -> Object:
    """Merge ``patch`` into ``current``. Both are private copies and may be modified."""
    if DIRECTIVE in patch:
        return _directed(patch)
    _retain(current, patch)
    for directive, label in ((DELETE, "primitive"), (ORDER, "setElementOrder")):
        if directive.rstrip("/") in patch:
            raise malformed(f"invalid patch format of {label} list")
    orders = {key: patch.pop(key) for key in list(patch) if key.startswith(ORDER)}
    for key, order in orders.items():
        _merge_in_order(current, patch, key.removeprefix(ORDER), order, type)
    for key, value in patch.items():
        if key.startswith(DELETE):
            _delete_values(current, key.removeprefix(DELETE), value)
            continue
        existing = current.get(key)
        if isinstance(existing, dict) and isinstance(value, dict):
            field = _field(type, key)
            replaced = "replace" in field.strategy
            current[key] = value if replaced else _merge(existing, value, field.type)
        elif isinstance(existing, list) and isinstance(value, list):
            current[key] = _merge_lists(existing, value, _field(type, key))
        elif value is None or _is_directed(value):
            current.pop(key, None)
        else:
            current[key] = _anew(value)
    return current


def _field(type: str, key: str) -> Field:
    """Return the schema of a struct's field or, for a map, the schema of its values."""
    if type.startswith("{}"):
        return Field(type.removeprefix("{}"))
    field = struct(type).get(key) if "/" in type else None
    if field is None:
        raise unexpected(f'unable to find api field in struct {type} for the json field "{key}"')
    return field


def _directed(patch: Object) -> Object:
    directive = patch.pop(DIRECTIVE)
    if directive == "replace":
        return patch
    if directive == "delete":
        return {}
    raise unexpected(f"unknown patch type: {words(directive)}")


def _retain(current: Object, patch: Object) -> None:
    if RETAIN not in patch:
        return
    retained = patch.pop(RETAIN)
    if not isinstance(retained, list):
        raise malformed("invalid patch format of retainKeys")
    for key, value in patch.items():
        if value is not None and not key.startswith((DELETE, ORDER)) and key not in retained:
            raise malformed("invalid patch format of retainKeys")
    for key in list(current):
        if key not in retained:
            del current[key]


def _anew(value: Json) -> Json:
    """Return a newly added value without its nulls and without anything that has a ``$patch``.

    Release 1.20 keeps the nulls, so a null label becomes a label with an empty value.
    """
    if isinstance(value, dict):
        return {
            key: _anew(item)
            for key, item in value.items()
            if item is not None and not _is_directed(item)
        }
    if isinstance(value, list):
        return [_anew(item) for item in value if not _is_directed(item)]
    return value


def _is_directed(value: Json) -> bool:
    return isinstance(value, dict) and DIRECTIVE in value


# -- lists ----------------------------------------------------------------------------------------


def _delete_values(current: Object, key: str, values: Json) -> None:
    existing = current.get(key)
    if values is None:
        current.pop(key, None)
    elif isinstance(existing, list) and isinstance(values, list):
        _types_of([*existing, *values])
        deleted = _places(values, "")
        current[key] = [item for item in existing if _mark(item, "") not in deleted]


def _merge_lists(existing: list[Json], patch: list[Json], field: Field) -> list[Json]:
    if "merge" not in field.strategy:
        return patch
    if dict not in _types_of([*existing, *patch]):
        merged = list({_mark(item, ""): item for item in [*existing, *patch]}.values())
        return _ordered(merged, patch, existing, "")
    key = field.merge_key
    existing, patch = _without_special_items(existing, patch, key)
    merged = list(existing)
    places = _places(merged, key)
    for item in patch:
        at = places.setdefault(_mark(item, key), len(merged))
        if at == len(merged):
            merged.append(copied(item))
        else:
            merged[at] = _merge(merged[at], copied(item), field.type.removeprefix("[]"))
    return _ordered(merged, patch, existing, key)


def _types_of(items: list[Json]) -> set[type]:
    """Return the item types of the lists being merged. Raises if there is more than one."""
    types = set(map(type, items))
    if len(types) > 1:
        raise unexpected("list element types are not identical")
    return types


def _without_special_items(
    existing: list[Json], patch: list[Json], key: str
) -> tuple[list[Json], list[Json]]:
    """Apply the patch's directive items to the list; return it and the remaining patch items."""
    plain = [item for item in patch if DIRECTIVE not in item]
    replaces = False
    deleted = set()
    for item in patch:
        directive = item.get(DIRECTIVE, "")
        if directive == "delete":
            deleted.add(_mark(item, key))
        elif directive == "replace":
            replaces = True
        elif directive == "merge":
            raise unexpected("merging lists cannot yet be specified in the patch")
        elif DIRECTIVE in item:
            raise unexpected(f"unknown patch type: {words(directive)}")
    if replaces:
        return plain, []
    return [
        item for item in existing if _mark(item, key) not in deleted
    ] if deleted else existing, plain


def _mark(item: Json, key: str) -> Hashable:
    """Return a list item's identity: its merge key value, or the item itself if there is no key."""
    if key:
        if not isinstance(item, dict):
            raise unexpected(f"expected an object, found {words(item)}")
        if key not in item:
            raise unexpected(f"an item of the list does not contain declared merge key: {key}")
        item = item[key]
    return type(item).__name__, freeze(item)


def _places(items: list[Json], key: str) -> dict[Hashable, int]:
    """Return the index of each list item by identity; for duplicates, the first index."""
    places: dict[Hashable, int] = {}
    for number, item in enumerate(items):
        places.setdefault(_mark(item, key), number)
    return places


# -- list order -----------------------------------------------------------------------------------


def _merge_in_order(current: Object, patch: Object, key: str, order: Json, type: str) -> None:
    """Merge the patch's list ``key``, if present, and sort the items according to ``order``."""
    existing, given = current.get(key, []), patch.get(key, [])
    for each in (order, existing, given):
        if not isinstance(each, list):
            raise unexpected(f"expected a list as {key}, found {words(each)}")
    field = _field(type, key)
    if not field.type.startswith("[]"):
        raise unexpected(f"expected a list after {ORDER}, found {key}")
    _check_order(given, order, field.merge_key)
    merged = existing
    if key in patch:
        del patch[key]
        if not existing and not given:
            raise unexpected("no elements in any of the given slices")
        merged = _merge_lists(existing, given, field) if existing else _anew(given)
    if existing or given:
        current[key] = _ordered(merged, order, existing, field.merge_key)


def _check_order(patch: list[Json], order: list[Json], key: str) -> None:
    """Check that the patch's items appear in ``$setElementOrder``, in the same order."""
    if not order:
        return
    left = iter([_mark(item, key) for item in order])
    for item in patch:
        if not _is_directed(item) and _mark(item, key) not in left:
            raise unexpected("The order in patch list doesn't match $setElementOrder list")


def _ordered(merged: list[Json], first: list[Json], existing: list[Json], key: str) -> list[Json]:
    """Sort merged items by their order in ``first``, and the rest by their order in the old list.

    An item that is not in ``first`` precedes one that is only if it did so in the old list. Items
    that a patch adds therefore come first.
    """
    requested, old = _places(first, key), _places(existing, key)
    marked = [(_mark(item, key), item) for item in merged]
    ordered = sorted(
        ((requested[mark], mark, item) for mark, item in marked if mark in requested), key=_first
    )
    others = [
        (old.get(mark, len(existing)), item) for mark, item in marked if mark not in requested
    ]
    others.sort(key=_first)
    out: list[Json] = []
    remaining = deque(others)
    for _, mark, item in ordered:
        while remaining and mark in old and remaining[0][0] < old[mark]:
            out.append(remaining.popleft()[1])
        out.append(item)
    return out + [item for _, item in remaining]


def _first(pair: tuple[Any, ...]) -> int:
    place: int = pair[0]
    return place
