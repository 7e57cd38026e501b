"""Raises an interrupt again if the interrupted code has swallowed it.

A signal's handler raises wherever the code happens to be. A finalizer, a callback of asyncio, a
future and a bare ``except`` all drop that exception, and the test would go on and pass. So the
interrupt is remembered, and a profile function checks at each later call that it is still on its
way out. If it is not, that call raises it. None of this costs anything before an interrupt.

The same mechanism postpones an interrupt while wavetank enters or leaves a ``with`` block, so that
no patch or timer stays behind.
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from inspect import CO_ASYNC_GENERATOR, CO_COROUTINE, CO_GENERATOR
from itertools import takewhile
from traceback import walk_stack
from types import FrameType

from wavetank.core.interrupts.forced_exit import forcing_exit, tracing_all_greenlets

MAX_POSTPONED_CALLS = 20_000
"""The calls in which a ``with`` block may be entered or left before an interrupt is raised."""

MAX_CATCHES = 3
"""A function that has swallowed the interrupt this often is ended by force."""

_TEST_RUNNERS = ("wavetank", "hypothesis", "_pytest", "pluggy", "unittest")
"""The packages that catch an interrupt only to pass it on, or to report what has been found."""

_PATCHING = (
    *("wavetank", "time_machine", "contextlib", "functools", "weakref", "_weakrefset"),
    *("os", "collections", "random", "signal", "enum", "warnings"),
)
"""wavetank and what it calls to make and undo its changes. Other code may block for long."""

_WITH_METHODS = ("__enter__", "__exit__", "enter_context")

_SUSPENDS = CO_GENERATOR | CO_COROUTINE | CO_ASYNC_GENERATOR


class _Watch(ExitStack):
    """Follows an ``error`` until it is closed."""

    def __init__(self, error: BaseException) -> None:
        super().__init__()
        self.error = error
        self._is_ignored = False
        self._postponed_calls = 0
        self._catches: Counter[FrameType] = Counter()
        self._outer_hook = sys.unraisablehook
        self._outer_profile = sys.getprofile()
        self.enter_context(tracing_all_greenlets())
        self.callback(self._remove_hooks)
        sys.unraisablehook = self._on_ignored
        sys.setprofile(self._on_event)

    def _remove_hooks(self) -> None:
        sys.setprofile(self._outer_profile if callable(self._outer_profile) else None)
        if sys.unraisablehook == self._on_ignored:
            sys.unraisablehook = self._outer_hook

    def _on_ignored(self, ignored: sys.UnraisableHookArgs) -> None:
        if _comes_from(ignored.exc_value, self.error):
            self._is_ignored = True
        else:
            self._outer_hook(ignored)

    @property
    def is_swallowed(self) -> bool:
        """Whether the interrupt was postponed, or was last seen by code that may drop it."""
        traceback = self.error.__traceback__
        if traceback is None or self._is_ignored:
            return True
        catcher = traceback.tb_frame
        is_in_future = catcher.f_code.co_flags & CO_COROUTINE
        return bool(is_in_future) or _package_of(catcher) not in _TEST_RUNNERS

    def _on_event(self, frame: FrameType, event: str, _argument: object) -> None:
        if event != "call" or frame.f_globals is globals():
            return
        if self.error.__traceback__ is not None and _comes_from(sys.exception(), self.error):
            self._is_ignored = False
        elif self.is_swallowed and not self._postpones(frame):
            self._raise_in(frame)

    def _postpones(self, frame: FrameType) -> bool:
        self._postponed_calls += 1
        if frame.f_code.co_flags & _SUSPENDS:  # it would skip the `finally` blocks that it is in
            return True
        callers = (each for each, _ in walk_stack(frame))
        return self._postponed_calls < MAX_POSTPONED_CALLS and _is_in_with_method(callers)

    def _raise_in(self, frame: FrameType) -> None:
        """Raise the interrupt in a frame by a trace function; a profile function would be lost."""
        frames = [frame]
        if (traceback := self.error.__traceback__) is not None:
            self._catches[traceback.tb_frame] += 1
            if self._catches[traceback.tb_frame] == MAX_CATCHES:
                frames.append(traceback.tb_frame)
        self._is_ignored = False
        self.enter_context(forcing_exit(frames, self.error))


def _package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def _is_in_with_method(frames: Iterator[FrameType]) -> bool:
    return any(each.f_code.co_name in _WITH_METHODS for each in frames)


def _comes_from(error: BaseException | None, interrupt: BaseException) -> bool:
    """Return whether the error is the interrupt, or was raised while that was being handled."""
    seen = set()
    while error is not None and error is not interrupt and id(error) not in seen:
        seen.add(id(error))
        error = error.__context__
    return error is interrupt


class _Blocks:
    """The ``depth`` of the main thread's blocks that keep interrupts, and the present ``watch``."""

    def __init__(self) -> None:
        self.depth = 0
        self.watch: _Watch | None = None


_blocks = _Blocks()


def raise_interrupt(error: BaseException) -> None:
    """Raise an interrupt from a signal's handler. Within ``keeping_interrupts``, it is not lost.

    A second one is never postponed.
    """
    __tracebackhide__ = True
    if not _blocks.depth:
        raise error
    is_first = _blocks.watch is None
    accept_interrupt()
    callers = (each for each, _ in walk_stack(sys._getframe()))
    is_patching = _is_in_with_method(takewhile(lambda e: _package_of(e) in _PATCHING, callers))
    _blocks.watch = _Watch(error)
    if not (is_first and is_patching):
        raise error


def accept_interrupt() -> None:
    """Record that the caller has caught the interrupt on purpose, and goes on."""
    watch = _blocks.watch
    _blocks.watch = None
    if watch is not None:
        watch.close()


@contextmanager
def keeping_interrupts() -> Iterator[None]:
    """End a block of the main thread with its interrupt, whatever the code in it catches."""
    __tracebackhide__ = True
    earlier = _blocks.watch
    _blocks.depth += 1
    try:
        yield
    except BaseException:
        watch = _blocks.watch
        if watch is not None and watch is not earlier and watch.is_swallowed:
            raise watch.error from None
        raise
    else:
        watch = _blocks.watch
        if watch is not None and watch is not earlier:
            raise watch.error
    finally:
        _blocks.depth -= 1
        if not _blocks.depth:
            accept_interrupt()


def is_keeping_interrupts() -> bool:
    """Return whether the main thread is within ``keeping_interrupts``."""
    return _blocks.depth > 0
