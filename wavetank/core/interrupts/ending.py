"""Makes Ctrl-C, SIGTERM and another library's alarm end a block that runs the user's code."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext

from wavetank.core.interrupts.deadlines import ending_on_external_timeout
from wavetank.core.interrupts.lost_interrupts import is_keeping_interrupts, keeping_interrupts
from wavetank.core.interrupts.signals import raising_once


@contextmanager
def ending_on_interrupt(*catchable: type[BaseException]) -> Iterator[None]:
    """End the block with ``KeyboardInterrupt``, or with whatever another library's alarm raises.

    An alarm's ``catchable`` error is an ordinary one. Such blocks may be nested. Python delivers
    signals only to the main thread.
    """
    __tracebackhide__ = True
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    handlers = nullcontext() if is_keeping_interrupts() else raising_once()
    with handlers, ending_on_external_timeout(*catchable), keeping_interrupts():
        yield
