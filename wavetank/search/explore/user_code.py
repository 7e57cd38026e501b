"""Finds the user's source files, and scans them for code that makes a reduction unsound."""

from __future__ import annotations

import ast
import sys
from pathlib import Path

from wavetank.core.extensions import loaded_extensions
from wavetank.core.support.imported_files import file_of_module, find_imported_files, walk_ast
from wavetank.search.explore.space import SearchProblem

_DYNAMIC_GETTERS = ("getattr", "attrgetter")
"""Functions that read a field by a name passed as a string."""


def find_user_files(question: SearchProblem | None = None) -> list[Path]:
    """Return the files of extensions, rules and invariants, and their non-library imports."""
    extensions = loaded_extensions()
    paths = {str(each.path) for each in extensions}
    pending = [each for each in list(sys.modules) if file_of_module(each) in paths]
    pending += [each.given for each in extensions]
    if question is not None:
        functions = (*(r.step for r in question.rules), *(i.check for i in question.invariants))
        pending += [getattr(each, "__module__", "") for each in functions]
    return find_imported_files(pending)


def find_undetectable_access(files: list[Path]) -> str | None:
    """Describe the first expression that inspects a value in a way that no placeholder detects."""
    for file, node in walk_ast(files):
        match node:
            case ast.Call(func=ast.Name(id="type" | "id" as name), args=[_]):
                construct = f"{name}(); use isinstance() or __class__ instead"
            case ast.MatchMapping():
                construct = "a mapping pattern"
            case _:
                continue
        return f"{file.name}, line {node.lineno}: cannot track state accesses through {construct}"
    return None


def find_field_access(files: list[Path], names: tuple[str, ...]) -> str | None:
    """Describe the first expression that reads a field with one of ``names``, on any object."""
    for file, node in walk_ast(files if names else []):
        match node:
            case ast.Attribute(attr=name):
                read = [name]
            case ast.MatchClass(kwd_attrs=read):
                pass
            case ast.Call(func=func, args=args) if ast.unparse(func).endswith(_DYNAMIC_GETTERS):
                texts = (str(each.value) for each in args if isinstance(each, ast.Constant))
                read = [name for text in texts for name in text.split(".")]
            case _:
                continue
        for name in filter(names.__contains__, read):
            return (
                f"{file.name}, line {node.lineno} reads `{name}`, which is not symmetric under "
                "renaming"
            )
    return None
