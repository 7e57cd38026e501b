"""Decides which of pytest's items are tests of a simulation."""

from __future__ import annotations

import sys

import pytest

from wavetank.plugin.tank_fixture import is_searched


def is_machine(item: pytest.Item) -> bool:
    """Return whether it is a machine's ``TestCase``, or a function that takes ``tank``."""
    return hasattr(getattr(item, "cls", None), "wavetank_machine") or is_searched(item)


def runs_machine(item: pytest.Item) -> bool:
    """Return whether its function calls Hypothesis's runner of machines."""
    code = getattr(getattr(item, "function", None), "__code__", None)
    is_possible = code is not None and "wavetank.stateful.base" in sys.modules
    return is_possible and "run_state_machine_as_test" in getattr(code, "co_names", ())


def is_trace_item(item: pytest.Item) -> bool:
    """Return whether it replays a saved trace without a test function."""
    items = sys.modules.get("wavetank.plugin.items")
    return items is not None and isinstance(item, items.TraceItem)


def is_simulation_test(item: pytest.Item) -> bool:
    """Return whether it is a machine's ``TestCase``, or uses ``tank`` or ``tank_simulation``."""
    return is_machine(item) or "tank_simulation" in getattr(item, "fixturenames", ())
