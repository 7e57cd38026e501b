"""Gives classes their former attributes, and functions their former keywords (``members.txt``).

An attribute costs nothing, so it is added when its module is imported. A keyword needs a wrapper.
If the module has moved, only a program that imports it by its former path gets that wrapper.
"""

from __future__ import annotations

from functools import cache
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Any


@cache
def member_rows() -> dict[str, dict[str, str]]:
    """Return the table by module: from ``Class.old`` or ``function(old)`` to its replacement."""
    rows: dict[str, dict[str, str]] = {}
    for line in Path(__file__).with_name("members.txt").read_text(encoding="utf-8").splitlines():
        if line and not line.startswith("#"):
            old, new = line.split()
            module, _, member = old.partition(":")
            rows.setdefault(module, {})[member] = new
    return rows


def add_former_attributes(module: ModuleType) -> None:
    """Let the classes of a module be read and written by their former attribute names."""
    for member, new in member_rows().get(module.__name__, {}).items():
        if not member.endswith(")"):
            owner, _, old = member.partition(".")
            setattr(getattr(module, owner), old, _FormerAttribute(new))


@cache
def add_former_keywords(module: ModuleType) -> None:
    """Let the functions, constructors and methods of a module take their former keywords."""
    keywords: dict[str, dict[str, str]] = {}
    for member, new in member_rows().get(module.__name__, {}).items():
        if member.endswith(")"):
            function, _, old = member.removesuffix(")").partition("(")
            keywords.setdefault(function, {})[old] = new
    for function, renamed in keywords.items():
        from wavetank.model.keyword_aliases import keyword_aliases

        class_name, _, name = function.rpartition(".")
        owner = getattr(module, class_name) if class_name else module
        if isinstance(getattr(owner, name), type):
            owner, name = getattr(owner, name), "__init__"
        declared, wrap = vars(owner).get(name), keyword_aliases(**renamed)
        if isinstance(declared, classmethod | staticmethod):
            setattr(owner, name, type(declared)(wrap(declared.__func__)))
        else:
            setattr(owner, name, wrap(getattr(owner, name)))


class _FormerAttribute:
    """A descriptor for another attribute of its object, or for an adapter (``module:name``)."""

    def __init__(self, target: str) -> None:
        self._module, _, self._name = target.rpartition(":")

    def __get__(self, instance: Any, owner: type) -> Any:
        if self._module:
            return getattr(import_module(self._module), self._name).__get__(instance, owner)
        if instance is None:
            return getattr(owner, self._name, self)
        return getattr(instance, self._name)

    def __set__(self, instance: Any, value: Any) -> None:
        setattr(instance, self._name, value)
