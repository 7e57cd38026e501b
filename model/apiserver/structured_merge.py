"""Schema-aware operations on JSON objects: field sets, comparison, merging and removal.

Models the typed values of structured-merge-diff. Functions take and return JSON data, and a result
may share parts with its input. Null is an ordinary value. A list item whose keys cannot be
determined has no path element and is treated as part of the list itself.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.api.codec import same_json
from wavetank.model.api.schema.merge_schema import Shape
from wavetank.model.apiserver.field_paths import (
    MEMBER,
    Fields,
    Path,
    Tree,
    element_of_keys,
    element_of_value,
    text_of,
)
from wavetank.model.values import frozen

ABSENT = object()
"""Sentinel for a part that one of two compared objects lacks."""


def element_of(item: Any, shape: Shape) -> str | None:
    """Return the path element that identifies a list item, or None if it has none."""
    if not shape.list_keys:
        return None if isinstance(item, dict | list | None) else element_of_value(item)
    if not isinstance(item, dict):
        return None
    item_shape = shape.inside()
    keys = {key: item.get(key, item_shape.default_of(key)) for key in shape.list_keys}
    present = {key: value for key, value in keys.items() if value is not None}
    return element_of_keys(present) if present else None


def parts(value: Any, shape: Shape) -> dict[str, Any] | None:
    """Return the value's children by path element, or None if the value is a leaf or atomic.

    List items with the same element are grouped into one tuple.
    """
    if isinstance(value, dict):
        return None if shape.is_atomic else {f"f:{name}": item for name, item in value.items()}
    if isinstance(value, list) and shape.list_keys is not None:
        found: dict[str | None, list[Any]] = {}
        for item in value:
            found.setdefault(element_of(item, shape), []).append(item)
        return {key: tuple(same) if same[1:] else same[0] for key, same in found.items() if key}
    return None


def indistinct(value: Any, shape: Shape, path: Path = ()) -> Iterator[str]:
    """Yield an error, with the list's path, for each list item with missing or duplicate keys."""
    if isinstance(value, list) and shape.list_keys is not None:
        seen = set()
        for number, item in enumerate(value):
            element = element_of(item, shape)
            if element is None:
                keys = ", ".join(shape.list_keys)
                yield f"{text_of(path)}: element {number} has none of its keys: {keys}"
            elif element in seen:
                yield f"{text_of(path)}: duplicate entries for key {text_of((element,))}"
            seen.add(element)
    for element, item in (parts(value, shape) or {}).items():
        yield from indistinct(item, shape_at(shape, element), (*path, element))


def shape_at(shape: Shape, element: str) -> Shape:
    """Return the shape of the child at a path element."""
    return shape.inside(element[2:] if element.startswith("f:") else "")


def is_named(shape: Shape, element: str) -> bool:
    """Return whether the element is a struct field, as opposed to a map entry or a list item."""
    return shape.has_field(element.removeprefix("f:"))


# -- field sets -----------------------------------------------------------------------------------


def fields_of(value: Any, shape: Shape) -> Fields:
    """Return the fields that a manager owns after applying this value."""
    return frozenset(_fields_of(value, shape, ()))


def _fields_of(value: Any, shape: Shape, path: Path) -> Iterator[Path]:
    inside = parts(value, shape)
    if inside is None:
        yield path
        return
    for element, item in inside.items():
        below = (*path, element)
        yield from _fields_of(item, shape_at(shape, element), below)
        if not is_named(shape, element) or item == {}:
            yield below


def with_named(fields: Fields, shape: Shape) -> Fields:
    """Return the set plus the enclosing struct fields, which are not owned by themselves."""
    found = set(fields)
    for path in fields:
        at = shape
        for number, element in enumerate(path[:-1]):
            if is_named(at, element):
                found.add(path[: number + 1])
            at = shape_at(at, element)
    return frozenset(found)


# -- comparison -----------------------------------------------------------------------------------


@frozen
class Comparison:
    """A diff of two objects: the fields ``written`` (added or modified) and ``removed``."""

    written: Fields
    removed: Fields


def compare(old: Any, new: Any, shape: Shape) -> Comparison:
    """Return the fields that differ between ``old`` and ``new``."""
    found: dict[str, set[Path]] = {"written": set(), "removed": set()}
    for what, path in _compare(old, new, shape, ()):
        found[what].add(path)
    return Comparison(**{what: frozenset(paths) for what, paths in found.items()})


def _compare(old: Any, new: Any, shape: Shape, path: Path) -> Iterator[tuple[str, Path]]:
    if same_json(old, new):
        return
    old_parts, new_parts = ({} if each is None else parts(each, shape) for each in (old, new))
    if new is ABSENT:
        yield "removed", path
    elif None in (old_parts, new_parts) or not (old_parts or new_parts):
        yield "written", path
    old_parts, new_parts = old_parts or {}, new_parts or {}
    for element in old_parts | new_parts:
        pair = old_parts.get(element, ABSENT), new_parts.get(element, ABSENT)
        yield from _compare(*pair, shape_at(shape, element), (*path, element))


# -- merging --------------------------------------------------------------------------------------


def merged(live: Any, applied: Any, shape: Shape) -> Any:
    """Return the live value with the applied value merged into it."""
    live_parts, applied_parts = parts(live, shape), parts(applied, shape)
    if applied is None and live_parts:
        return live
    if live_parts is None or applied_parts is None or type(live) is not type(applied):
        return applied
    if isinstance(live, dict):
        out = dict(live)
        for name, value in applied.items():
            out[name] = merged(live.get(name), value, shape.inside(name))
        return out
    return _merged_lists(live, live_parts, applied_parts, shape)


def _merged_lists(
    live: list[Any], live_parts: dict[str, Any], applied_parts: dict[str, Any], shape: Shape
) -> Any:
    """Merge two lists: applied items take the applied order, other live items keep their places."""
    item_shape = shape.inside()
    merged_items = {
        key: merged(live_parts.get(key), item, item_shape) for key, item in applied_parts.items()
    }
    waiting = list(applied_parts)[::-1]
    shared = [element for element in waiting if element in live_parts]
    out: list[Any] = []
    for item in live:
        element = element_of(item, shape)
        if element not in applied_parts:
            out.append(item)
        elif shared and shared[-1] == element:
            shared.pop()
            before = waiting.index(element)
            out.extend(merged_items[each] for each in waiting[before:][::-1])
            del waiting[before:]
    return out + [merged_items[each] for each in waiting[::-1]]


# -- removal --------------------------------------------------------------------------------------


def without(value: Any, tree: Tree, shape: Shape) -> Any:
    """Return the value without the fields in a ``fieldsV1`` tree.

    An object or list that loses all its children becomes null, even if a manager applied it as
    empty.
    """
    if parts(value, shape) is None:
        return value
    if isinstance(value, dict):
        return {
            name: item if node is None else without(item, node, shape.inside(name))
            for name, item in value.items()
            if not _goes(node := tree.get(f"f:{name}"))
        } or None
    return [
        item if node is None else without(item, node, shape.inside())
        for item in value
        if not _goes(node := tree.get(element_of(item, shape) or ""))
    ] or None


def _goes(node: Tree | None) -> bool:
    """Return whether the node itself is in the set, and not only its descendants."""
    return node is not None and (not node or MEMBER in node)
