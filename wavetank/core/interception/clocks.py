"""Makes the modules ``time`` and ``datetime`` follow a simulated clock."""

from __future__ import annotations

import datetime
import sys
import time
from collections.abc import Callable
from importlib import import_module
from math import inf
from numbers import Real
from types import FrameType
from typing import Any, Protocol

from wavetank.core.interception.built_ins import BuiltInFunction, original_function
from wavetank.core.interception.patches import Patches

WALL_CLOCKS = ("time", "time_ns")
MONOTONIC_CLOCKS = ("monotonic", "monotonic_ns", "perf_counter", "perf_counter_ns")

_DATE_TEXTS = ("ctime", "asctime")
_CLOCKS_BY_ID = tuple(e for e in ("clock_gettime", "clock_gettime_ns") if hasattr(time, e))

_MONOTONIC_IDS = frozenset(
    getattr(time, f"CLOCK_{name}")
    for name in ("MONOTONIC", "MONOTONIC_RAW", "BOOTTIME", "UPTIME", "UPTIME_RAW")
    if hasattr(time, f"CLOCK_{name}")
)


class Clock(Protocol):
    """A simulated clock. ``caller`` is the frame that uses it."""

    def wall(self, caller: FrameType) -> float:
        """Return the seconds since 1970."""

    def monotonic(self, caller: FrameType) -> float:
        """Return the seconds since an arbitrary moment."""

    def sleep(self, seconds: float, caller: FrameType) -> None:
        """Let that many seconds pass."""


class _TimeFunctions:
    """The functions of ``time``, kept where freezegun does not look for them."""

    originals = {
        name: original_function(time, name)
        for name in ("sleep", "localtime", *WALL_CLOCKS, *MONOTONIC_CLOCKS)
    }
    built_in = {
        name: BuiltInFunction(original_function(time, name))
        for name in ("sleep", *MONOTONIC_CLOCKS, *_DATE_TEXTS, *_CLOCKS_BY_ID)
    }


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
        _patch_derived_functions(patches, clock_for)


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


def _patch_derived_functions(
    patches: Patches, clock_for: Callable[[FrameType], Clock | None]
) -> None:
    """Redirect what time-machine leaves real. It must have started, as it changes some of these."""
    originals = _TimeFunctions.originals
    built_in = _TimeFunctions.built_in

    def ctime(seconds: Any = None, /) -> Any:
        return built_in["ctime"].real(originals["time"]() if seconds is None else seconds)

    def asctime(*date: Any) -> Any:
        return built_in["asctime"].real(*(date or [originals["localtime"]()]))

    def reader_by_id(name: str) -> Callable[[int], Any]:
        monotonic = originals[name.replace("clock_gettime", "monotonic")]

        def read(clock_id: int, /) -> Any:
            __tracebackhide__ = True
            is_simulated = clock_id in _MONOTONIC_IDS and clock_for(sys._getframe()) is not None
            return monotonic() if is_simulated else built_in[name].real(clock_id)

        return read

    patches.redirect(built_in["ctime"], ctime)
    patches.redirect(built_in["asctime"], asctime)
    for name in _CLOCKS_BY_ID:
        patches.redirect(built_in[name], reader_by_id(name))
