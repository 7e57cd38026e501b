"""Skips a test that needs something which the real cluster lacks."""

from __future__ import annotations

from typing import ClassVar, NoReturn

import pytest


def unsupported(feature: str) -> NoReturn:
    """Skip the test. An ``except Exception`` in the test does not catch this."""
    pytest.skip(f"not supported on the real cluster: {feature}")


class Substitute:
    """Stands for the class ``original``. The use of a member that only it has skips the test."""

    original: ClassVar[type]

    def __getattr__(self, name: str) -> NoReturn:
        if not name.startswith("__") and hasattr(self.original, name):
            unsupported(f"{self.original.__name__}.{name}")
        raise AttributeError(f"{self.original.__name__} has no attribute {name!r}")
