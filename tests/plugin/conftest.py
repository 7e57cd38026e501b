"""Fixtures of the plugin's tests, most of which run pytest in a fork."""

import pytest

from tests.support.fork_server import preload


@pytest.fixture(scope="session", autouse=True)
def preloaded():
    """No fork has to import the reports, the fixes or the built-in invariants."""
    preload()
