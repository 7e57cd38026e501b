"""Tells the searches which objects belong to fixtures."""

from __future__ import annotations

import sys
from collections.abc import Generator

import pytest

_KEPT = "wavetank.stateful.module_state.kept"


class FixtureValues:
    """A plugin. Clients share a fixture's fakes, and no run restores the value of a wider one."""

    def __init__(self) -> None:
        self._values: dict[object, tuple[object, bool]] = {}

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(
        self, fixturedef: object, request: pytest.FixtureRequest
    ) -> Generator[None, object, object]:
        """Keep the value until the fixture is torn down."""
        value = yield
        self._values[fixturedef] = value, request.scope != "function"
        request.addfinalizer(lambda: self._values.pop(fixturedef, None))
        return value

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_call(self) -> None:
        # A test without a machine must not wait for the import of the searches.
        if _KEPT in sys.modules:
            sys.modules[_KEPT].note_fixtures(self._values)
