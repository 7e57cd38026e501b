"""Makes each read of a simulated clock a little later than the one before, as on a real clock."""

from __future__ import annotations

import logging
from math import ceil, inf, nan
from types import FrameType

STEP_SECONDS = 2**-19
"""About 2 µs, which a ``datetime`` can show, and which a date as a float adds exactly."""

MAX_STEPS_AT_ONCE = 2**17
"""Most steps while no simulated time passes: a quarter of a second. Reading is no way to wait."""

MAX_LOST_SECONDS = 0.0005
"""The most by which a wait is taken to have been shortened by steps."""

_TIMING_MODULES = ("threading", "queue", "multiprocessing.connection")


class Steps:
    """The ``seconds`` by which its reads have put one clock ahead of the simulation.

    They never decrease, so a sleep never seems too short. A read after a wait adds none.
    """

    def __init__(self) -> None:
        self.seconds = 0.0
        self._last_read = nan
        self._steps_at_once = 0

    def note_read(self, now: float) -> None:
        """Record a read at this simulated time."""
        if now != self._last_read:
            self._last_read = now
            self._steps_at_once = 0
        elif self._steps_at_once < MAX_STEPS_AT_ONCE:
            self._steps_at_once += 1
            self.seconds += STEP_SECONDS


class ClockSteps:
    """The steps of the date and of the monotonic clock. Reading one does not move the other."""

    def __init__(self) -> None:
        self.wall = Steps()
        self.monotonic = Steps()

    def intended_length(self, seconds: float) -> float:
        """Return the length of a wait, without what steps have taken from a whole millisecond.

        Code that waits for ``deadline - time.monotonic()`` would otherwise wake just before all
        else that is due then, such as the end of a lease, and no other order would be searched.
        """
        most = min(self.wall.seconds + self.monotonic.seconds, MAX_LOST_SECONDS)
        if not (most and 0 < seconds < inf):
            return seconds
        whole = ceil(seconds * 1000) / 1000
        return whole if 0 < whole - seconds <= most + STEP_SECONDS else seconds


def takes_step(reader: FrameType) -> bool:
    """Return whether a read of a clock counts.

    Whether a run logs must not affect it. Neither must the number of times that a lock or a queue
    checks its timeout, which can depend on a real thread.
    """
    if reader.f_globals.get("__name__") in _TIMING_MODULES:
        return False
    names = vars(logging)
    frame: FrameType | None = reader
    while frame is not None and frame.f_globals is not names:
        frame = frame.f_back
    return frame is None
