"""A clock that only the test advances, for timers, deadlines and the hang detector."""

import signal
import time

from wavetank.core.interrupts import deadlines
from wavetank.core.interrupts.deadlines import SystemClock, ThreadUsage

HANG_SECONDS = 300
"""The timeout of a wait for an event. It only turns a hang into a failure."""


def eventually(condition):
    """Wait until the condition holds, and fail after ``HANG_SECONDS``."""
    deadline = time.monotonic() + HANG_SECONDS
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


class ManualClock(SystemClock):
    """Time passes only in the methods that say what the thread does meanwhile.

    The alarm rings inside them, so it interrupts their caller as it would in real time.
    """

    def __init__(self):
        self._usage = ThreadUsage(sleeps=1)
        self._due = None
        self._period = 0.0

    def now(self):
        return self._usage.seconds

    def usage(self):
        return self._usage

    def count_continuations(self):
        pass

    def set_alarm(self, delay, period=0.0):
        previous = (0.0, 0.0) if self._due is None else (self._due - self.now(), self._period)
        self._due, self._period = self.now() + delay if delay else None, period
        return previous

    def compute(self, seconds, share=1.0):
        """Compute, with this share of a CPU."""
        self.advance(seconds, share, preemptions=int(share < 1))

    def sleep(self, seconds):
        """Sleep, or wait for a lock."""
        self.advance(seconds, sleeps=1)

    def freeze(self, seconds):
        """Be paused without a signal, as a container can be. The alarm rings late."""
        self._add(ThreadUsage(seconds, sleeps=1))
        self._ring_if_due()

    def advance(self, seconds, share=0.0, **counts):
        """Pass time, and add ``counts`` to the usage once between any two alarms."""
        end = self.now() + seconds
        while self.now() < end:
            stop = end if self._due is None else min(end, self._due)
            self._add(ThreadUsage(0, share * (stop - self.now()), **counts))
            self._usage = self._usage._replace(seconds=stop)
            self._ring_if_due()

    def _add(self, more):
        self._usage = ThreadUsage(*map(sum, zip(self._usage, more, strict=True)))

    def _ring_if_due(self):
        if self._due is not None and self._due <= self.now():
            self.set_alarm(self._period, self._period)
            signal.getsignal(signal.SIGALRM)(signal.SIGALRM, None)


def compute_forever():
    """Stand in for an endless loop in a test that uses the ``clock`` fixture."""
    deadlines.clock.compute(86_400)
    raise AssertionError("not interrupted after computing for a day")


def sleep_forever():
    """Stand in for a deadlock in a test that uses the ``clock`` fixture."""
    deadlines.clock.sleep(86_400)
    raise AssertionError("not interrupted after sleeping for a day")
