"""The former ``FINDING_TYPES`` of each module in ``checks/rules/``, under that module's name."""

from __future__ import annotations

import re
from importlib import import_module
from inspect import getsource

from wavetank.checks import rules
from wavetank.checks.finding_types import FindingType
from wavetank.core.support.discovery import modules_below

REPLACEMENTS = {"": "wavetank.checks.finding_types:all_finding_types"}


def __getattr__(name: str) -> tuple[FindingType, ...]:
    """Return the types that a module defines, without those that it imports."""
    if f"{rules.__name__}.{name}" not in modules_below(rules.__name__):
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    module = import_module(f"{rules.__name__}.{name}")
    constants = re.findall(r"^(\w+) = FindingType\(", getsource(module), re.MULTILINE)
    return tuple(getattr(module, each) for each in constants)
