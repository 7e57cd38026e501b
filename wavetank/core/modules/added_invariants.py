"""The files that a user has added to ``invariants/``: those that ``built_in.txt`` does not list.

Each is loaded once, as an extension, under whichever name it is imported. A regular import would
make it a module of wavetank, and declare its invariants and ghost variables a second time.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from contextvars import ContextVar
from functools import cache
from glob import iglob
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import ModuleType

_PACKAGE = "wavetank.invariants"

NAMED_FILES: ContextVar[frozenset[Path]] = ContextVar("named_files", default=frozenset())
"""The extension files that are being loaded by name. They may import each other in the same way."""


@cache
def added_files() -> dict[Path, str]:
    """Return the added Python files, with their module names."""
    folders = (sys.modules.get(_PACKAGE) or import_module(_PACKAGE)).__path__
    built_in = set(Path(folders[0], "built_in.txt").read_text(encoding="utf-8").splitlines())
    added = {}
    for folder in folders:
        # Unlike Path.glob, this skips hidden files and follows links.
        files = iglob("**/*.py", root_dir=folder, recursive=True)  # noqa: PTH207
        for file in sorted({each.replace(os.sep, "/") for each in files} - built_in):
            module = file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
            added[Path(folder, file).resolve()] = f"{_PACKAGE}.{module}"
    return added


class _ExtensionLoader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        extensions = import_module("wavetank.core.extensions")
        sys.modules[self.name] = extensions.load_added_file(Path(self.path).resolve())


class _AddedFileFinder:
    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if _PACKAGE not in sys.modules or not (files := NAMED_FILES.get().union(added_files())):
            return None
        spec = PathFinder.find_spec(name, path)
        if spec is None or spec.origin is None or Path(spec.origin).resolve() not in files:
            return None
        spec.loader = _ExtensionLoader(name, spec.origin)
        return spec


def install() -> None:
    """Redirect the imports of added files."""
    position = sys.meta_path.index(PathFinder) if PathFinder in sys.meta_path else 0
    sys.meta_path.insert(position, _AddedFileFinder())
