"""Makes Ctrl-C, SIGTERM and another library's alarm end a block that runs the user's code."""

from __future__ import annotations

import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from types import FrameType

from wavetank.core.interrupts.deadlines import has_timers
from wavetank.core.interrupts.lost_interrupts import (
    accept_interrupt,
    is_keeping_interrupts,
    keeping_interrupts,
    raise_interrupt,
)
from wavetank.core.interrupts.signals import raising_once


class ExternalTimeout(BaseException):
    """Carries the ``error`` of another library's alarm past the handlers for failed checks."""

    def __init__(self, error: BaseException) -> None:
        super().__init__()
        self.error = error


class _ExternalAlarm:
    """Wraps the handler of another library's alarm.

    pytest-timeout calls ``pytest.fail``, which would look like a failure of the interrupted code.
    """

    def __init__(self, handler: Callable[[int, FrameType | None], object]) -> None:
        self._handler = handler

    def __call__(self, number: int, frame: FrameType | None) -> None:
        __tracebackhide__ = True
        try:
            self._handler(number, frame)
        except BaseException as error:
            raise_interrupt(ExternalTimeout(error))


@contextmanager
def ending_on_interrupt() -> Iterator[None]:
    """End the block with ``KeyboardInterrupt``, or with whatever another library's alarm raises.

    Such blocks may be nested. Python delivers signals only to the main thread.
    """
    __tracebackhide__ = True
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    with ExitStack() as stack:
        if not is_keeping_interrupts():
            stack.enter_context(raising_once())
        handler = signal.getsignal(signal.SIGALRM) if hasattr(signal, "SIGALRM") else None
        if callable(handler) and not isinstance(handler, _ExternalAlarm) and not has_timers():
            stack.enter_context(_carrying_timeout(handler))
        stack.enter_context(keeping_interrupts())
        yield


@contextmanager
def _carrying_timeout(handler: Callable[[int, FrameType | None], object]) -> Iterator[None]:
    __tracebackhide__ = True
    try:
        signal.signal(signal.SIGALRM, _ExternalAlarm(handler))
        yield
    except ExternalTimeout as timeout:
        accept_interrupt()
        raise timeout.error.with_traceback(timeout.__traceback__) from None
    finally:
        signal.signal(signal.SIGALRM, handler)
