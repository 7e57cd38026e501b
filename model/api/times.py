"""Conversion between RFC 3339 timestamps and the model's integer seconds since 1970.

Models ``metav1.Time`` and ``MicroTime``. Fractions of a second are rounded down. The codec keeps
the original text as well, so nothing is lost.
"""

from __future__ import annotations

import re
from functools import lru_cache

_RFC3339_RE = re.compile(
    r"(\d{4})-(\d\d)-(\d\d)[Tt](\d\d):(\d\d):(\d\d)(?:[.,]\d+)?(?:[Zz]|([+-])(\d\d):(\d\d))\Z"
)
_TIME_PLACEHOLDER = "<time>"
"""The placeholder in recordings for a timestamp that varies between runs. It parses as 0."""


def parse_time(text: str) -> int | None:
    """Parse a timestamp into seconds since 1970-01-01T00:00:00Z, or return None if malformed."""
    if text == _TIME_PLACEHOLDER:
        return 0
    match = _RFC3339_RE.match(text)
    if match is None:
        return None
    year, month, day, hour, minute, second = (int(part) for part in match.groups()[:6])
    if not (1 <= month <= 12 and 1 <= day <= 31 and hour <= 23 and minute <= 59 and second <= 60):
        return None
    seconds = _days_since_epoch(year, month, day) * 86400 + hour * 3600 + minute * 60 + second
    # Groups 7 to 9 are the sign, hours and minutes of the UTC offset; Z has none.
    if match[7] is None:
        return seconds
    offset = int(match[8]) * 3600 + int(match[9]) * 60
    return seconds - offset if match[7] == "+" else seconds + offset


@lru_cache(1024, typed=True)
def format_time(seconds: int, *, micro: bool = False) -> str:
    """Format as ``2026-11-28T13:00:00Z``, or with ``micro`` as ``2026-11-28T13:00:00.000000Z``."""
    days, day_seconds = divmod(seconds, 86400)
    year, month, day = _date_from_epoch_days(days)
    clock = f"{day_seconds // 3600:02}:{day_seconds % 3600 // 60:02}:{day_seconds % 60:02}"
    return f"{year:04}-{month:02}-{day:02}T{clock}{'.000000' if micro else ''}Z"


def _days_since_epoch(year: int, month: int, day: int) -> int:
    """Return the days from 1970-01-01 to a Gregorian date.

    This is Howard Hinnant's ``days_from_civil``. It starts years in March, so that a leap day comes
    last.
    """
    year -= month <= 2
    month = (month + 9) % 12
    return (
        365 * year + year // 4 - year // 100 + year // 400 + (153 * month + 2) // 5 + day - 719469
    )


def _date_from_epoch_days(days: int) -> tuple[int, int, int]:
    """Return (year, month, day) for a number of days since 1970-01-01.

    This is Howard Hinnant's ``civil_from_days``. It counts from 0000-03-01, which is 719468 days
    before 1970, in eras of 400 years (146097 days).
    """
    days += 719468
    era, day_of_era = divmod(days, 146097)
    year_of_era = (
        day_of_era - day_of_era // 1460 + day_of_era // 36524 - day_of_era // 146096
    ) // 365
    day_of_year = day_of_era - (365 * year_of_era + year_of_era // 4 - year_of_era // 100)
    month = (5 * day_of_year + 2) // 153
    day = day_of_year - (153 * month + 2) // 5 + 1
    return year_of_era + era * 400 + (month >= 10), (month + 2) % 12 + 1, day
