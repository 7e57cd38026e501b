"""Keeps simulated code from changing how the test's process handles signals, and from its alarm."""

from __future__ import annotations

import os
import signal
import sys
from functools import partial
from typing import TYPE_CHECKING, Any

from wavetank.core.interrupts.deadlines import ALARM_FUNCTIONS, ALARM_SIGNALS
from wavetank.core.interrupts.signals import STOP_SIGNALS

if TYPE_CHECKING:
    from wavetank.stateful.calls.concurrency.runtime import Runtime

_INTERRUPTS = (signal.SIGINT, *ALARM_SIGNALS, *STOP_SIGNALS)
"""The signals that must end the test, whichever handler the procedure has."""


def patch_signals(runtime: Runtime) -> None:
    """A client is a process of its own, which gets no signals.

    The procedure's handlers last until it ends. One for an interrupt gets only the signals that the
    procedure sends to itself. No alarm is set, since it would ring in real time.
    """
    patches = runtime.patches
    built_in = sys.modules["_signal"]  # this reaches a name that was bound earlier
    own_handlers: dict[int, Any] = {}
    process = os.getpid()

    def is_simulated() -> bool:
        return os.getpid() == process and runtime.controls(sys._getframe(2))

    def set_handler(real: Any, number: int, handler: Any) -> Any:
        if not is_simulated():
            return real(number, handler)
        previous = own_handlers.get(number, built_in.getsignal(number))
        if runtime.is_in_task:
            return previous
        if number in _INTERRUPTS:
            own_handlers[number] = handler
        elif real(number, handler) is not None:  # else C code had set the previous one
            patches.callback(real, number, previous)
        return previous

    def send(real: Any, *arguments: int) -> None:
        __tracebackhide__ = True
        *receiver, number = arguments
        handler = own_handlers.get(number, signal.SIG_DFL)
        if handler == signal.SIG_DFL or receiver not in ([], [process]) or not is_simulated():
            real(*arguments)
        elif callable(handler):  # else the procedure ignores the signal
            handler(number, sys._getframe(2))

    def get_handler(real: Any, number: int) -> Any:
        return own_handlers[number] if number in own_handlers and is_simulated() else real(number)

    def set_alarm(no_alarm: object, real: Any, *arguments: float) -> Any:
        return no_alarm if is_simulated() else real(*arguments)

    patches.replace(built_in, signal=set_handler, getsignal=get_handler)
    patches.replace(os, kill=send)
    alarms = {name: partial(set_alarm, result) for name, result in ALARM_FUNCTIONS.items()}
    patches.replace(signal, raise_signal=send, **alarms)
