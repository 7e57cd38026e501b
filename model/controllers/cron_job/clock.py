"""What the clocks on the wall say in a time zone.

Rules of this file: a zone is the rule that it goes by now (``zones.py``), for all times. Seconds
are those since 1970 in UTC; what is local is counted from 1970-01-01 00:00 on the wall.
"""

from __future__ import annotations

import re
from functools import cache

from attrs import frozen

from wavetank.model.api.time_zones import ZONES
from wavetank.model.api.times import format_time, parse_time

DAY = 86400

_RULE = re.compile(
    r"(?:<[^>]+>|[A-Za-z]+)([-+\d:]+)(?:(?:<[^>]+>|[A-Za-z]+)([-+\d:]*),(.+),(.+))?\Z"
)
_CHANGE = re.compile(r"M(\d+)\.(\d)\.(\d)(?:/([-+\d:]+))?\Z")


@frozen
class Change:
    """Clocks are changed in this ``month``, on the ``week``-th (5: the last) ``weekday`` (0 is
    Sunday), so many seconds (``at``) after midnight on the wall."""

    month: int
    week: int
    weekday: int
    at: int


@frozen
class Zone:
    """How far the clocks are ahead of UTC, in seconds.

    ``standard``: in winter, ``summer``: in summer, which begins and ends at the two ``changes``;
    None where clocks are never changed.
    """

    standard: int = 0
    summer: int = 0
    changes: tuple[Change, Change] | None = None

    def ahead(self, seconds: int) -> int:
        """How far the clocks are ahead then."""
        if self.changes is None:
            return self.standard
        year = format_time(seconds)[:4]
        begins = _when(year, self.changes[0]) - self.standard
        ends = _when(year, self.changes[1]) - self.summer
        if begins < ends:
            return self.summer if begins <= seconds < ends else self.standard
        return self.standard if ends <= seconds < begins else self.summer

    def local(self, seconds: int) -> int:
        """What the clocks say then."""
        return seconds + self.ahead(seconds)


def zone_named(name: str | None) -> Zone | None:
    """The zone ``Europe/Berlin``, None when there is none of that name; UTC for None."""
    if name is None:
        return Zone()
    rule = _rules().get(name)
    return None if rule is None else _zone(rule)


@cache
def _rules() -> dict[str, str]:
    found, rule = {}, ""
    for line in ZONES.split("\n"):
        names = line.split()
        if names and not line.startswith(" "):
            rule, *names = names
        found.update(dict.fromkeys(names, rule))
    return found


@cache
def _zone(rule: str) -> Zone:
    found = _RULE.match(rule)
    assert found is not None, f"{rule} is no rule for TZ"
    standard = -_duration(found[1])
    if found[3] is None:
        return Zone(standard)
    summer = -_duration(found[2]) if found[2] else standard + 3600
    return Zone(standard, summer, (_change(found[3]), _change(found[4])))


def _change(text: str) -> Change:
    found = _CHANGE.match(text)
    assert found is not None, f"{text} is no day of a year for TZ"
    return Change(int(found[1]), int(found[2]), int(found[3]), _duration(found[4] or "2"))


def _duration(text: str) -> int:
    """``-5:30`` in seconds."""
    sign = -1 if text.startswith("-") else 1
    hours, _, minutes = text.lstrip("+-").partition(":")
    return sign * (int(hours) * 3600 + int(minutes or 0) * 60)


@cache
def _when(year: str, change: Change) -> int:
    """When clocks are changed in a year, on the wall."""
    first = parse_time(f"{year}-{change.month:02}-01T00:00:00Z")
    assert first is not None
    days = (change.weekday - weekday(first)) % 7 + 7 * (change.week - 1)
    while format_time(first + days * DAY)[5:7] != f"{change.month:02}":
        days -= 7
    return first + days * DAY + change.at


def weekday(local: int) -> int:
    """The day of the week, 0 for Sunday: the first of January 1970 was a Thursday."""
    return (local // DAY + 4) % 7
