"""The deadline of a feasibility check, and shares of it for individual deciders.

This is the only clock in the invariants. It determines whether there is a verdict, never which
verdict.
"""

from __future__ import annotations

from collections.abc import Callable
from math import inf
from time import monotonic

Left = Callable[[], float]
"""A deadline: a function that returns the remaining seconds."""


class OutOfTime(Exception):
    """The deadline has passed. The caller that set it reports the result as undecided."""


def within(seconds: float) -> Left:
    """Return a deadline ``seconds`` from now."""
    ends = monotonic() + seconds
    return lambda: ends - monotonic()


def unlimited() -> float:
    """Return infinity. This function serves as a deadline that never passes."""
    return inf


def share(left: Left, part: float, at_most: float = inf) -> Left:
    """Return a deadline after the fraction ``part`` of the remaining time, or ``at_most``
    seconds.
    """
    own = within(min(left() * part, at_most))
    return lambda: min(own(), left())


def go_on(left: Left) -> None:
    """Raise :class:`OutOfTime` if the deadline has passed."""
    if left() <= 0:
        raise OutOfTime
