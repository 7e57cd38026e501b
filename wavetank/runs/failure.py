"""A step that throws or hangs is a counterexample: the model must be total on what it enables.

Rules of this file: while a step is made, its action is noted in ``_stepping``; ``watched`` has a
timer look at it now and then, and a step that has not ended in between is broken off. What counts
is how long it has computed, not the time of day: on a crowded machine any step can take seconds.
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
"""Seconds between two looks at the step that is being made; one that computes all along hangs."""

SURELY_HANGS_AFTER = 1.0
"""The same, for a step that has hung before."""

WAITS_FOR_EVER = 12
"""A step seen at so many looks more hangs though it does not compute: it sleeps, or waits."""


class StepHangs(BaseException):
    """A step of the model has not ended for a long time.

    Like an interrupt it comes from outside at any line, so it is no ``Exception``: neither the
    model nor a user's own program takes it for an error of what it has just called.
    """


class InvariantHangs(Exception):
    """The function of an invariant has not come to its end for a long time."""


class InvariantThrows(Exception):
    """The function of an invariant has thrown: no finding, for it says nothing of the step.

    ``__cause__`` is what it has thrown, or that it hangs.
    """


def blame_invariant(error: BaseException) -> NoReturn:
    """Raise ``InvariantThrows`` for an error that came up while the invariants were asked."""
    if isinstance(error, StepHangs):
        said = f"an invariant does not come to its end ({error})"
        error = InvariantHangs(said).with_traceback(error.__traceback__)
    raise InvariantThrows(f"{type(error).__name__}: {error}") from error


def _of_every_world(name: str, doc: str) -> Invariant:
    """An invariant that is asked by making the step."""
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
"""What is asked of every world, whatever else is asked."""


class _Stepping:
    """The action of the step that is being made, None between two steps; the step last looked at.

    ``computed``: seconds that this process had computed when the step was first looked at;
    ``looks``: how often it was looked at since. ``period``: seconds between two looks, 0 while
    nobody looks.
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
    """A step begins."""
    _stepping.action = action
    _stepping.number += 1


def went_on() -> None:
    """A small step of a schedule is made: how many there may be is not a matter of time."""
    _stepping.number += 1


def ended() -> None:
    """The step has ended."""
    _stepping.action = None


@contextmanager
def stepping(action: Action) -> Iterator[None]:
    """Within the block the step of ``action`` is made."""
    began(action)
    try:
        yield
    finally:
        ended()


PROGRAMS = program.__code__.co_filename
"""The file that runs programs."""

_WATCHDOG = (__file__, deadlines.__file__)
"""Files whose frames are on top of the stack when a step is interrupted."""

BROKEN_OFF = (Exception, StepHangs)
"""What ends a step that leads nowhere: it throws, or it is broken off because it hangs."""


def failure(action: Action, error: BaseException) -> Finding:
    """What is to be said of a step that has thrown.

    Raises ``BadInput`` where a user's program breaks its contract, which is no finding.
    """
    if isinstance(error, NoProgram):
        raise BadInput(str(error)) from None
    if isinstance(error, StepHangs):
        said = f"{action.sentence()}: the step does not end ({error}){_where(error)}"
        return Finding(NO_STEP_HANGS, (said,))
    if isinstance(error, NeverEnds):
        return Finding(NO_STEP_HANGS, (f"{action.sentence()}: {error}",))
    if isinstance(error, ProgramError):
        said = f"{action.sentence()}: {error}"
    else:
        frames = traceback.extract_tb(error.__traceback__)
        last = frames[-1] if frames else None
        at = "" if last is None else f" ({Path(last.filename).name}:{last.lineno}, {last.name})"
        said = f"{action.sentence()}: {type(error).__name__}: {error}{at}"
    return Finding(EVERY_STEP_ENDS, (said,))


def _where(error: StepHangs) -> str:
    """The line at which it was broken off: of the program that was run, if there is one."""
    frames = [f for f in traceback.extract_tb(error.__traceback__) if f.filename not in _WATCHDOG]
    of_program = [frames[at + 1] for at, f in enumerate(frames[:-1]) if f.filename == PROGRAMS]
    if of_program:
        frames = [f for f in frames if f.filename == of_program[-1].filename]
    return f" at {frames[-1].filename}:{frames[-1].lineno}, {frames[-1].name}" if frames else ""


def _look() -> None:
    """Break the step off that has computed since the last look, or waits since many."""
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
    """Within the block, a step that computes for longer than ``seconds`` (some twice that) throws.

    So does one that neither ends nor computes, after ``WAITS_FOR_EVER`` times as long.

    Blocks may be nested; the innermost sets the period. Only the main thread can be watched.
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
