"""Validation of fields that hold either an integer or a percentage.

Models ``ValidatePositiveIntOrPercent`` and ``IsNotMoreThan100Percent`` (pkg/apis/apps/validation).
Follows the conventions of ``validation``.
"""

from __future__ import annotations

from wavetank.model.api.causes import INVALID, Cause, Causes
from wavetank.model.api.label_validation import validate_non_negative


def is_zero_or_unset(value: int | str | None) -> bool:
    """Return whether the value is zero or unset, as an integer or as a percentage."""
    return not (parse_percent(value) if isinstance(value, str) else value)


def parse_percent(value: int | str | None) -> int | None:
    """Return the number before the ``%``, or None if the value is not a percentage."""
    if isinstance(value, str) and value.endswith("%") and value[:-1].isdecimal():
        return int(value[:-1]) if len(value) < 12 else 10**9
    return None


def validate_int_or_percent(value: int | str | None, path: str, most: int | None = None) -> Causes:
    """Validate a non-negative integer, or a percentage of at most ``most``."""
    if not isinstance(value, str):
        yield from validate_non_negative(value, path)
        return
    percent = parse_percent(value)
    if percent is None:
        text = repr(value) if len(value) < 60 else f"{value[:50]!r}..."
        what = f"expected a whole number or a percentage like '25%', found {text}"
        yield Cause(path, INVALID, what)
    elif most is not None and percent > most:
        yield Cause(path, INVALID, f"must not be greater than {most}%")
