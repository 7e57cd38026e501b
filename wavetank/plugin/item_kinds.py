"""Decides which of pytest's items are tests of a simulation."""

from __future__ import annotations

import sys
from inspect import isfunction, unwrap
from types import ModuleType
from typing import Any

import pytest

from wavetank.plugin.tank_fixture import is_searched
lazy from wavetank.core.modules.lazy_imports import imported_value
lazy from wavetank.invariants.visibility import with_nested_code

CLUSTER_FIXTURES = ("tank_simulation", "tank_cluster")
"""The fixtures that a test may also request by name, while it runs."""


def is_machine(item: pytest.Item) -> bool:
    """Return whether a test is a machine's ``TestCase``, or a function that takes ``tank``."""
    return hasattr(getattr(item, "cls", None), "wavetank_machine") or is_searched(item)


def runs_machine(item: pytest.Item) -> bool:
    """Return whether a test's function calls Hypothesis's runner of machines."""
    code = getattr(getattr(item, "function", None), "__code__", None)
    is_possible = code is not None and "wavetank.stateful.base" in sys.modules
    return is_possible and "run_state_machine_as_test" in getattr(code, "co_names", ())


def is_trace_item(item: pytest.Item) -> bool:
    """Return whether an item replays a saved trace without a test function."""
    items = sys.modules.get("wavetank.plugin.items")
    return items is not None and isinstance(item, items.TraceItem)


def is_simulation_test(item: pytest.Item) -> bool:
    """Return whether a test is a ``Machine.TestCase``, or uses ``tank`` or ``tank_simulation``."""
    return is_machine(item) or "tank_simulation" in getattr(item, "fixturenames", ())


def uses_wavetank(item: Any) -> bool:
    """Return whether a test uses a simulation or a served cluster, replays a trace, or hunts."""
    if is_simulation_test(item) or "tank_cluster" in getattr(item, "fixturenames", ()):
        return True
    return type(item).__module__.startswith("wavetank.") or _names_machine(item)


def _names_machine(item: Any) -> bool:
    """Return whether a test function runs a machine itself, as with Hypothesis's runner."""
    base = getattr(sys.modules.get("wavetank.stateful.base"), "ModelMachine", None)
    function = unwrap(getattr(item, "function", None) or len)
    if base is None or not isfunction(function):
        return False
    names = {*code.co_names for code in with_nested_code(function.__code__)}
    named = [function.__globals__.get(each, sys.modules.get(each)) for each in names]
    named = list(map(imported_value, named))
    modules = [vars(each) for each in named if type(each) is ModuleType]
    parameters = item.callspec.params.values() if hasattr(item, "callspec") else ()
    values: list[Any] = [
        *named,
        *(each.get(name) for each in modules for name in names),
        *parameters,
    ]
    return any(issubclass(type(each), type) and base in each.__mro__ for each in values)
