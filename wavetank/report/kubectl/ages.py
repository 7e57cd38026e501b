"""Formats ages and durations as kubectl prints them.

Models ``duration.HumanDuration`` (apimachinery/pkg/util/duration/duration.go).
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.times import parse_time

_SECONDS_PER_UNIT = {"s": 1, "m": 60, "h": 3600, "d": 86400, "y": 365 * 86400}

_UNITS_BELOW_LIMIT = (
    (2, "m", "s"),
    (10, "m", "ms"),
    (3, "h", "m"),
    (8, "h", "hm"),
    (2, "d", "h"),
    (8, "d", "dh"),
    (2, "y", "d"),
    (8, "y", "yd"),
)
"""Each limit with its unit, and the units of a shorter duration: below 10 m, they are m and s."""


def format_duration(seconds: int) -> str:
    """Format a duration: ``5s``, ``3m20s``, ``47m``, ``5h10m``, ``2d3h``, ``30d``."""
    if seconds < -1:
        return "<invalid>"
    for limit, limit_unit, units in _UNITS_BELOW_LIMIT:
        if seconds < limit * _SECONDS_PER_UNIT[limit_unit]:
            return _format_in_units(max(seconds, 0), *units)
    return _format_in_units(seconds, "y")


def _format_in_units(seconds: int, large: str, small: str = "") -> str:
    """Format a duration in one unit or two (``2d3h``), omitting the smaller if it is zero."""
    count, rest = divmod(seconds, _SECONDS_PER_UNIT[large])
    small_count = rest // _SECONDS_PER_UNIT[small] if small else 0
    return f"{count}{large}" + (f"{small_count}{small}" if small_count else "")


def format_age(said: Any, now: int) -> str:
    """Format the age of an API timestamp (``2026-11-28T13:00:00Z``), or ``<unknown>`` if
    missing.
    """
    timestamp = parse_time(said) if isinstance(said, str) else None
    return "<unknown>" if timestamp is None else format_duration(now - timestamp)
