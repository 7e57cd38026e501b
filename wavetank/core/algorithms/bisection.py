"""Bisection between two numbers, of which a condition is already known."""

from __future__ import annotations

from collections.abc import Callable


def first_where(holds: Callable[[int], bool], low: int, high: int) -> int:
    """Return a number for which a condition holds, and does not hold for its predecessor.

    The condition must hold for ``high``, and not for ``low``. Neither is evaluated.
    """
    while high - low > 1:
        middle = (low + high) // 2
        low, high = (low, middle) if holds(middle) else (middle, high)
    return high
