"""Signal handling: treats SIGTERM and SIGHUP like Ctrl-C, and defers interrupts to a safe point.

A CI job that times out or a container that is stopped receives SIGTERM, and a closed terminal
sends SIGHUP. The findings up to that point are still reported and saved.
"""

from __future__ import annotations

import signal
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from math import inf
from time import monotonic
from types import FrameType

from wavetank.core.interrupts.lost_interrupts import raise_interrupt

STOP_SIGNALS = tuple(
    getattr(signal, name) for name in ("SIGTERM", "SIGHUP") if hasattr(signal, name)
)
"""The signals that are treated like Ctrl-C."""

REPEATED_SIGNAL_SECONDS = 2.0
"""Signals that arrive within this time count as one interrupt."""


def sigterm_as_interrupt() -> AbstractContextManager[None]:
    """Within the block, raise ``KeyboardInterrupt`` on SIGTERM and SIGHUP.

    Leaves alone a signal that has a handler or is ignored (``nohup``). Does nothing outside the
    main thread.
    """
    return _replacing_handlers(
        STOP_SIGNALS, lambda before: before is signal.SIG_DFL, signal.default_int_handler
    )


@contextmanager
def block_sigint() -> Iterator[None]:
    """Hold back SIGINT within the block. A process that is started in it inherits that."""
    if not hasattr(signal, "pthread_sigmask"):
        yield
        return
    before = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


@contextmanager
def defer_interrupts() -> Iterator[list[int]]:
    """Within the block, append the first interrupt to the yielded list, and raise on a second.

    For work that checks the list whenever it can stop safely.
    """
    received: list[int] = []

    def note(number: int, _frame: object) -> None:
        if received:
            raise KeyboardInterrupt
        received.append(number)

    with handling_interrupts(note):
        yield received


@contextmanager
def uninterrupted() -> Iterator[None]:
    """Finish the block before the first interrupt raises ``KeyboardInterrupt``."""
    with defer_interrupts() as interrupts:
        yield
    if interrupts:
        raise KeyboardInterrupt


class RaiseOnce:
    """A handler that raises ``KeyboardInterrupt``, but not for a signal soon after another.

    One interrupt may arrive twice: from the terminal or ``timeout``, and from a parent process.
    """

    def __init__(self) -> None:
        self._ignored_until = -inf

    def __call__(self, _number: int, _frame: object) -> None:
        __tracebackhide__ = True
        if monotonic() >= self._ignored_until:
            self._ignored_until = monotonic() + REPEATED_SIGNAL_SECONDS
            raise_interrupt(KeyboardInterrupt())


def raising_once() -> AbstractContextManager[None]:
    """Within the block, give :class:`RaiseOnce` the signals that have Python's own handler."""
    return _replacing_handlers(
        (signal.SIGINT, *STOP_SIGNALS),
        lambda before: before is signal.default_int_handler,
        RaiseOnce(),
    )


def handling_interrupts(handler: Callable[[int, object], None]) -> AbstractContextManager[None]:
    """Within the block, call ``handler`` for each signal that would raise ``KeyboardInterrupt``."""
    return _replacing_handlers(
        (signal.SIGINT, *STOP_SIGNALS),
        lambda before: before is signal.default_int_handler or isinstance(before, RaiseOnce),
        handler,
    )


@contextmanager
def _replacing_handlers(
    signals: Iterable[int],
    is_replaced: Callable[[object], bool],
    handler: Callable[[int, FrameType | None], object],
) -> Iterator[None]:
    """Within the block, give ``handler`` those signals whose present handler ``is_replaced``."""
    is_main = threading.current_thread() is threading.main_thread()
    with ExitStack() as stack:
        for each in signals:
            if is_main and is_replaced(signal.getsignal(each)):
                stack.callback(signal.signal, each, signal.signal(each, handler))
        yield
