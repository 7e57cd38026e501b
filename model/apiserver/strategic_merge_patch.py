"""Strategic merge patches: merge patches that know which lists are maps.

Models apimachinery/pkg/util/strategicpatch and the ``patchMergeKey`` and ``patchStrategy`` of the
published schema. Rules of this file: a patch is an object like the one it changes, with directives:

- ``$patch: replace`` in an object: it is taken as it is; ``delete``: nothing is left of it
- ``$patch: delete`` in an item of a list: the item with that merge key goes; ``replace``: the
  other items of the patch are the list
- ``$retainKeys``: fields that are not named there go (for unions, such as a volume's source)
- ``$deleteFromPrimitiveList/FIELD``: these values go from the list
- ``$setElementOrder/FIELD``: the order of the list's items, by merge key

The result shares nothing with what went in.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable
from typing import Any, TypeAlias

from wavetank.model.api.causes import words
from wavetank.model.api.schema.openapi import Field, struct
from wavetank.model.api.wire import freeze
from wavetank.model.apiserver.json_patch import copied
from wavetank.model.apiserver.unpatchable import malformed, unexpected

Json: TypeAlias = Any
Object: TypeAlias = "dict[str, Json]"

DIRECTIVE = "$patch"
RETAIN = "$retainKeys"
DELETE = "$deleteFromPrimitiveList/"
ORDER = "$setElementOrder/"


def strategic_merge_patch(data: Object, patch: Json, struct: str) -> Object:
    """The object with the patch merged into it, by the schema of its struct.

    ``struct``: its name in the tables (``apps/v1/Deployment``). Raises ``Unpatchable``.
    """
    if not isinstance(patch, dict | None):
        raise malformed("invalid JSON document")
    return _merge(copied(data), copied(patch or {}), struct)


def _merge(current: Object, patch: Object, type: str) -> Object:
    """Both belong to this function by now."""
    if DIRECTIVE in patch:
        return _directed(patch)
    _retain(current, patch)
    for directive, of in ((DELETE, "primitive"), (ORDER, "setElementOrder")):
        if directive.rstrip("/") in patch:
            raise malformed(f"invalid patch format of {of} list")
    orders = {key: patch.pop(key) for key in list(patch) if key.startswith(ORDER)}
    for key, order in orders.items():
        _merge_in_order(current, patch, key.removeprefix(ORDER), order, type)
    for key, value in patch.items():
        if key.startswith(DELETE):
            _delete_values(current, key.removeprefix(DELETE), value)
            continue
        has = current.get(key)
        if isinstance(has, dict) and isinstance(value, dict):
            field = _field(type, key)
            replaced = "replace" in field.strategy
            current[key] = value if replaced else _merge(has, value, field.type)
        elif isinstance(has, list) and isinstance(value, list):
            current[key] = _merge_lists(has, value, _field(type, key))
        elif value is None or _is_directed(value):
            current.pop(key, None)
        else:
            current[key] = _anew(value)
    return current


def _field(type: str, key: str) -> Field:
    """What the schema says of the field; of a map's values, what it says of all of them."""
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
    """What the patch gives to a place where nothing was: no nulls, nothing with a ``$patch``.

    Release 1.20 left nulls in (a label null became one without a value).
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
    has = current.get(key)
    if values is None:
        current.pop(key, None)
    elif isinstance(has, list) and isinstance(values, list):
        _types_of([*has, *values])
        gone = _places(values, "")
        current[key] = [item for item in has if _mark(item, "") not in gone]


def _merge_lists(has: list[Json], patch: list[Json], field: Field) -> list[Json]:
    if "merge" not in field.strategy:
        return patch
    if dict not in _types_of([*has, *patch]):
        merged = list({_mark(item, ""): item for item in [*has, *patch]}.values())
        return _ordered(merged, patch, has, "")
    key = field.merge_key
    has, patch = _without_special_items(has, patch, key)
    merged = list(has)
    places = _places(merged, key)
    for item in patch:
        at = places.setdefault(_mark(item, key), len(merged))
        if at == len(merged):
            merged.append(copied(item))
        else:
            merged[at] = _merge(merged[at], copied(item), field.type.removeprefix("[]"))
    return _ordered(merged, patch, has, key)


def _types_of(items: list[Json]) -> set[type]:
    """Of the items of lists that are merged: at most one."""
    types = set(map(type, items))
    if len(types) > 1:
        raise unexpected("list element types are not identical")
    return types


def _without_special_items(
    has: list[Json], patch: list[Json], key: str
) -> tuple[list[Json], list[Json]]:
    """The list after the items of the patch that are directives, and the patch's other items."""
    plain = [item for item in patch if DIRECTIVE not in item]
    replaces = False
    gone = set()
    for item in patch:
        directive = item.get(DIRECTIVE, "")
        if directive == "delete":
            gone.add(_mark(item, key))
        elif directive == "replace":
            replaces = True
        elif directive == "merge":
            raise unexpected("merging lists cannot yet be specified in the patch")
        elif DIRECTIVE in item:
            raise unexpected(f"unknown patch type: {words(directive)}")
    if replaces:
        return plain, []
    return [item for item in has if _mark(item, key) not in gone] if gone else has, plain


def _mark(item: Json, key: str) -> Hashable:
    """What tells an item of a list from others: its merge key, or itself when there is none."""
    if key:
        if not isinstance(item, dict):
            raise unexpected(f"expected an object, found {words(item)}")
        if key not in item:
            raise unexpected(f"an item of the list does not contain declared merge key: {key}")
        item = item[key]
    return type(item).__name__, freeze(item)


def _places(items: list[Json], key: str) -> dict[Hashable, int]:
    """Where each item of a list stands, the first of equal ones."""
    places: dict[Hashable, int] = {}
    for number, item in enumerate(items):
        places.setdefault(_mark(item, key), number)
    return places


# -- their order ----------------------------------------------------------------------------------


def _merge_in_order(current: Object, patch: Object, key: str, order: Json, type: str) -> None:
    """Merge the list ``key`` of the patch, if there is one, and put the items in that order."""
    has, given = current.get(key, []), patch.get(key, [])
    for each in (order, has, given):
        if not isinstance(each, list):
            raise unexpected(f"expected a list as {key}, found {words(each)}")
    field = _field(type, key)
    if not field.type.startswith("[]"):
        raise unexpected(f"expected a list after {ORDER}, found {key}")
    _check_order(given, order, field.merge_key)
    merged = has
    if key in patch:
        del patch[key]
        if not has and not given:
            raise unexpected("no elements in any of the given slices")
        merged = _merge_lists(has, given, field) if has else _anew(given)
    if has or given:
        current[key] = _ordered(merged, order, has, field.merge_key)


def _check_order(patch: list[Json], order: list[Json], key: str) -> None:
    """What the patch has of the list stands in the list of the order too, in that order."""
    if not order:
        return
    left = iter([_mark(item, key) for item in order])
    for item in patch:
        if not _is_directed(item) and _mark(item, key) not in left:
            raise unexpected("The order in patch list doesn't match $setElementOrder list")


def _ordered(merged: list[Json], first: list[Json], has: list[Json], key: str) -> list[Json]:
    """Merged items in order: that of ``first`` for those in it, that of the old list for others.

    The others come before an item of ``first`` only if they did so in the old list; so what a
    patch adds stands in front.
    """
    asked, old = _places(first, key), _places(has, key)
    marked = [(_mark(item, key), item) for item in merged]
    told = sorted(((asked[mark], mark, item) for mark, item in marked if mark in asked), key=_first)
    others = [(old.get(mark, len(has)), item) for mark, item in marked if mark not in asked]
    others.sort(key=_first)
    out: list[Json] = []
    left = deque(others)
    for _, mark, item in told:
        while left and mark in old and left[0][0] < old[mark]:
            out.append(left.popleft()[1])
        out.append(item)
    return out + [item for _, item in left]


def _first(pair: tuple[Any, ...]) -> int:
    place: int = pair[0]
    return place
