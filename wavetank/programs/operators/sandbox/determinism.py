"""Replaces the clocks and the sources of randomness in the operator's process."""

from __future__ import annotations

import asyncio
import os
import random
import sys
from collections.abc import Callable, Iterable
from types import FrameType
from typing import Any

from wavetank.core.interception.clocks import patch_clocks
from wavetank.core.interception.patches import Patches
from wavetank.programs.operators.sandbox.libraries import is_importing_library
from wavetank.programs.operators.sandbox.scheduler import Scheduler


class _OperatorClock:
    """The scheduler's time, whose second 0 is the date ``begins``."""

    def __init__(self, scheduler: Scheduler, begins: float) -> None:
        self._scheduler = scheduler
        self._begins = begins

    def wall(self, caller: FrameType) -> float:
        return self._begins + self._scheduler.now

    def monotonic(self, caller: FrameType) -> float:
        return self._scheduler.now

    def sleep(self, seconds: float, caller: FrameType) -> None:
        self._scheduler.wait(lambda: False, seconds)


def install_clocks(patches: Patches, scheduler: Scheduler, begins: float) -> None:
    """Make the clocks and ``time.sleep`` follow simulated time, which starts at ``begins``."""
    clock = _OperatorClock(scheduler, begins)
    modules: dict[str, Any] = sys.modules
    modules["pytest"] = None  # time-machine would import it
    patch_clocks(patches, lambda caller: clock)
    del modules["pytest"]


_real_as_completed = asyncio.as_completed


def ordered_as_completed(fs: Iterable[Any], *, timeout: float | None = None) -> Any:
    """Replace ``asyncio.as_completed``, which starts tasks in the order of their addresses."""
    return _real_as_completed([asyncio.ensure_future(each) for each in fs], timeout=timeout)


def install_randomness() -> Callable[[str], None]:
    """Make all random numbers follow a seed. Return the function that sets the seed."""
    entropy, for_imports = random.Random(0), random.Random(0)
    real_seed = random.Random.seed

    def urandom(size: int) -> bytes:
        # Whether a library is imported before or after the fork must not affect the operator.
        return (for_imports if is_importing_library() else entropy).randbytes(size)

    def seed(self: random.Random, a: Any = None, version: int = 2) -> None:
        real_seed(self, urandom(16) if a is None else a, version)

    def reseed(text: str) -> None:
        random.seed(text)
        entropy.seed(f"{text} uids")

    vars(os)["urandom"] = vars(random)["_urandom"] = urandom
    vars(asyncio)["as_completed"] = ordered_as_completed
    random.Random.seed = seed  # type: ignore[method-assign]
    return reseed
