"""Replaces the clocks in the operator's process."""

from __future__ import annotations

import sys
from types import FrameType
from typing import Any

from wavetank.core.interception.clocks import patch_clocks
from wavetank.core.interception.patches import Patches
from wavetank.programs.operators.sandbox.scheduler import Scheduler


class _OperatorClock:
    """The scheduler's time, whose second 0 is the date ``begins``."""

    def __init__(self, scheduler: Scheduler, begins: float) -> None:
        self._scheduler = scheduler
        self._begins = begins

    def wall(self, caller: FrameType) -> float:
        return self._begins + self._scheduler.wall(caller)

    def monotonic(self, caller: FrameType) -> float:
        return self._scheduler.monotonic(caller)

    def sleep(self, seconds: float, caller: FrameType) -> None:
        self._scheduler.wait(lambda: False, seconds)


def install_clocks(patches: Patches, scheduler: Scheduler, begins: float) -> None:
    """Make the clocks and ``time.sleep`` follow simulated time, which starts at ``begins``."""
    clock = _OperatorClock(scheduler, begins)
    modules: dict[str, Any] = sys.modules
    modules["pytest"] = None  # time-machine would import it
    patch_clocks(patches, lambda caller: clock)
    del modules["pytest"]
