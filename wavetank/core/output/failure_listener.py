"""Reports a failure or an interrupt to the test runner, while the failed test is still working.

A failed test goes on to find margins, further failures and a fix. The pytest plugin listens, so
that the failure is not lost meanwhile. It imports this module in every run.
"""

from __future__ import annotations

from contextlib import AbstractContextManager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Protocol

from wavetank.core.context_variables import setting
from wavetank.core.interrupts.lost_interrupts import accept_interrupt

if TYPE_CHECKING:
    from wavetank.core.traces.trace import Trace

STOP_REASON = "interrupted; the remaining tests were not run"


class FailureListener(Protocol):
    """The test runner's side."""

    def on_machine(self, machine: type) -> None:
        """Note that the search of a machine class begins."""

    def on_failure(self, trace: Trace) -> None:
        """Save and show a counterexample. The same one comes again when its explanation grows."""

    def on_interrupt(self) -> None:
        """Start no further test. This one has caught an interrupt, in order to report a failure."""


_LISTENER: ContextVar[FailureListener | None] = ContextVar("failure_listener", default=None)


def listening(listener: FailureListener) -> AbstractContextManager[None]:
    """Send the announcements of the block to ``listener``."""
    return setting(_LISTENER, listener)


def announce_machine(machine: type) -> None:
    """Notify the listener, if there is one, that the search of a machine class begins."""
    if (listener := _LISTENER.get()) is not None:
        listener.on_machine(machine)


def announce_failure(trace: Trace | None) -> None:
    """Pass a counterexample to the listener, if both exist."""
    if trace is not None and (listener := _LISTENER.get()) is not None:
        listener.on_failure(trace)


def announce_interrupt() -> None:
    """Report to the listener, if there is one, that an interrupt was caught."""
    accept_interrupt()
    if (listener := _LISTENER.get()) is not None:
        listener.on_interrupt()
