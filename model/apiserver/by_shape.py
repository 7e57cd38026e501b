"""Objects taken apart by the shape of their kind: which fields one has, what changed, both merged.

Models the typed values of structured-merge-diff. Rules of this file: JSON data in, JSON data out,
which may share parts with what went in; null is a value like others. An item of a list whose keys
nobody can tell has no element, and stays with the list.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from attrs import frozen

from wavetank.model.api.codec import same_json
from wavetank.model.api.schema.shapes import Shape
from wavetank.model.apiserver.field_paths import (
    MEMBER,
    Fields,
    Path,
    Tree,
    element_of_keys,
    element_of_value,
    text_of,
)

ABSENT = object()
"""In a comparison: one of the objects has no such part."""


def element_of(item: Any, shape: Shape) -> str | None:
    """What tells an item of a list of this shape from the others, None when nothing does."""
    if not shape.list_keys:
        return None if isinstance(item, dict | list | None) else element_of_value(item)
    if not isinstance(item, dict):
        return None
    of = shape.inside()
    keys = {key: item.get(key, of.default_of(key)) for key in shape.list_keys}
    said = {key: value for key, value in keys.items() if value is not None}
    return element_of_keys(said) if said else None


def parts(value: Any, shape: Shape) -> dict[str, Any] | None:
    """The value's parts by element; None when it is one itself.

    Items with the same element are one part, a tuple.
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
    """Why the items of lists in the value cannot be told apart, with the path of the list."""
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
    """The shape of a part."""
    return shape.inside(element[2:] if element.startswith("f:") else "")


def is_named(shape: Shape, element: str) -> bool:
    """Whether the part is a struct's field; a map's entry and a list's item are not."""
    return shape.has_field(element.removeprefix("f:"))


# -- the fields of an object ----------------------------------------------------------------------


def fields_of(value: Any, shape: Shape) -> Fields:
    """The fields that whoever applies this value owns."""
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
    """With the fields of structs that others of the set are in; by themselves nobody owns those."""
    found = set(fields)
    for path in fields:
        at = shape
        for number, element in enumerate(path[:-1]):
            if is_named(at, element):
                found.add(path[: number + 1])
            at = shape_at(at, element)
    return frozenset(found)


# -- what changed ---------------------------------------------------------------------------------


@frozen
class Comparison:
    """What is between two objects: fields that were ``written`` (added or modified),
    and those that were ``removed``."""

    written: Fields
    removed: Fields


def compare(old: Any, new: Any, shape: Shape) -> Comparison:
    """What changed from one object to the other."""
    found: dict[str, set[Path]] = {"written": set(), "removed": set()}
    for what, path in _compare(old, new, shape, ()):
        found[what].add(path)
    return Comparison(**{what: frozenset(paths) for what, paths in found.items()})


def _compare(old: Any, new: Any, shape: Shape, path: Path) -> Iterator[tuple[str, Path]]:
    if same_json(old, new):
        return
    were, are = ({} if each is None else parts(each, shape) for each in (old, new))
    if new is ABSENT:
        yield "removed", path
    elif None in (were, are) or not (were or are):
        yield "written", path
    were, are = were or {}, are or {}
    for element in were | are:
        pair = were.get(element, ABSENT), are.get(element, ABSENT)
        yield from _compare(*pair, shape_at(shape, element), (*path, element))


# -- both merged ----------------------------------------------------------------------------------


def merged(live: Any, applied: Any, shape: Shape) -> Any:
    """The live value with the applied one over it."""
    were, are = parts(live, shape), parts(applied, shape)
    if applied is None and were:
        return live
    if were is None or are is None or type(live) is not type(applied):
        return applied
    if isinstance(live, dict):
        out = dict(live)
        for name, value in applied.items():
            out[name] = merged(live.get(name), value, shape.inside(name))
        return out
    return _merged_lists(live, were, are, shape)


def _merged_lists(live: list[Any], were: dict[str, Any], are: dict[str, Any], shape: Shape) -> Any:
    """The items in the order of the applied list; those of the live one stay where they were."""
    of = shape.inside()
    both = {key: merged(were.get(key), item, of) for key, item in are.items()}
    waiting = list(are)[::-1]
    shared = [element for element in waiting if element in were]
    out: list[Any] = []
    for item in live:
        element = element_of(item, shape)
        if element not in are:
            out.append(item)
        elif shared and shared[-1] == element:
            shared.pop()
            before = waiting.index(element)
            out.extend(both[each] for each in waiting[before:][::-1])
            del waiting[before:]
    return out + [both[each] for each in waiting[::-1]]


# -- parts taken away -----------------------------------------------------------------------------


def without(value: Any, tree: Tree, shape: Shape) -> Any:
    """The value without the fields of a ``fieldsV1``.

    An object or a list of which only the parts go becomes null, whoever has applied it empty.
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
    """Whether the part itself is in the set, and not only parts of it."""
    return node is not None and (not node or MEMBER in node)
