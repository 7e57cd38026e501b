"""Modes for advancing simulated time: when clients are quiet, at a fixed rate, or manually.

This module decides only when time and the controllers advance. The session does the work.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.core.errors import BadInput, truncate_name


@frozen
class TimeMode:
    """The mode in which simulated time advances.

    - ``rate``: simulated seconds per real second. With 0, time does not advance by the real clock.
    - ``is_quiet``: whenever no client sends requests, jump from one timer to the next until the
      cluster is idle.
    """

    rate: float = 0
    is_quiet: bool = False

    @property
    def works(self) -> bool:
        """Whether the controllers run automatically after a write."""
        return self.is_quiet or self.rate > 0

    @property
    def is_real(self) -> bool:
        """Whether simulated time runs at real speed, so that it can agree with the clients'
        clocks.
        """
        return self.rate == 1

    @classmethod
    def parse(cls, text: str) -> TimeMode:
        """Parse ``quiet``, ``manual`` or a rate. Raises ``BadInput``."""
        if text in ("quiet", "manual"):
            return cls(is_quiet=text == "quiet")
        try:
            rate = float(text)
        except ValueError:
            rate = 0.0
        if not 0 < rate <= MAX_RATE:
            raise BadInput(
                f"--time {truncate_name(text)!r}: expected quiet, manual, or a number of "
                f"simulated seconds per real second (1 for real time, at most {MAX_RATE})"
            )
        return cls(rate)


MAX_RATE = 1000
CLIENT_QUIET_PERIOD_S = 0.02
"""Real seconds without a request after which the clients count as quiet."""

JOB_TTL_GRACE_S = 5.0
"""Real seconds for which a client's new Job is safe from its ``ttlSecondsAfterFinished``.

A simulated Job ends at once, where a real one runs long enough for its creator to open a watch.
"""

MAX_JOB_TTL_DELAY_S = 30.0
"""Real seconds after which expired Jobs are deleted even if clients keep creating new ones."""

IDLE_LIMIT_S = 60
"""Simulated seconds with only heartbeats after which time stops until the next request."""


PENDING_TIMER_IDLE_LIMIT_S = 900
"""Replaces :data:`IDLE_LIMIT_S` while a timer is pending: a rollout may take ten minutes to
fail.
"""
