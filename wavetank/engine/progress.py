"""Shows what a long test has done and what remains, and says what it covered if interrupted."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from time import monotonic

from wavetank.core.interrupts.signals import sigterm_as_interrupt
from wavetank.core.output.brief import detail, joined
from wavetank.core.output.status_line import status_line_of_test

SECONDS_BEFORE_PROGRESS = 2.0
"""A shorter test shows no progress."""

REFRESH_SECONDS = 0.5
"""The shortest time between two updates."""

MAX_TIME_SHARE = 0.01
"""The share of the time that describing the progress may take. A large search has much to count."""


class _Progress:
    """The status line of one test, which is opened on ``stack`` once the test has proved long."""

    def __init__(self, stack: ExitStack, prefix: str) -> None:
        self._stack, self._due = stack, monotonic() + SECONDS_BEFORE_PROGRESS
        self._prefix = prefix
        self._show: Callable[[str], None] | None = None
        self.covered: dict[str, str] = {}
        self.processes = ""

    def show(self, describe: Callable[[], str]) -> None:
        if monotonic() < self._due:
            return
        self._show = self._show or self._stack.enter_context(status_line_of_test())
        began = monotonic()
        text = describe()
        self._due = began + max(REFRESH_SECONDS, (monotonic() - began) / MAX_TIME_SHARE)
        self._show(joined(self._prefix, text, detail(self.processes and f"; {self.processes}")))


_PROGRESS: ContextVar[_Progress | None] = ContextVar("progress", default=None)


@contextmanager
def reporting_progress(name: str, count_runs: Callable[[], int] = int) -> Iterator[None]:
    """Show the progress of the block, and add what it has covered to an interrupt, as a note.

    SIGTERM is an interrupt too. ``count_runs`` returns the number of random runs so far.
    """
    with showing_progress() as progress:
        try:
            yield
        except KeyboardInterrupt as interrupt:
            covered = progress.covered | {"random runs": f"{count_runs():,}"}
            lines = (joined(part, ": ", text) for part, text in covered.items())
            title = f"{name} was interrupted, so it is undecided. These had passed:"
            interrupt.add_note(joined(title, *lines, separator="\n  "))
            raise


@contextmanager
def showing_progress(prefix: str = "") -> Iterator[_Progress]:
    """Show the progress of the block, each line after ``prefix``."""
    with ExitStack() as stack, sigterm_as_interrupt():
        stack.callback(_PROGRESS.reset, _PROGRESS.set(progress := _Progress(stack, prefix)))
        yield progress


def show_progress(describe: Callable[[], str]) -> None:
    """Update the status line of the running test, if it has one and an update is due."""
    if (progress := _PROGRESS.get()) is not None:
        progress.show(describe)


def describe_processes(text: str) -> None:
    """Let the status line say from now on where the runs are played."""
    if (progress := _PROGRESS.get()) is not None:
        progress.processes = text


def record_covered(describe: Callable[[], str], part: str = "covered") -> None:
    """Keep a line on a part of the running test that has ended or was cut short."""
    if (progress := _PROGRESS.get()) is not None:
        progress.covered[part] = describe()
