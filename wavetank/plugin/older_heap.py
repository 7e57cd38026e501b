"""Decides when a session freezes the objects from before a test, and when it collects them."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

lazy from wavetank.core.older_heap import OLDER_HEAP
lazy from wavetank.stateful.calls.concurrency.finalizers import finalize_older_objects

_LAST_ERROR = ("last_exc", "last_type", "last_value", "last_traceback")
"""The variables of ``sys`` that keep the frames of a failure alive."""


class HeapCollector:
    """Freezes the heap around each wavetank test, and collects garbage between tests."""

    def __init__(self) -> None:
        self._has_served = False
        """Whether a test has used ``tank_cluster`` since the last ordinary test."""

    @contextmanager
    def frozen(self) -> Iterator[None]:
        """Spare the collections of a test and its fixtures the objects from before the block."""
        with OLDER_HEAP.frozen():
            yield
        if OLDER_HEAP.has_grown():
            finalize_older_objects()

    def end_test(self, item: pytest.Item, *, is_next_ordinary: bool) -> None:
        """Run each ``__del__`` of the served tests now, and not in an ordinary test."""
        self._has_served |= "tank_cluster" in getattr(item, "fixturenames", ())
        if self._has_served and is_next_ordinary:
            self._has_served = False
            for name in _LAST_ERROR:
                vars(sys).pop(name, None)
            OLDER_HEAP.collect()
