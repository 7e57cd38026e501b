"""Measures how long an operator on real time has been idle, and the pauses in its work.

Idle time is what a :class:`Stopwatch` has counted, and so a lower bound. Later runs wait for longer
than any pause, so that is an upper bound: real time, which the caller passes as ``now``.
"""

from __future__ import annotations

from attrs import define


@define
class IdleMeter:
    """The measurements of one run.

    - ``active_at``, ``asked_at``: the real time of the last activity, and of the last request.
    - ``activities``: their number so far.
    - ``idle``: the idle seconds since the last activity, of which ``idle_at_request`` had passed at
      the last request.
    - ``pause``: the longest sleep since the cluster last changed.
    - ``longest_pause``: the longest sleep after which the operator still wrote, or polled.
    """

    active_at: float
    asked_at: float
    activities: int = 0
    idle: float = 0.0
    idle_at_request: float = 0.0
    pause: float = 0.0
    longest_pause: float = 0.0

    def note_activity(self, now: float) -> None:
        """Restart the measurement."""
        self.idle = self.idle_at_request = 0.0
        self.active_at = self.asked_at = now
        self.activities += 1

    def note_request(self, now: float, *, has_watched: bool) -> None:
        """Record the sleep that a request ends."""
        if self.idle > self.idle_at_request:
            self.pause = max(self.pause, now - self.active_at)
            if not has_watched:  # an operator without watches notices a change at its next poll
                self.longest_pause = max(self.longest_pause, now - self.asked_at)
        self.asked_at = now
