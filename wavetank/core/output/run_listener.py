"""Reports to the test runner where each run of a test begins, and which runs have failed.

The pytest plugin imports this in every run, so it must not import the simulator.
"""

from __future__ import annotations

from contextlib import AbstractContextManager
from contextvars import ContextVar
from typing import Protocol

from wavetank.core.context_variables import setting


class RunListener(Protocol):
    """The test runner's side."""

    def on_run(self) -> None:
        """Note that a run begins. The previous one has ended."""

    def on_failed_run(self, error: BaseException) -> None:
        """Note that the present run has failed with this error."""


_LISTENER: ContextVar[RunListener | None] = ContextVar("run_listener", default=None)


def listening_for_runs(listener: RunListener) -> AbstractContextManager[None]:
    """Send the announcements of the block to ``listener``."""
    return setting(_LISTENER, listener)


def announce_run() -> None:
    """Notify the listener, if there is one, that a run begins."""
    if (listener := _LISTENER.get()) is not None:
        listener.on_run()


def announce_failed_run(error: BaseException) -> None:
    """Notify the listener, if there is one, that the present run has failed."""
    if (listener := _LISTENER.get()) is not None:
        listener.on_failed_run(error)
