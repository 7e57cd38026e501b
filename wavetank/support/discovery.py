"""Discovery of the built-in invariants and checks by folder: a new file needs no registration."""

from __future__ import annotations

from functools import cache
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from wavetank.invariants.invariant import Invariant

_BUILT_IN = "wavetank.invariants."


@cache
def invariant_modules(name: str) -> tuple[str, ...]:
    """Return every module in and below the built-in invariant package ``name``, sorted.

    Any other name, such as a user's module, is returned alone.
    """
    return (name, *modules_below(name)) if name.startswith(_BUILT_IN) else (name,)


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


def subcomponent_of(invariant: Invariant) -> str:
    """Return the subfolder that declares a built-in invariant (``scheduler``), or ""."""
    module = invariant.check.__module__
    parts = module.removeprefix(_BUILT_IN).split(".")
    return parts[1] if module.startswith(_BUILT_IN) and len(parts) > 2 else ""
