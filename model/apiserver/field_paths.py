"""Field paths in ``managedFields`` notation: ``f:spec``, ``k:{"name":"web"}``, ``v:"a/b"``.

Models fieldpath of structured-merge-diff. A path is a tuple of such elements, and a field set is a
frozenset of paths. In JSON (``fieldsV1``) a set is a tree of elements. A leaf is a member of the
set; an inner node is a member if it has a ``.`` child.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any, TypeAlias

from wavetank.model.api.json_text import to_canonical_json

FieldPath: TypeAlias = tuple[str, ...]
FieldSet: TypeAlias = frozenset[FieldPath]
FieldsV1Tree: TypeAlias = "dict[str, FieldsV1Tree]"

NO_FIELDS: FieldSet = frozenset()
MEMBER_MARKER = "."


def encode_fields_v1(fields: Iterable[FieldPath]) -> FieldsV1Tree:
    """Encode a field set as a ``fieldsV1`` tree."""
    root: FieldsV1Tree = {}
    for path in sorted(fields):
        node = root
        for element in path:
            node = node.setdefault(element, {})
        node[MEMBER_MARKER] = {}
    return _drop_leaf_markers(root)


def _drop_leaf_markers(node: FieldsV1Tree) -> FieldsV1Tree:
    """Drop the ``.`` marker from nodes that have no other children."""
    return {
        element: {} if children.keys() == {MEMBER_MARKER} else _drop_leaf_markers(children)
        for element, children in sorted(node.items())
    }


def is_fields_v1(said: Any) -> bool:
    """Return whether JSON data has the form of a ``fieldsV1`` tree."""
    return isinstance(said, dict) and all(
        (element == MEMBER_MARKER or element[1:2] == ":") and is_fields_v1(children)
        for element, children in said.items()
    )


def decode_fields_v1(tree: FieldsV1Tree) -> FieldSet:
    """Decode a ``fieldsV1`` tree into a field set, ignoring elements of unknown type."""
    return frozenset(_paths_in_tree(tree, ()))


def _paths_in_tree(tree: FieldsV1Tree, path: FieldPath) -> Iterator[FieldPath]:
    for element, children in tree.items():
        if element == MEMBER_MARKER:
            yield path
        elif element.startswith(("f:", "k:", "v:", "i:")):
            yield from _paths_in_tree(children or {MEMBER_MARKER: {}}, (*path, element))


def sorted_field_paths(fields: FieldSet) -> list[FieldPath]:
    """Return the fields in reporting order: at each level, leaves come before nested fields."""
    return sorted(fields, key=lambda path: (path[:-1], path))


# -- elements -------------------------------------------------------------------------------------


def value_path_element(value: Any) -> str:
    """Return the path element for a value in a set."""
    return f"v:{to_canonical_json(value)}"


def key_path_element(keys: dict[str, Any]) -> str:
    """Return the path element for a list item with these key fields."""
    return f"k:{to_canonical_json(keys)}"


_KEY_VALUE_RE = re.compile(r'"((?:[^"\\]|\\.)*)":("(?:[^"\\]|\\.)*"|[^,}]*)')


def format_field_path(path: FieldPath) -> str:
    """Format a path as in conflict messages: ``.spec.containers[name="web"].image``."""
    return "".join(map(_format_path_element, path))


def _format_path_element(element: str) -> str:
    kind, _, name = element.partition(":")
    if kind == "f":
        return f".{name}"
    if kind == "k":
        return "[" + ",".join(f"{key}={value}" for key, value in _KEY_VALUE_RE.findall(name)) + "]"
    return f"[={name}]" if kind == "v" else f"[{name}]"
