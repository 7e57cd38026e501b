"""Simulated clock with a queue of scheduled callbacks.

Nothing waits in real time. An idle caller gives a deadline, and the clock jumps to that deadline or
to the next callback, whichever comes first. Callbacks due at the same time run in the order in
which they were scheduled.
"""

from __future__ import annotations

from collections.abc import Callable
from heapq import heappop, heappush
from itertools import count
from math import inf


class TimerQueue:
    """A simulated clock and the callbacks scheduled on it.

    - ``now``: seconds since the start of the run.
    - ``on_time``: called with the new time whenever the clock advances.
    """

    def __init__(self, on_time: Callable[[float], None] = lambda now: None) -> None:
        self.now = 0.0
        self.on_time = on_time
        self._due: list[tuple[float, int, Callable[[], None]]] = []
        self._order = count()

    def after(self, seconds: float, work: Callable[[], None]) -> None:
        """Schedule ``work`` to run ``seconds`` from now."""
        heappush(self._due, (self.now + seconds, next(self._order), work))

    @property
    def next_due(self) -> float:
        """The time of the next callback, or infinity."""
        return self._due[0][0] if self._due else inf

    def go_on(self, until: float | None = None) -> bool:
        """Advance the clock to the next callback and run it, or to ``until`` if that is earlier.

        Return whether a callback ran. Raises :class:`DeadlockError` if there is neither a callback
        nor a deadline.
        """
        if until is not None and (not self._due or until < self.next_due):
            self._pass(until)
            return False
        if not self._due:
            raise DeadlockError
        self._pass(self.next_due)
        heappop(self._due)[2]()
        return True

    def _pass(self, when: float) -> None:
        if when > self.now:
            self.now = when
            self.on_time(when)


class DeadlockError(Exception):
    """Deadlock: every task is waiting and no callback is scheduled."""
