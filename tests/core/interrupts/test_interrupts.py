"""Handlers for interrupts."""

import signal

import pytest

from wavetank.core.interrupts.signals import (
    REPEATED_SIGNAL_SECONDS,
    RaiseOnce,
    defer_interrupts,
    handling_interrupts,
    sigterm_as_interrupt,
)


def test_a_signal_that_arrives_twice_is_one_interrupt(monkeypatch):
    now = [0.0]
    monkeypatch.setattr("wavetank.core.interrupts.signals.monotonic", lambda: now[0])
    with sigterm_as_interrupt(), handling_interrupts(RaiseOnce()):
        with defer_interrupts() as deferred:
            signal.raise_signal(signal.SIGTERM)
        assert deferred == [signal.SIGTERM]
        with pytest.raises(KeyboardInterrupt):
            signal.raise_signal(signal.SIGTERM)
        signal.raise_signal(signal.SIGTERM)
        now[0] += REPEATED_SIGNAL_SECONDS
        with pytest.raises(KeyboardInterrupt):
            signal.raise_signal(signal.SIGTERM)
