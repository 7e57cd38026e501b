"""Looks through the placeholders of ``lazy import``, and imports nothing.

A module's namespace has such a placeholder until its code first reads the name.
"""

from __future__ import annotations

import gc
import sys
from types import LazyImportType
from typing import Any


def is_lazy(value: object) -> bool:
    """Return whether a value is the placeholder of a lazy import."""
    return type(value) is LazyImportType


def module_of_lazy(placeholder: object) -> str:
    """Return the module that a lazy import names: ``a.b`` for ``lazy from a.b import c``."""
    return _parts_of(placeholder)[0]


def imported_value(value: Any) -> Any:
    """Return what a placeholder stands for, if that is loaded, and else the value itself."""
    seen: set[int] = set()
    while is_lazy(value) and id(value) not in seen:  # ``lazy from . import x`` leads to itself
        seen.add(id(value))
        module, name = _parts_of(value)
        if module not in sys.modules:
            break
        if name:
            value = getattr(sys.modules[module], "__dict__", {}).get(name, value)
        else:
            value = sys.modules.get(module.partition(".")[0], value)
    return value


def _parts_of(placeholder: object) -> tuple[str, str]:
    """Return a placeholder's module, and the name taken from there, or "" for a plain import."""
    path = repr(placeholder).split("'")[1]
    if not any(map(is_lazy, gc.get_referents(placeholder))):
        return path, ""
    module, _, name = path.rpartition(".")
    return module, name
