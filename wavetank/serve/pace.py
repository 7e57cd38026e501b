"""When modelled time and the controllers move on: as fast as clients are quiet, at a rate, by hand.

Rules of this file: it says when; what then happens is the session's.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.support.errors import BadInput, shortened


@frozen
class Pace:
    """``rate``: modelled seconds in a real one; 0: time waits until it is told.

    ``is_quiet``: time passes whenever no client asks for anything, from one thing that is due to
    the next, until nothing happens any more.
    """

    rate: float = 0
    is_quiet: bool = False

    @property
    def works(self) -> bool:
        """Whether controllers work by themselves when something was written."""
        return self.is_quiet or self.rate > 0

    @property
    def is_real(self) -> bool:
        """Whether modelled time passes as that of the clients does, so that both can agree."""
        return self.rate == 1

    @classmethod
    def parse(cls, text: str) -> Pace:
        """``quiet``, ``manual``, or a number. Raises ``BadInput``."""
        if text in ("quiet", "manual"):
            return cls(is_quiet=text == "quiet")
        try:
            rate = float(text)
        except ValueError:
            rate = 0.0
        if not 0 < rate <= FASTEST:
            raise BadInput(
                f"--time {shortened(text)!r}: expected quiet, manual, or how many modelled seconds "
                f"pass in a real one (1 for real time, at most {FASTEST})"
            )
        return cls(rate)


FASTEST = 1000
QUIET_S = 0.02
"""Seconds without a request after which clients count as quiet."""

STILL_S = 60
"""Modelled seconds in which nothing but heartbeats happens: then time stands still, until somebody
asks for something."""

BOOKMARK_S = 60
"""Modelled seconds after which a client that takes bookmarks is told how far it is."""

PATIENT_S = 900
"""The same while somebody waits for a time to come: a rollout may take ten minutes to fail."""
