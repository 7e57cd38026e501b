"""Freezes the objects from before a test, so that a collection traverses only the test's own.

``gc.get_objects`` and ``gc.get_referrers`` omit frozen objects, so call them in :func:`whole_heap`.
"""

from __future__ import annotations

import gc
import sys
from collections.abc import Iterator
from contextlib import contextmanager

MAX_GROWTH = 2
"""The factor by which the heap may grow until all of it is collected again.

Each freeze resets the counters of Python's collector, which then begins no full collection itself.
"""


class OlderHeap:
    """The objects from before the present test.

    Python can only unfreeze all objects at once. So a program that calls ``gc.freeze`` itself
    keeps what it has frozen, and nothing is frozen for it from then on.
    """

    def __init__(self) -> None:
        self.was_skipped = False
        """Whether garbage may be left that :meth:`collect_newer` would have freed unfrozen."""
        self._marker: list[object] = []
        """While the heap is frozen, a newer list. Anyone else's ``gc.freeze`` hides it."""
        self._has_foreign_freeze = False
        self._is_collecting_newer = False
        self._collected_size = sys.getallocatedblocks()

    @contextmanager
    def frozen(self) -> Iterator[None]:
        """Freeze all present objects until the block ends, or anyone else collects all garbage."""
        self.thaw()  # a session of pytest may run inside a test
        # Counting takes long only if there is something to count.
        self._has_foreign_freeze = self._has_foreign_freeze or gc.get_freeze_count() > 0
        if self._has_foreign_freeze:
            yield
            return
        gc.collect(1)  # frozen, young garbage would wait for a full collection, in any later test
        try:
            gc.callbacks.append(self._thaw_for_full_collection)
            gc.freeze()
            self._marker = [object()]
            yield
        finally:
            self.thaw()
            gc.callbacks.remove(self._thaw_for_full_collection)

    def thaw(self) -> None:
        """Show the older objects to the collector again, for the rest of the test."""
        marker = self._marker
        self._marker = []
        if marker and gc.get_referrers(marker[0]):
            gc.unfreeze()

    def _thaw_for_full_collection(self, phase: str, details: dict[str, int]) -> None:
        if phase == "start" and details["generation"] == 2 and not self._is_collecting_newer:
            self.thaw()

    def collect_newer(self) -> None:
        """Collect the garbage among all objects that are not frozen."""
        self.was_skipped |= bool(self._marker)
        self._is_collecting_newer = True
        try:
            gc.collect()
        finally:
            self._is_collecting_newer = False

    def collect(self) -> None:
        """Collect all garbage."""
        self.thaw()
        gc.collect()
        self.was_skipped = False
        self._collected_size = sys.getallocatedblocks()

    def has_grown(self) -> bool:
        """Return whether a full collection is due, which freezing has kept Python from making."""
        limit = MAX_GROWTH * self._collected_size
        return not self._has_foreign_freeze and sys.getallocatedblocks() > limit


OLDER_HEAP = OlderHeap()


@contextmanager
def whole_heap() -> Iterator[None]:
    """Show the block all objects, also those that a command or the user's code has frozen."""
    OLDER_HEAP.thaw()
    was_frozen = gc.get_freeze_count() > 0
    gc.unfreeze()
    try:
        yield
    finally:
        if was_frozen:
            gc.freeze()
