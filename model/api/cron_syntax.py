"""Syntax check for CronJob schedules: five cron fields, or a descriptor such as @daily.

Models ``ParseStandard`` of github.com/robfig/cron, which parses CronJob schedules. As in
``name_formats``, a check returns None for a valid string and otherwise a message that describes the
required format.
"""

from __future__ import annotations

import re

from wavetank.model.api.durations import parse_duration

_MONTHS = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"]
_WEEKDAYS = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"]

CRON_FIELDS: tuple[tuple[str, int, int, dict[str, int]], ...] = (
    ("minute", 0, 59, {}),
    ("hour", 0, 23, {}),
    ("day of the month", 1, 31, {}),
    ("month", 1, 12, {name: number for number, name in enumerate(_MONTHS, 1)}),
    ("day of the week", 0, 6, {name: number for number, name in enumerate(_WEEKDAYS)}),
)
"""The cron fields as (name, minimum, maximum, numbers by symbolic name)."""

CRON_DESCRIPTORS = ("@yearly", "@annually", "@monthly", "@weekly", "@daily", "@midnight", "@hourly")
_NUMBER_RE = re.compile(r"\+?0*([0-9]{1,18})\Z")


def cron_schedule_error(text: str) -> str | None:
    """Check a CronJob schedule, such as ``*/5 * * * *``, ``@daily`` or ``@every 1h30m``."""
    if text in CRON_DESCRIPTORS or every_nanoseconds(text) is not None:
        return None
    parts = text.split()
    if len(parts) != len(CRON_FIELDS) or text.startswith("@"):
        return f"expected five fields like '*/5 * * * *', found {text[:60]!r}"
    for part, (name, minimum, maximum, names) in zip(parts, CRON_FIELDS, strict=True):
        if not all(
            _is_valid_range(each, minimum, maximum, names) for each in part.split(",") if each
        ):
            return f"expected {name} from {minimum} to {maximum}, found {part[:60]!r}"
    return None


def every_nanoseconds(text: str) -> int | None:
    """Return the interval of a schedule such as ``@every 1h30m``, or None for any other text."""
    descriptor, _, interval = text.partition(" ")
    return parse_duration(interval) if descriptor == "@every" else None


def _is_valid_range(text: str, minimum: int, maximum: int, names: dict[str, int]) -> bool:
    """Return whether the text is a valid range (``*``, ``5``, ``1-5``) with an optional /step."""
    range_text, slash, step = text.partition("/")
    if slash and _parse_number(step) <= 0:
        return False
    bounds = range_text.split("-")
    if bounds[0] in ("*", "?"):  # robfig/cron ignores the rest of such a range
        return True
    numbers = [names.get(bound.lower(), _parse_number(bound)) for bound in bounds]
    return len(numbers) <= 2 and minimum <= numbers[0] <= numbers[-1] <= maximum


def _parse_number(text: str) -> int:
    """Return the number that the text spells, or -1."""
    match = _NUMBER_RE.match(text)
    return int(match[1]) if match else -1
