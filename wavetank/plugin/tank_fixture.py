"""Decides which tests are searched, and holds the value of ``tank`` during a run."""

from __future__ import annotations

from typing import Any

import pytest

from wavetank.plugin import private_api

TANK = "tank"
"""The name of the fixture, and of the mark."""

MACHINE_KEY = pytest.StashKey[Any]()
"""The value of ``tank``, during a run."""

LATE_FIXTURE_KEY = pytest.StashKey["pytest.FixtureDef[Any]"]()
"""A fixture with a wider scope that a run was the first to request (``searched_tests.py``)."""

FIXTURE_ERROR_KEY = pytest.StashKey[BaseException]()
"""The exception of a fixture in a run (``function_runs.py``), for the report of the test."""

_PLUGIN = "wavetank.plugin.plugin"


def is_searched(item: pytest.Item) -> bool:
    """Return whether a test gets wavetank's ``tank``, and not the project's own fixture."""
    if not isinstance(item, pytest.Function):
        return False
    for each in reversed(private_api.fixture_definitions(item).get(TANK, ())):
        if each.func.__module__ == _PLUGIN:
            return True
        if TANK not in each.argnames:  # an override that does not build on wavetank's
            break
    return False


def machine_of_run(request: pytest.FixtureRequest) -> Any:
    """Return the value of ``tank``."""
    if MACHINE_KEY not in request.node.stash:
        pytest.fail(
            "tank must be an argument of the test function, or of one of its fixtures",
            pytrace=False,
        )
    return request.node.stash[MACHINE_KEY]
