"""Signal handling: treats SIGTERM like Ctrl-C, and defers interrupts to a safe point.

A CI job that times out or a container that is stopped receives SIGTERM. The findings up to that
point are still reported and saved.
"""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def sigterm_as_interrupt() -> Iterator[None]:
    """Within the block, raise ``KeyboardInterrupt`` on SIGTERM.

    Does nothing if SIGTERM already has a handler, or outside the main thread.
    """
    is_main = threading.current_thread() is threading.main_thread()
    if not is_main or signal.getsignal(signal.SIGTERM) is not signal.SIG_DFL:
        yield
        return
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)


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

    is_main = threading.current_thread() is threading.main_thread()
    signals = (signal.SIGINT, signal.SIGTERM) if is_main else ()
    handled = [each for each in signals if signal.getsignal(each) is signal.default_int_handler]
    for each in handled:
        signal.signal(each, note)
    try:
        yield received
    finally:
        for each in handled:
            signal.signal(each, signal.default_int_handler)
