"""The names under which renamed classes, fields and programs are stored.

Digests, trace files and reports contain the names of classes, of their fields and of programs.
Those names are frozen when they are released, but the names in the code are not: a rename adds a
row here, and nothing that is stored or shown changes. A moved module needs no row. Rows apply
only to wavetank's own code, and their keys must be unique in it.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

STORED_FIELDS: Mapping[str, Mapping[str, str]] = {
    "ControlPlane": {"user_operations_left": "wishes"},
    "Defect": {"model": "layer"},
    "HuntResult": {"model": "layer"},
    "KubeConfig": {"max_user_operations": "wishes", "rare_user_operations": "rare_wishes"},
    "Model": {"recovery": "calm"},
    "Trace": {"model": "layer"},
    "Transition": {"state": "world"},
}
"""By class, the stored name of each renamed field. ``values.frozen`` applies these rows."""

STORED_NAMES: Mapping[str, str] = {}
"""The stored name of each renamed class and program."""


def stored_name(definition: Any) -> str:
    """Return the name under which a class or function is stored and shown."""
    name: str = definition.__name__
    return STORED_NAMES.get(name, name) if _is_built_in(definition.__module__) else name


def stored_qualified_name(definition: Any) -> str:
    """Return :func:`stored_name`, after the names of the enclosing classes and functions."""
    outer, dot, _ = definition.__qualname__.rpartition(".")
    return f"{outer}{dot}{stored_name(definition)}"


def stored_program_name(program: str) -> str:
    """Return the stored name of the function in a ``module:function`` reference."""
    module, _, name = program.rpartition(":")
    return STORED_NAMES.get(name, name) if _is_built_in(module) else name


def stored_fields(cls: type) -> Mapping[str, str]:
    """Return the stored names of the renamed fields that a class declares."""
    return STORED_FIELDS.get(cls.__name__, {}) if _is_built_in(cls.__module__) else {}


def _is_built_in(module: str) -> bool:
    return module.startswith("wavetank.")
