"""Reports a step that raises or hangs as a counterexample: enabled steps must be total.

The current step's action is recorded in :data:`_stepping`. :func:`watched` starts a watchdog timer
that polls it and interrupts a step that has not finished between two polls. The watchdog measures
CPU time, not wall-clock time, because any step can take seconds on a loaded machine.
"""

from __future__ import annotations

import time
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NoReturn

from wavetank.invariants.asking import Finding
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.program import NeverEnds, NoProgram, ProgramError, program
from wavetank.model.world import Action
from wavetank.support import deadlines
from wavetank.support.errors import BadInput

HANGS_AFTER = 5.0
"""Watchdog period in seconds. A step that uses the CPU for a whole period counts as hung."""

SURELY_HANGS_AFTER = 1.0
"""Watchdog period in seconds for a step that has hung before."""

WAITS_FOR_EVER = 12
"""Number of watchdog periods after which a sleeping or blocked step counts as hung."""


class StepHangs(BaseException):
    """Raised by the watchdog in a model step that does not terminate.

    Like ``KeyboardInterrupt``, it can occur on any line and is not an ``Exception``. Neither the
    model nor user code can then mistake it for an error from the function just called.
    """


class InvariantHangs(Exception):
    """Error for an invariant function that does not terminate."""


class InvariantThrows(Exception):
    """Error for an invariant function that raised. It is not a finding about the step.

    ``__cause__`` is the original exception, or :class:`InvariantHangs`.
    """


def blame_invariant(error: BaseException) -> NoReturn:
    """Raise :class:`InvariantThrows` for an error that occurred while checking invariants."""
    if isinstance(error, StepHangs):
        message = f"an invariant does not come to its end ({error})"
        error = InvariantHangs(message).with_traceback(error.__traceback__)
    raise InvariantThrows(f"{type(error).__name__}: {error}") from error


def _of_every_world(name: str, doc: str) -> Invariant:
    """Return an invariant that is checked implicitly, by executing the step."""
    return Invariant(
        name=name,
        component="",
        kind=Kind.ALWAYS,
        source="model/world.py: a step is total on enabled actions",
        check=lambda _: (),
        doc=doc,
    )


EVERY_STEP_ENDS = _of_every_world(
    "every_step_ends", "A step that is enabled leads to a world, and does not throw."
)
NO_STEP_HANGS = _of_every_world("no_step_hangs", "A step that is enabled comes to its end.")
OF_EVERY_WORLD = (EVERY_STEP_ENDS, NO_STEP_HANGS)
"""Invariants that are checked in every model, regardless of which others are selected."""


class _Stepping:
    """The watchdog's state.

    - ``action``: the current step's action, or None between steps.
    - ``number``, ``seen``: the step counter, and its value at the last poll.
    - ``computed``: the process's CPU time in seconds when the step was first polled.
    - ``looks``: the number of polls since then.
    - ``period``: the seconds between polls, or 0 while no watchdog is active.
    """

    action: Action | None = None
    number = 0
    seen = -1
    computed = 0.0
    looks = 0
    period = 0.0
    watcher: object = None


_stepping = _Stepping()


def began(action: Action) -> None:
    """Record the start of a step."""
    _stepping.action = action
    _stepping.number += 1


def went_on() -> None:
    """Record progress by one small step, so that a long schedule does not count as hung."""
    _stepping.number += 1


def ended() -> None:
    """Record the end of a step."""
    _stepping.action = None


@contextmanager
def stepping(action: Action) -> Iterator[None]:
    """Mark the block as the step for ``action``."""
    began(action)
    try:
        yield
    finally:
        ended()


PROGRAMS = program.__code__.co_filename
"""The source file of the program runner."""

_WATCHDOG = (__file__, deadlines.__file__)
"""Files whose frames are on top of the stack when a step is interrupted."""

BROKEN_OFF = (Exception, StepHangs)
"""Exceptions that abort a step: it raised, or the watchdog interrupted it."""


def failure(action: Action, error: BaseException) -> Finding:
    """Return the finding for a step that raised or hung.

    Raises ``BadInput`` if a user's program violated its contract, which is not a finding.
    """
    if isinstance(error, NoProgram):
        raise BadInput(str(error)) from None
    if isinstance(error, StepHangs):
        message = f"{action.sentence()}: the step does not end ({error}){_where(error)}"
        return Finding(NO_STEP_HANGS, (message,))
    if isinstance(error, NeverEnds):
        return Finding(NO_STEP_HANGS, (f"{action.sentence()}: {error}",))
    if isinstance(error, ProgramError):
        message = f"{action.sentence()}: {error}"
    else:
        frames = traceback.extract_tb(error.__traceback__)
        last = frames[-1] if frames else None
        location = (
            "" if last is None else f" ({Path(last.filename).name}:{last.lineno}, {last.name})"
        )
        message = f"{action.sentence()}: {type(error).__name__}: {error}{location}"
    return Finding(EVERY_STEP_ENDS, (message,))


def _where(error: StepHangs) -> str:
    """Format the location of the interrupt, preferring the running program's file."""
    frames = [f for f in traceback.extract_tb(error.__traceback__) if f.filename not in _WATCHDOG]
    program_frames = [
        frames[index + 1] for index, f in enumerate(frames[:-1]) if f.filename == PROGRAMS
    ]
    if program_frames:
        frames = [f for f in frames if f.filename == program_frames[-1].filename]
    return f" at {frames[-1].filename}:{frames[-1].lineno}, {frames[-1].name}" if frames else ""


def _look() -> None:
    """Poll the current step; interrupt it after one period of CPU time or many of waiting."""
    if _stepping.action is None or _stepping.number != _stepping.seen:
        _stepping.seen, _stepping.looks = _stepping.number, 0
        _stepping.computed = time.process_time()
        return
    _stepping.looks += 1
    computed = time.process_time() - _stepping.computed
    if computed > 0.9 * _stepping.period or _stepping.looks >= WAITS_FOR_EVER:
        raise StepHangs(f"for more than {_stepping.period:g} s")


@contextmanager
def watched(seconds: float = HANGS_AFTER) -> Iterator[None]:
    """Within the block, interrupt a step that uses more than ``seconds`` of CPU time.

    Detection can take about twice that long. A blocked step is interrupted after
    :data:`WAITS_FOR_EVER` times as long. Blocks may be nested; the innermost sets the period. Only
    the main thread can be watched.
    """

    def check() -> None:
        if _stepping.watcher is check:
            _look()

    outer = _stepping.watcher, _stepping.period
    _stepping.watcher, _stepping.period, _stepping.seen = check, seconds, -1
    try:
        with deadlines.timer(seconds, check, repeat=True):
            yield
    finally:
        (_stepping.watcher, _stepping.period), _stepping.seen = outer, -1
