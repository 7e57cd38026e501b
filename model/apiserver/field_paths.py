"""Field paths in ``managedFields`` notation: ``f:spec``, ``k:{"name":"web"}``, ``v:"a/b"``.

Models fieldpath of structured-merge-diff. A path is a tuple of such elements, and a field set is a
frozenset of paths. In JSON (``fieldsV1``) a set is a tree of elements. A leaf is a member of the
set; an inner node is a member if it has a ``.`` child.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any, TypeAlias

from wavetank.model.api.json_text import json_text

Path: TypeAlias = tuple[str, ...]
Fields: TypeAlias = frozenset[Path]
Tree: TypeAlias = "dict[str, Tree]"

NO_FIELDS: Fields = frozenset()
MEMBER = "."


def tree_of(fields: Iterable[Path]) -> Tree:
    """Encode a field set as a ``fieldsV1`` tree."""
    root: Tree = {}
    for path in sorted(fields):
        node = root
        for element in path:
            node = node.setdefault(element, {})
        node[MEMBER] = {}
    return _pruned(root)


def _pruned(node: Tree) -> Tree:
    """Drop the ``.`` marker from nodes that have no other children."""
    return {
        element: {} if inside.keys() == {MEMBER} else _pruned(inside)
        for element, inside in sorted(node.items())
    }


def is_tree(said: Any) -> bool:
    """Return whether JSON data has the form of a ``fieldsV1`` tree."""
    return isinstance(said, dict) and all(
        (element == MEMBER or element[1:2] == ":") and is_tree(inside)
        for element, inside in said.items()
    )


def fields_in(tree: Tree) -> Fields:
    """Decode a ``fieldsV1`` tree into a field set, ignoring elements of unknown type."""
    return frozenset(_paths(tree, ()))


def _paths(tree: Tree, path: Path) -> Iterator[Path]:
    for element, inside in tree.items():
        if element == MEMBER:
            yield path
        elif element.startswith(("f:", "k:", "v:", "i:")):
            yield from _paths(inside or {MEMBER: {}}, (*path, element))


def in_order(fields: Fields) -> list[Path]:
    """Return the fields in reporting order: at each level, leaves come before nested fields."""
    return sorted(fields, key=lambda path: (path[:-1], path))


# -- elements -------------------------------------------------------------------------------------


def element_of_value(value: Any) -> str:
    """Return the path element for a value in a set."""
    return f"v:{json_text(value)}"


def element_of_keys(keys: dict[str, Any]) -> str:
    """Return the path element for a list item with these key fields."""
    return f"k:{json_text(keys)}"


_KEY = re.compile(r'"((?:[^"\\]|\\.)*)":("(?:[^"\\]|\\.)*"|[^,}]*)')


def text_of(path: Path) -> str:
    """Format a path as in conflict messages: ``.spec.containers[name="web"].image``."""
    return "".join(map(_element_text, path))


def _element_text(element: str) -> str:
    kind, _, name = element.partition(":")
    if kind == "f":
        return f".{name}"
    if kind == "k":
        return "[" + ",".join(f"{key}={value}" for key, value in _KEY.findall(name)) + "]"
    return f"[={name}]" if kind == "v" else f"[{name}]"
