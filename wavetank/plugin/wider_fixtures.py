"""Tells the searches which objects belong to fixtures that outlast a test."""

from __future__ import annotations

import sys
from collections.abc import Generator

import pytest

_KEPT = "wavetank.stateful.module_state.kept"


class WiderFixtures:
    """A plugin. No run restores the values of these fixtures, even if a module holds them too."""

    def __init__(self) -> None:
        self._values: dict[object, object] = {}

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(
        self, fixturedef: object, request: pytest.FixtureRequest
    ) -> Generator[None, object, object]:
        """Keep the value until the fixture is torn down."""
        value = yield
        if request.scope != "function":
            self._values[fixturedef] = value
            request.addfinalizer(lambda: self._values.pop(fixturedef, None))
        return value

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_call(self) -> None:
        """A test without a machine must not wait for their import."""
        if _KEPT in sys.modules:
            sys.modules[_KEPT].keep_fixtures(self._values)
