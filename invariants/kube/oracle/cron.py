"""Reference evaluation of cron schedules.

Sources: Kubernetes documentation (CronJob: schedule syntax, time zones) and crontab(5). Minutes are
tested one by one, so that no arithmetic is shared with the controller.

The supported time zones are UTC and those of central Europe. The latter are at UTC+1, and at UTC+2
from the last Sunday of March to the last Sunday of October, changing at 01:00 UTC.
"""

from __future__ import annotations

import re
from functools import lru_cache

from wavetank.model.api.times import format_time, parse_time

CENTRAL_EUROPE = ("Europe/Berlin", "Europe/Paris", "Europe/Vienna")
MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
DAYS = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")

LOOKBACK_MINUTES = 24 * 60
"""How far back to search for a scheduled time, in minutes."""

_EVERY = re.compile(r"@every (\d+)s\Z")
_MINUTES = re.compile(r"\*/(\d+) \* \* \* \*\Z")


def fixed_interval(schedule: str) -> int | None:
    """Return the period in seconds of a schedule such as ``@every 30s`` or ``*/5 * * * *``.

    Return None for a schedule whose times are not evenly spaced.
    """
    every, minutes = _EVERY.match(schedule), _MINUTES.match(schedule)
    if every is not None:
        return int(every[1])
    if schedule == "* * * * *":
        return 60
    if minutes is not None and 60 % int(minutes[1]) == 0:
        return 60 * int(minutes[1])
    return None


def _last_sunday(year: str, month: str) -> int:
    """Return the Unix time of the daylight saving change in this month."""
    for day in range(31, 24, -1):
        at = parse_time(f"{year}-{month}-{day}T01:00:00Z") or 0
        if _weekday(at) == 0:
            return at
    return 0


def _weekday(at: int) -> int:
    """Return the day of the week, with 0 for Sunday. 4 January 1970 was a Sunday."""
    return (at // 86400 - 3) % 7


def _local_time(at: int, zone: str | None) -> int | None:
    """Return the local time in the zone, or None for an unsupported zone."""
    if zone in (None, "UTC", "Etc/UTC"):
        return at
    if zone not in CENTRAL_EUROPE:
        return None
    year = format_time(at)[:4]
    is_summer = _last_sunday(year, "03") <= at < _last_sunday(year, "10")
    return at + (7200 if is_summer else 3600)


def _field_matches(field: str, number: int, least: int, words: tuple[str, ...]) -> bool:
    """Return whether one field of a schedule matches this number."""
    for part in field.lower().split(","):
        span, _, step = part.partition("/")
        first, dash, last = span.partition("-")
        if first in ("*", "?"):
            begins, ends = least, 99
        else:
            begins = words.index(first) + least if first in words else int(first)
            ends = begins
            if dash:
                ends = words.index(last) + least if last in words else int(last)
            elif step:
                ends = 99
        if begins <= number <= ends and (number - begins) % int(step or 1) == 0:
            return True
    return False


@lru_cache(maxsize=4096)
def is_scheduled_at(schedule: str, zone: str | None, at: int) -> bool | None:
    """Return whether the schedule matches this minute, or None if it is unsupported."""
    wall, fields = _local_time(at, zone), schedule.split()
    if wall is None or len(fields) != 5 or at % 60:
        return None if wall is None or len(fields) != 5 else False
    date = format_time(wall)
    month, day, hour, minute = (int(date[n : n + 2]) for n in (5, 8, 11, 14))
    of_month = _field_matches(fields[2], day, 1, ())
    of_week = _field_matches(fields[4], _weekday(wall), 0, DAYS)
    has_wildcard = any(
        part.removesuffix("/1") in "*?" for n in (2, 4) for part in fields[n].split(",")
    )
    return (
        _field_matches(fields[0], minute, 0, ())
        and _field_matches(fields[1], hour, 0, ())
        and _field_matches(fields[3], month, 1, MONTHS)
        and (of_month and of_week if has_wildcard else of_month or of_week)
    )


def latest_scheduled_time(schedule: str, zone: str | None, after: int, until: int) -> int | None:
    """Return the last scheduled time in (``after``, ``until``], searching back one day, or None."""
    last = until // 60 * 60
    for at in range(last, max(after, last - 60 * LOOKBACK_MINUTES), -60):
        if is_scheduled_at(schedule, zone, at):
            return at
    return None
