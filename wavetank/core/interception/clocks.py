"""Makes the modules ``time`` and ``datetime`` follow a simulated clock."""

from __future__ import annotations

import datetime
import gc
import sys
import time
from collections.abc import Callable
from importlib import import_module
from math import inf
from numbers import Real
from types import BuiltinFunctionType, FrameType
from typing import Any, Protocol

from wavetank.core.interception.patches import BuiltInFunction, Patches

WALL_CLOCKS = ("time", "time_ns")
MONOTONIC_CLOCKS = ("monotonic", "monotonic_ns", "perf_counter", "perf_counter_ns")


class Clock(Protocol):
    """A simulated clock. ``caller`` is the frame that uses it."""

    def wall(self, caller: FrameType) -> float:
        """Return the seconds since 1970."""

    def monotonic(self, caller: FrameType) -> float:
        """Return the seconds since an arbitrary moment."""

    def sleep(self, seconds: float, caller: FrameType) -> None:
        """Let that many seconds pass."""


def _original(name: str) -> Any:
    """Return a function of ``time``, even if a mock has taken its place by now."""
    if getattr(function := getattr(time, name), "__self__", None) is time:
        return function
    found = (each for each in gc.get_referrers(time) if isinstance(each, BuiltinFunctionType))
    return next(each for each in found if each.__name__ == name)


class _TimeFunctions:
    """The functions of ``time``, kept where freezegun does not look for them."""

    originals = {name: _original(name) for name in ("sleep", *WALL_CLOCKS, *MONOTONIC_CLOCKS)}
    built_in = {name: BuiltInFunction(_original(name)) for name in ("sleep", *MONOTONIC_CLOCKS)}


real_sleep = _TimeFunctions.built_in["sleep"].real
real_monotonic = _TimeFunctions.built_in["monotonic"].real


def is_replaced(name: str) -> bool:
    """Return whether someone else has replaced this function of ``time``, as with a mock."""
    return getattr(time, name) is not _TimeFunctions.originals[name]


def is_frozen_by_freezegun() -> bool:
    """Return whether freezegun has replaced the classes of ``datetime``."""
    return datetime.datetime.__module__ == "freezegun.api"


def nanoseconds(seconds: float) -> int:
    """Convert seconds. A date has too many digits for one multiplication of floats."""
    whole, fraction = divmod(seconds, 1)
    return int(whole) * 10**9 + round(fraction * 1e9)


def patch_clocks(patches: Patches, clock_for: Callable[[FrameType], Clock | None]) -> None:
    """Give each caller the clock that ``clock_for`` returns for its frame, or the real one."""

    def sleep(seconds: Any) -> None:
        __tracebackhide__ = True
        caller = sys._getframe(1)
        is_valid = isinstance(seconds, Real) and 0 <= float(seconds) < inf
        if is_valid and (clock := clock_for(caller)) is not None:
            clock.sleep(seconds if type(seconds) is int else float(seconds), caller)
        else:
            real_sleep(seconds)

    def monotonic_reader(name: str) -> Callable[[], float]:
        real: Callable[[], float] = _TimeFunctions.built_in[name].real
        convert = nanoseconds if name.endswith("_ns") else float

        def read() -> float:
            __tracebackhide__ = True
            caller = sys._getframe().f_back
            if caller is None or (clock := clock_for(caller)) is None:
                return real()
            return convert(clock.monotonic(caller))

        return read

    patches.redirect(_TimeFunctions.built_in["sleep"], sleep)
    for name in MONOTONIC_CLOCKS:
        patches.redirect(_TimeFunctions.built_in[name], monotonic_reader(name))
    if not is_frozen_by_freezegun():  # time-machine refuses to start then
        _patch_wall_clock(patches, clock_for)


def _patch_wall_clock(patches: Patches, clock_for: Callable[[FrameType], Clock | None]) -> None:
    time_machine = import_module("time_machine")

    def read_wall_clock() -> int:
        __tracebackhide__ = True
        caller = sys._getframe().f_back
        if caller is None or (clock := clock_for(caller)) is None:
            return int(time_machine.escape_hatch.time.time_ns())
        return nanoseconds(clock.wall(caller))

    traveller = patches.enter_context(time_machine.travel(0, tick=False))
    traveller.time_ns = read_wall_clock
