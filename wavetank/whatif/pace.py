"""Whether long work will end in time, so that nobody waits for the timeout to learn that not."""

from __future__ import annotations

from collections.abc import Callable

MEASURED = 10.0
"""Seconds of work after which its pace is believed."""

MARGIN = 1.25
"""By how much it may be off."""


class TooSlow(Exception):
    """The time that is left does not suffice."""


class Pace:
    """Of work that begins now. ``left()``: the seconds that remain."""

    def __init__(self, left: Callable[[], float]) -> None:
        self._left, self._had = left, left()

    def lacks(self, done: float) -> float:
        """Seconds more than are left with which it will end, when this share above 0 is done."""
        return MARGIN * (self._had - self._left()) / done - self._had

    def check(self, done: float) -> None:
        """Raises :class:`TooSlow` where the rest takes clearly longer than there is."""
        taken = self._had - self._left()
        if taken < MEASURED:
            return
        margin = MARGIN + MEASURED / taken  # the first waves are the slowest
        if taken * (1 - done) > margin * self._left() * done:
            raise TooSlow
