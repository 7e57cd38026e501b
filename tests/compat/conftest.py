"""Allows deprecated names in this folder; the rest of the suite treats them as errors."""

from pathlib import Path

import pytest

from tests.core.variants.shared_starts import shared_starts  # noqa: F401


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if item.path.is_relative_to(Path(__file__).parent):
            item.add_marker(pytest.mark.filterwarnings("default::DeprecationWarning"))
