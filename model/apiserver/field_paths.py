"""Paths of fields, as ``managedFields`` writes them: ``f:spec``, ``k:{"name":"web"}``, ``v:"a/b"``.

Models fieldpath of structured-merge-diff. Rules of this file: a path is a tuple of such elements,
a set of fields a frozenset of paths. In JSON (``fieldsV1``) the set is a tree of its elements; a
node without children is in the set, one with children when it has a ``.``.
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
    """The fields as ``fieldsV1``."""
    root: Tree = {}
    for path in sorted(fields):
        node = root
        for element in path:
            node = node.setdefault(element, {})
        node[MEMBER] = {}
    return _pruned(root)


def _pruned(node: Tree) -> Tree:
    """Without the ``.`` of nodes that have nothing else."""
    return {
        element: {} if inside.keys() == {MEMBER} else _pruned(inside)
        for element, inside in sorted(node.items())
    }


def is_tree(said: Any) -> bool:
    """Whether JSON data has the form of a ``fieldsV1``."""
    return isinstance(said, dict) and all(
        (element == MEMBER or element[1:2] == ":") and is_tree(inside)
        for element, inside in said.items()
    )


def fields_in(tree: Tree) -> Fields:
    """The fields that a ``fieldsV1`` names; elements of unknown sorts name none."""
    return frozenset(_paths(tree, ()))


def _paths(tree: Tree, path: Path) -> Iterator[Path]:
    for element, inside in tree.items():
        if element == MEMBER:
            yield path
        elif element.startswith(("f:", "k:", "v:", "i:")):
            yield from _paths(inside or {MEMBER: {}}, (*path, element))


def in_order(fields: Fields) -> list[Path]:
    """The fields as they are told: those that end at a level before those that go on."""
    return sorted(fields, key=lambda path: (path[:-1], path))


# -- elements -------------------------------------------------------------------------------------


def element_of_value(value: Any) -> str:
    """The element of a value in a set."""
    return f"v:{json_text(value)}"


def element_of_keys(keys: dict[str, Any]) -> str:
    """The element of an object in a list, by the fields that tell it from the others."""
    return f"k:{json_text(keys)}"


_KEY = re.compile(r'"((?:[^"\\]|\\.)*)":("(?:[^"\\]|\\.)*"|[^,}]*)')


def text_of(path: Path) -> str:
    """The path as a conflict names it: ``.spec.containers[name="web"].image``."""
    return "".join(map(_element_text, path))


def _element_text(element: str) -> str:
    kind, _, name = element.partition(":")
    if kind == "f":
        return f".{name}"
    if kind == "k":
        return "[" + ",".join(f"{key}={value}" for key, value in _KEY.findall(name)) + "]"
    return f"[={name}]" if kind == "v" else f"[{name}]"
