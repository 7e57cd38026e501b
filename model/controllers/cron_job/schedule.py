"""When a schedule comes round.

Models ``SpecSchedule`` and ``ConstantDelaySchedule`` of github.com/robfig/cron. Rules of this file:
a schedule is looked up on the wall of its time zone, so an hour that is left out in spring has no
times, and one that comes twice in autumn has them twice. Where both the day of the month and that
of the week are named, one of them suffices.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from itertools import islice, pairwise

from attrs import frozen

from wavetank.model.api.schedules import FIELDS
from wavetank.model.api.times import format_time
from wavetank.model.controllers.cron_job.clock import DAY, Zone, weekday

WORDS = {
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
    "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@hourly": "0 * * * *",
}

_STARS = frozenset({"*", "?", "*/1", "?/1"})
_UNITS = {"ns": 1e-9, "us": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600}
_PART = re.compile(r"(\d+(?:\.\d*)?)(ns|us|ms|s|m|h)")

LONGEST = 5 * 366 * DAY
"""Seconds after which a schedule that has not come round never does: 31 February, say."""


@frozen
class Schedule:
    """The values of each field at which it comes round; or ``every`` so many seconds.

    ``minutes``, ``hours``, ``days``, ``months``, ``weekdays``: 0 is Sunday. ``any_day``: one of the
    two sorts of days is a star, so both have to fit.
    """

    minutes: frozenset[int] = frozenset()
    hours: frozenset[int] = frozenset()
    days: frozenset[int] = frozenset()
    months: frozenset[int] = frozenset()
    weekdays: frozenset[int] = frozenset()
    any_day: bool = True
    every: int = 0

    def after(self, seconds: int, zone: Zone) -> int | None:
        """The first time after this one at which it comes round, None for never."""
        if self.every:
            return seconds + self.every
        at, last = seconds // 60 * 60 + 60, seconds + LONGEST
        while at <= last:
            local = zone.local(at)
            if not self._is_day(local):
                at = _when(at, local, DAY, zone)
            elif local // 3600 % 24 not in self.hours:
                at = _when(at, local, 3600, zone)
            elif local // 60 % 60 not in self.minutes:
                at += 60
            else:
                return at
        return None

    def _is_day(self, local: int) -> bool:
        month, day = (int(part) for part in format_time(local)[5:10].split("-"))
        if month not in self.months:
            return False
        fits = day in self.days, weekday(local) in self.weekdays
        return all(fits) if self.any_day else any(fits)

    def next(self, since: int, now: int, zone: Zone) -> int | None:
        """The first time to come; ``every`` is counted from ``since``."""
        return self.after(now - (now - since) % self.every if self.every else now, zone)

    def last(self, after: int, until: int, zone: Zone) -> int | None:
        """The latest time at which it came round: after the first of these, up to the second.

        As ``mostRecentScheduleTime``, it looks back for less than two of the gaps between the first
        two times, and so may find none of an uneven schedule.
        """
        for first, second in islice(pairwise(self._between(after, until, zone)), 1):
            gap = second - first
            after = until - (until - first) % gap - gap
        return max(self._between(after, until, zone), default=None)

    def _between(self, after: int, until: int, zone: Zone) -> Iterator[int]:
        at = self.after(after, zone)
        while at is not None and at <= until:
            yield at
            at = self.after(at, zone)


def _when(at: int, local: int, unit: int, zone: Zone) -> int:
    """When the next day or hour begins on the wall, though clocks are changed until then."""
    begins = (local // unit + 1) * unit
    then = at + begins - local
    sooner = begins - zone.ahead(then)
    return sooner if at < sooner < then else then


@cache
def schedule(text: str) -> Schedule:
    """The schedule of a text that ``api/schedules.py`` has found to be one."""
    if text.startswith("@every"):
        parts = _PART.findall(text)
        return Schedule(every=max(1, int(sum(float(n) * _UNITS[unit] for n, unit in parts))))
    fields = WORDS.get(text, text).split()
    minutes, hours, days, months, weekdays = (
        _values(field, *limits[1:]) for field, limits in zip(fields, FIELDS, strict=True)
    )
    any_day = not _STARS.isdisjoint((*fields[2].split(","), *fields[4].split(",")))
    return Schedule(minutes, hours, days, months, weekdays, any_day)


def _values(text: str, least: int, most: int, words: dict[str, int]) -> frozenset[int]:
    """The values of one field: ``*/15``, ``1-5``, ``mon,wed``, ``10/5``."""
    found: set[int] = set()
    for part in text.split(","):
        inside, slash, step = part.partition("/")
        if inside in ("*", "?"):
            first, last = least, most
        else:
            ends = [int(words.get(end.lower(), end)) for end in inside.split("-")]
            first, last = ends[0], ends[-1]
            if slash and len(ends) == 1:
                last = most
        found.update(range(first, last + 1, int(step) if slash else 1))
    return frozenset(found)
