"""One time limit for a whole answer, and shares of it.

Rules of this file: the only clock of the invariants. It decides whether there is an answer, never
which.
"""

from __future__ import annotations

from collections.abc import Callable
from math import inf
from time import monotonic

Left = Callable[[], float]
"""The seconds that are left."""


class OutOfTime(Exception):
    """No time is left; whoever gave the limit makes *undecided* of it."""


def within(seconds: float) -> Left:
    """A limit of so many seconds from now."""
    ends = monotonic() + seconds
    return lambda: ends - monotonic()


def unlimited() -> float:
    """The limit that is none."""
    return inf


def share(left: Left, part: float, at_most: float = inf) -> Left:
    """A ``part`` (0 to 1) of what is left now, and ``at_most`` so many seconds."""
    own = within(min(left() * part, at_most))
    return lambda: min(own(), left())


def go_on(left: Left) -> None:
    """Raises :class:`OutOfTime` when nothing is left."""
    if left() <= 0:
        raise OutOfTime
