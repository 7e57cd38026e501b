"""The deadline of a feasibility check, and shares of it for individual deciders.

This is the only clock in the invariants. It determines whether there is a verdict, never which
verdict.
"""

from __future__ import annotations

from collections.abc import Callable
from math import inf
from time import monotonic

TimeLeft = Callable[[], float]
"""A deadline: a function that returns the remaining seconds."""


class OutOfTime(Exception):
    """The deadline has passed. The caller that set it reports the result as undecided."""


def start_deadline(seconds: float) -> TimeLeft:
    """Return a deadline ``seconds`` from now."""
    ends = monotonic() + seconds
    return lambda: ends - monotonic()


def no_deadline() -> float:
    """Return infinity. This function serves as a deadline that never passes."""
    return inf


def share_of_deadline(left: TimeLeft, part: float, at_most: float = inf) -> TimeLeft:
    """Return a deadline after the fraction ``part`` of the remaining time, or ``at_most``
    seconds.
    """
    own = start_deadline(min(left() * part, at_most))
    return lambda: min(own(), left())


def check_deadline(left: TimeLeft) -> None:
    """Raise :class:`OutOfTime` if the deadline has passed."""
    if left() <= 0:
        raise OutOfTime
