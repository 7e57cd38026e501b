"""One time limit for a whole answer, and shares of it.

Rules of this file: the only clock of the invariants. It decides whether there is an answer, never
which.
"""

from __future__ import annotations

from collections.abc import Callable
from math import inf
from time import monotonic

TimeLeft = Callable[[], float]
"""The seconds that are left."""


class OutOfTime(Exception):
    """No time is left; whoever gave the limit makes *undecided* of it."""


def start_deadline(seconds: float) -> TimeLeft:
    """A limit of so many seconds from now."""
    ends = monotonic() + seconds
    return lambda: ends - monotonic()


def no_deadline() -> float:
    """The limit that is none."""
    return inf


def share_of_deadline(left: TimeLeft, part: float, at_most: float = inf) -> TimeLeft:
    """A ``part`` (0 to 1) of what is left now, and ``at_most`` so many seconds."""
    own = start_deadline(min(left() * part, at_most))
    return lambda: min(own(), left())


def check_deadline(left: TimeLeft) -> None:
    """Raises :class:`OutOfTime` when nothing is left."""
    if left() <= 0:
        raise OutOfTime
