"""An end to what takes too long: after so many seconds the work is interrupted as by Ctrl-C.

A budget is asked between runs; in a large world a single run can take longer than all of it.
"""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType

from attrs import define


class TimeIsUp(KeyboardInterrupt):
    """The deadline has passed; whoever keeps what they have on Ctrl-C keeps it now too."""


@define
class Deadline:
    """``passed``: whether it has interrupted the work."""

    passed: bool = False


@contextmanager
def deadline(seconds: float | None) -> Iterator[Deadline]:
    """Interrupt the block after so many seconds; None for never.

    It needs the alarm of the process: where that is in use, or in another thread than the main
    one, nothing is interrupted.
    """
    found = Deadline()
    is_main = threading.current_thread() is threading.main_thread()
    if seconds is None or not is_main or signal.getsignal(signal.SIGALRM) is not signal.SIG_DFL:
        yield found
        return

    def ring(_signal: int, _frame: FrameType | None) -> None:
        found.passed = True
        raise TimeIsUp

    signal.signal(signal.SIGALRM, ring)
    signal.setitimer(signal.ITIMER_REAL, max(seconds, 0.01))
    try:
        yield found
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, signal.SIG_DFL)


@contextmanager
def at_most(seconds: float | None) -> Iterator[Deadline]:
    """Leave the block after so many seconds, and go on behind it."""
    end = Deadline()
    try:
        with deadline(seconds) as end:
            yield end
    except KeyboardInterrupt:
        if not end.passed:
            raise
