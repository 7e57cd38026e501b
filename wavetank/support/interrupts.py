"""A program that is told to end is interrupted like one whose user presses Ctrl-C.

That is how a job of a CI server ends when its time is up, and a container: what was found until
then is told and saved all the same.
"""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def ended_as_interrupted() -> Iterator[None]:
    """Within the block the signal to terminate is a ``KeyboardInterrupt``.

    Where somebody else listens to it, or in another thread than the main one, all stays as it is.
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
def interrupts_noted() -> Iterator[list[int]]:
    """Within the block the first interrupt is only put on the list; a second one is raised.

    For work that looks at the list whenever it can stop without loss.
    """
    noted: list[int] = []

    def note(number: int, _frame: object) -> None:
        if noted:
            raise KeyboardInterrupt
        noted.append(number)

    is_main = threading.current_thread() is threading.main_thread()
    signals = (signal.SIGINT, signal.SIGTERM) if is_main else ()
    ours = [each for each in signals if signal.getsignal(each) is signal.default_int_handler]
    for each in ours:
        signal.signal(each, note)
    try:
        yield noted
    finally:
        for each in ours:
            signal.signal(each, signal.default_int_handler)
