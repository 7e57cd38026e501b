"""A client's function or one of its background functions, and what it is waiting for."""

from __future__ import annotations

import sys
from collections.abc import Callable
from contextlib import ExitStack
from contextvars import copy_context
from functools import partial
from itertools import takewhile
from traceback import walk_stack
from types import CoroutineType, FrameType, GeneratorType

from attrs import define

from wavetank.core.errors import BadInput
from wavetank.stateful.execution.unwinding import Unwind
from wavetank.stateful.hypothesis_api.overhead import call_in_large_stack_chunk
from wavetank.stateful.runtime.callers import users_line
from wavetank.stateful.user_code.call_sites import SourceLine

CALLS_USERS_FUNCTIONS = True
"""Gives a client such as ``partial(time.sleep, 5)`` the simulated clock."""


@define
class Wait:
    """It ends at ``deadline``, or once its ``condition`` has been true and so it ``is_met``.

    Until ``polled_until``, the condition is evaluated each second, since it may read the clock.
    """

    deadline: float
    condition: Callable[[], object] | None = None
    polled_until: float = 0
    is_met: bool = False

    def evaluate(self) -> bool:
        """Evaluate the condition, and return whether it is true."""
        self.is_met = self.condition is not None and bool(self.condition())
        return self.is_met


class Task:
    """A function on its own greenlet, which belongs to the client with the number ``client``.

    - ``name``: such as ``client 2``. The places of its calls have it.
    - ``wait``: what it is waiting for, or None.
    - ``is_overtaken``: it goes on only when no task can that has not been interrupted.
    - ``is_ending``: it is being unwound, and so cannot wait any more.
    """

    def __init__(
        self, name: str, client: int, function: Callable[[], object], *, is_background: bool
    ) -> None:
        from greenlet import greenlet  # only a test with clients needs it

        self.name = name
        self.client = client
        self.is_background = is_background
        self.result: object = None
        self.wait: Wait | None = None
        self.is_overtaken = False
        self.is_ending = False
        self._function = function
        self._runner = sys._getframe()
        self._unwind: Unwind | None = None
        self._forced_exit = ExitStack()
        self._current = greenlet.getcurrent
        self._greenlet = greenlet(partial(call_in_large_stack_chunk, self._run))
        self._greenlet.gr_context = copy_context()

    def _run(self) -> None:
        __tracebackhide__ = True
        self._runner = sys._getframe()
        try:
            with self._forced_exit:
                if not self.is_ending:
                    self.result = self._function()
                    self._require_that_it_has_run()
        except Unwind as unwind:
            if unwind is not self._unwind:
                raise
        except SystemExit as request:
            if request.code not in (None, 0):
                raise

    def _require_that_it_has_run(self) -> None:
        """A lambda hides that it calls a function with ``yield`` or ``async``."""
        __tracebackhide__ = True
        result = self.result
        if isinstance(result, GeneratorType | CoroutineType) and result.__name__ != "<genexpr>":
            result.close()
            raise BadInput(
                f"concurrently: {self.name} only calls {result.__name__}, which has yield or "
                "async, and so never runs; write a plain function"
            )

    @property
    def has_ended(self) -> bool:
        """Whether its function has returned or raised."""
        return bool(self._greenlet.dead)

    @property
    def is_current(self) -> bool:
        """Whether the caller is on its greenlet, and not on another thread."""
        return self._current() is self._greenlet

    def is_twin_of(self, other: Task) -> bool:
        """Return whether both are clients with the same function, and neither has begun."""
        has_begun = bool(self._greenlet or other._greenlet)
        is_background = self.is_background or other.is_background
        return not has_begun and not is_background and self._function == other._function

    def is_due(self, now: float) -> bool:
        """Return whether it waits for nothing."""
        return self.wait is None or self.wait.is_met or self.wait.deadline <= now

    def frames(self, caller: FrameType) -> list[FrameType]:
        """Return its frames, from that of its function down to ``caller``."""
        stack = (frame for frame, _ in walk_stack(caller))
        return list(takewhile(lambda frame: frame is not self._runner, stack))[::-1]

    def present_frames(self, caller: FrameType) -> list[FrameType]:
        """Return its frames where it is suspended, or down to ``caller`` if it is running."""
        return self.frames(self._greenlet.gr_frame or caller)

    def describe_line(self) -> str:
        """Return where it is suspended, such as `` at test_lock.py:12``, or ""."""
        frame = self._greenlet.gr_frame
        line = "" if frame is None else users_line(frame).removesuffix(": ")
        return line and f" at {line}"

    def resume(self) -> None:
        """Run it until it suspends itself or ends. Its exception is raised here."""
        __tracebackhide__ = True
        self._greenlet.parent = self._current()
        self._greenlet.switch()

    def note_overtaken(self) -> None:
        """Record that it has been interrupted."""
        self.is_overtaken = True

    def begin_ending(self) -> None:
        """Make it unwind as soon as it runs."""
        self.is_ending = True

    # On its own greenlet.

    def suspend(self, wait: Wait | None) -> None:
        """Return to the scheduler, until that resumes it."""
        __tracebackhide__ = True
        if not self.is_ending:
            scheduler = self._greenlet.parent
            assert scheduler is not None
            self.wait = wait
            scheduler.switch()
            self.wait = None
            self.is_overtaken = False
        if self.is_ending:
            self.unwind(sys._getframe(1))

    def unwind(self, caller: FrameType) -> None:
        """Raise what ends it, whatever its handlers catch."""
        __tracebackhide__ = True
        self._unwind = self._unwind or Unwind(None, self._runner)
        self._unwind.raise_again(caller, self._forced_exit)


def function_name(frames: list[FrameType]) -> str:
    """Return the name of the outermost function that has one."""
    names = (each.f_code.co_name for each in frames)
    return next((each for each in names if each != "<lambda>"), "lambda")


def counters_in(frames: list[FrameType]) -> tuple[float, ...]:
    """Return the numbers in their variables and in those of ``self``, such as that of an attempt.

    A fraction is rounded, so that a jitter has few values.
    """
    scopes = [each.f_locals for each in frames]
    scopes += [getattr(each.get("self"), "__dict__", {}) for each in scopes]
    values = (value for each in scopes for value in each.values())
    return tuple(round(each, 1) for each in values if type(each) in (int, float))


def source_lines(frames: list[FrameType]) -> tuple[SourceLine, ...]:
    """Return the lines that these frames are executing."""
    return tuple(dict.fromkeys(SourceLine(e.f_code.co_filename, e.f_lineno) for e in frames))
