"""Distinguishes the user's modules from libraries, and finds the user's imported files."""

from __future__ import annotations

import ast
import sys
from collections.abc import Iterable, Iterator, Mapping
from importlib.util import resolve_name
from pathlib import Path
from typing import Any

_FRAMEWORKS = {"wavetank", "hypothesis", "pytest", "_pytest", "pluggy", *sys.stdlib_module_names}

_DEPENDENCIES = ("attr", "attrs", "numpy", "rich", "yaml", "z3")

CODE_LOADERS = (
    *("__import__", "import_module", "importorskip", "resolve_name", "entry_points"),
    *("eval", "exec", "exec_module", "run_module", "run_path"),
)
"""Functions that run code which no import statement names."""


def is_known_library(module: str) -> bool:
    """Return whether a module is part of Python, wavetank or its dependencies."""
    package = module.partition(".")[0]
    return package in _FRAMEWORKS or package in _DEPENDENCIES


def file_of_module(module: str) -> str:
    """Return the file of a loaded module, or "". This does not call its ``__getattr__``."""
    return getattr(sys.modules.get(module), "__dict__", {}).get("__file__") or ""


def is_users_code(variables: Mapping[str, Any]) -> bool:
    """Return whether the module with these globals may be the user's, even if it is installed."""
    return variables.get("__name__", "").partition(".")[0] not in _FRAMEWORKS


def is_users_module(module: str) -> bool:
    """Return whether a module is the user's code, and is loaded from the project."""
    file = file_of_module(module)
    if not file or "site-packages" in file or "dist-packages" in file:
        return False
    return is_users_code({"__name__": module})


def find_imported_files(names: Iterable[str]) -> list[Path]:
    """Return the files of these loaded modules, and of their non-library imports."""
    pending = list(names)
    packages = {name.partition(".")[0] for name in pending}
    files: set[Path] = set()
    while pending:
        name = pending.pop()
        package = name.partition(".")[0]
        file = Path(file_of_module(name))
        is_library = package in sys.stdlib_module_names or "site-packages" in file.parts
        if package == "wavetank" or (is_library and package not in packages):
            continue
        if file.suffix == ".py" and file.is_file() and file not in files:
            files.add(file)
            pending += imported_names(name)
    return sorted(files)


def imported_names(loaded: str) -> Iterator[str]:
    """Yield every name in a loaded module's import statements that may be a module."""
    module = sys.modules[loaded]
    for _, node in walk_ast([Path(file_of_module(loaded))]):
        if isinstance(node, ast.Import):
            yield from (each.name for each in node.names)
        elif isinstance(node, ast.ImportFrom) and (module.__package__ or not node.level):
            name = resolve_name("." * node.level + (node.module or ""), module.__package__)
            yield from (name, *(f"{name}.{each.name}" for each in node.names))


def walk_ast(files: list[Path]) -> Iterator[tuple[Path, ast.AST]]:
    return ((file, node) for file in files for node in ast.walk(ast.parse(file.read_bytes())))
