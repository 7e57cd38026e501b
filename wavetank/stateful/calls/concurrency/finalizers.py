"""Silences the finalizers of a simulated process that has ended, such as one that frees a lock.

A process that is killed runs none. Here they run late, and fail to reach their server.
"""

from __future__ import annotations

import gc
import sys
import weakref
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType

from wavetank.core.interception.patches import Patches
from wavetank.core.modules.frames import outer_frames
from wavetank.core.older_heap import OLDER_HEAP
from wavetank.stateful.calls.unwinding import Unwind
from wavetank.stateful.runtime.callers import NotSimulated

RUNS_PER_COLLECTION = 20
"""The runs after which the next older generation is collected too. The last one survives that."""

MANY_OBJECTS = 20_000
"""A run rarely leaves that many, unless it imports a library."""


class _LateFinalizerFilter:
    """An ``unraisablehook`` that drops the errors of refused calls and connections."""

    def __init__(self) -> None:
        self._outer = sys.unraisablehook

    def __call__(self, ignored: sys.UnraisableHookArgs) -> None:
        error = ignored.exc_value
        if not isinstance(error, Exception | Unwind):  # such as Ctrl-C
            error = None
        while error and not isinstance(error, Unwind | NotSimulated | ConnectionRefusedError):
            error = error.__context__
        if error is None:
            self._outer(ignored)


def silence_late_finalizers(patches_of_test: Patches) -> None:
    """Drop the errors of late finalizers until the test ends, and run the remaining ones then."""
    if not isinstance(sys.unraisablehook, _LateFinalizerFilter):
        patches_of_test.set(sys, unraisablehook=_LateFinalizerFilter())
        patches_of_test.callback(OLDER_HEAP.collect_newer)


def finalize_older_objects() -> None:
    """Run the finalizers of the objects that were frozen while a test dropped them.

    Their errors are ignored, since pytest would blame them on the next test.
    """
    with _ignoring_errors():
        OLDER_HEAP.collect()


def finalize_skipped_objects() -> None:
    """Run the finalizers that a frozen heap has delayed, before the guard allows real clusters."""
    if OLDER_HEAP.was_skipped:
        finalize_older_objects()


def is_finalizing(caller: FrameType) -> bool:
    """Return whether the frame runs because an object is being freed."""
    codes = (frame.f_code for frame in outer_frames(caller))
    return any(e.co_name == "__del__" or e is weakref.finalize.__call__.__code__ for e in codes)


def finalize_young_objects() -> None:
    """Collect the garbage that has arisen since the last collection, and ignore all errors.

    That postpones Python's own collection, so it must also free the earlier runs now and then.
    Many new objects, as after an import, then need not be traversed twice either.
    """
    with _ignoring_errors():
        new_objects, runs, _ = gc.get_count()
        gc.collect(1 if runs >= RUNS_PER_COLLECTION or new_objects >= MANY_OBJECTS else 0)


@contextmanager
def _ignoring_errors() -> Iterator[None]:
    """Drop the errors of the finalizers that run in the block, except for interrupts."""
    outer = sys.unraisablehook

    def pass_on_interrupts(ignored: sys.UnraisableHookArgs) -> None:
        if not isinstance(ignored.exc_value, Exception | Unwind):
            outer(ignored)

    with Patches() as patches:
        patches.set(sys, unraisablehook=pass_on_interrupts)
        yield
