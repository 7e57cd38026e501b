"""Marks for tests that run real programs."""

import os

import pytest

slow = pytest.mark.skipif(
    not os.environ.get("WAVETANK_REAL_PROGRAMS"),
    reason="runs real programs for minutes; `make real-programs` includes it",
)
