"""Discovery of invariants and checks by folder: a new file needs no registration."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from functools import cache
from importlib import import_module
from pathlib import Path

from wavetank import invariants
from wavetank.core.modules.added_invariants import added_files
from wavetank.invariants.invariant import Invariant, guarantee_module_name

_BUILT_IN_PACKAGE_PREFIX = "wavetank.invariants."


@cache
def invariant_modules(name: str) -> tuple[str, ...]:
    """Return every module in and below the built-in invariant package ``name``, sorted.

    Its reference checks follow. Any other name, such as a user's module, is returned alone.
    """
    if not name.startswith(_BUILT_IN_PACKAGE_PREFIX):
        return (name,)
    checks = modules_below(f"{_BUILT_IN_PACKAGE_PREFIX}reference")
    mirrored = (each for each in checks if f"{guarantee_module_name(each)}.".startswith(f"{name}."))
    added = added_files().values()
    return tuple(each for each in (name, *modules_below(name), *mirrored) if each not in added)


def modules_below(name: str) -> tuple[str, ...]:
    """Return every module below the package ``name``, sorted. Subfolders need no ``__init__``."""
    modules = []
    for folder in getattr(import_module(name), "__path__", ()):
        for path in sorted(Path(folder).rglob("*.py")):
            parts = path.relative_to(folder).with_suffix("").parts
            # Editors leave hidden files such as ``.#pods.py``, which cannot be imported.
            if path.stem != "__init__" and not any("." in part for part in parts):
                modules.append(".".join((name, *parts)))
    return tuple(modules)


def import_definitions(name: str, modules: Iterable[str]) -> None:
    """Import the built-in ``modules`` that define a function of this name.

    Searching their text takes a twentieth of the time of importing them.
    """
    definition = f"def {name}(".encode()
    for module in modules:
        if module not in sys.modules and definition in _text_of(module):
            import_module(module)


@cache
def _text_of(module: str) -> bytes:
    path = Path(invariants.__path__[0], *module.split(".")[2:]).with_suffix(".py")
    is_built_in = module.startswith(_BUILT_IN_PACKAGE_PREFIX) and path.is_file()
    return path.read_bytes() if is_built_in else b""


def subcomponent_of(invariant: Invariant) -> str:
    """Return the subfolder that declares an invariant (``scheduler``), or ""."""
    module = guarantee_module_name(invariant.packaged_module)
    parts = module.removeprefix(_BUILT_IN_PACKAGE_PREFIX).split(".")
    return parts[1] if module.startswith(_BUILT_IN_PACKAGE_PREFIX) and len(parts) > 2 else ""
