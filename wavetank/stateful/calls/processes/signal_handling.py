"""Runs the handlers of the signals that a process has got."""

from __future__ import annotations

import signal
import sys
from typing import Any

from wavetank.stateful.calls.processes.processes import Process
from wavetank.stateful.calls.processes.signals import handler_of

CALLS_USERS_FUNCTIONS = True
"""Gives a handler such as ``event.set`` the simulated locks."""


def ends_process(process: Process) -> bool:
    """Return whether a process has got a signal for which it has no handler."""
    return any(handler_of(process, each) == signal.SIG_DFL for each in process.signals)


def handle_signals(process: Process) -> int | None:
    """Run the handlers. Return the signal that ends the process, if one does."""
    __tracebackhide__ = True
    while process.signals:
        number = process.signals.pop(0)
        handler: Any = handler_of(process, number)
        if handler == signal.SIG_DFL:
            return number
        if callable(handler):
            process.handled += 1
            try:
                handler(int(number), sys._getframe())
            except BaseException as error:
                process.raised = error
                raise
    return None
