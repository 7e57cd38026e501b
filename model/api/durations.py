"""Durations such as ``1h30m``, as Go's ``time.ParseDuration`` (time/format.go) reads them."""

from __future__ import annotations

import re
from collections.abc import Mapping

SECOND = 10**9
"""In nanoseconds, which are the unit of every result."""

_UNITS = {
    "ns": 1,
    "us": 10**3,
    "\N{MICRO SIGN}s": 10**3,
    "\N{GREEK SMALL LETTER MU}s": 10**3,
    "ms": 10**6,
    "s": SECOND,
    "m": 60 * SECOND,
    "h": 3600 * SECOND,
}
_SCHEMA_UNITS = {**_UNITS, "d": 86400 * SECOND, "w": 7 * 86400 * SECOND}

_PART = re.compile(r"(?=\.?[0-9])0*+([0-9]{0,19})(?:\.([0-9]{0,19})[0-9]*+)?([^0-9.]+)")
"""A number and its unit. More whole digits overflow, and more decimals are below a nanosecond."""


def parse_duration(text: str) -> int | None:
    """Return the nanoseconds in a duration, or None if Go refuses it."""
    nanoseconds = _parse(text, _UNITS)
    return nanoseconds if nanoseconds is not None and -(2**63) <= nanoseconds < 2**63 else None


def parse_schema_duration(text: str) -> int | None:
    """Parse a string of OpenAPI's format ``duration``, which may have days, weeks and spaces."""
    return _parse("".join(text.split()), _SCHEMA_UNITS)


def _parse(text: str, units: Mapping[str, int]) -> int | None:
    sign = -1 if text.startswith("-") else 1
    unsigned = text[1:] if text.startswith(("-", "+")) else text
    if unsigned == "0":
        return 0
    total = 0
    position = 0
    while (part := _PART.match(unsigned, position)) and part[3] in units:
        whole, decimals, unit = part.groups("")
        total += int(whole or 0) * units[unit]
        total += int(int(decimals or 0) * (units[unit] / 10 ** len(decimals)))  # Go's rounding
        position = part.end()
    return sign * total if unsigned and position == len(unsigned) else None
