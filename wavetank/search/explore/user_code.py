"""Finds the user's source files, and scans them for code that makes a reduction unsound."""

from __future__ import annotations

import ast
import sys
from collections.abc import Iterable, Iterator
from importlib.util import resolve_name
from pathlib import Path
from types import ModuleType

from wavetank.core.extensions import loaded_extensions
from wavetank.search.explore.space import SearchProblem

_DYNAMIC_GETTERS = ("getattr", "attrgetter")
"""Functions that read a field by a name passed as a string."""


def find_user_files(question: SearchProblem | None = None) -> list[Path]:
    """Return the files of extensions, rules and invariants, and their non-library imports."""
    extensions = loaded_extensions()
    paths = {str(each.path) for each in extensions}
    modules = sys.modules.copy()
    pending = [name for name, each in modules.items() if _module_file(each) in paths]
    pending += [each.given for each in extensions]
    if question is not None:
        functions = (*(r.step for r in question.rules), *(i.check for i in question.invariants))
        pending += [getattr(each, "__module__", "") for each in functions]
    return find_imported_files(pending)


def find_imported_files(names: Iterable[str]) -> list[Path]:
    """Return the files of these loaded modules, and of their non-library imports."""
    modules = sys.modules.copy()
    pending = list(names)
    packages = {name.partition(".")[0] for name in pending}
    files: set[Path] = set()
    while pending:
        name = pending.pop()
        package, file = name.partition(".")[0], Path(_module_file(modules.get(name)))
        is_library = package in sys.stdlib_module_names or "site-packages" in file.parts
        if package == "wavetank" or (is_library and package not in packages):
            continue
        if file.suffix == ".py" and file.is_file() and file not in files:
            files.add(file)
            pending += _imported_names(modules[name], file)
    return sorted(files)


def _module_file(module: object) -> str:
    return getattr(module, "__dict__", {}).get("__file__") or ""


def _imported_names(module: ModuleType, file: Path) -> Iterator[str]:
    """Yield every name in the module's import statements that may be a module."""
    for _, node in _walk_ast([file]):
        if isinstance(node, ast.Import):
            yield from (each.name for each in node.names)
        elif isinstance(node, ast.ImportFrom) and (module.__package__ or not node.level):
            name = resolve_name("." * node.level + (node.module or ""), module.__package__)
            yield from (name, *(f"{name}.{each.name}" for each in node.names))


def _walk_ast(files: list[Path]) -> Iterator[tuple[Path, ast.AST]]:
    return ((file, node) for file in files for node in ast.walk(ast.parse(file.read_bytes())))


def find_undetectable_access(files: list[Path]) -> str | None:
    """Describe the first expression that inspects a value in a way that no placeholder detects."""
    for file, node in _walk_ast(files):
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
    for file, node in _walk_ast(files if names else []):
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
