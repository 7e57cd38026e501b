"""Gives each process its own handlers, signals and alarm. None of them reaches the test's process.

As in CPython, a handler runs in the main thread, and interrupts its wait.
"""

from __future__ import annotations

import asyncio
import os
import signal
import sys
import threading
from collections.abc import Callable
from errno import EINVAL, ESRCH
from functools import partial
from math import ceil, inf
from typing import TYPE_CHECKING, Any

from wavetank.core.interception.built_ins import BuiltInFunction, original_function
from wavetank.core.interrupts.deadlines import ALARM_SIGNALS
from wavetank.core.interrupts.signals import STOP_SIGNALS
from wavetank.stateful.calls.processes.processes import Process

if TYPE_CHECKING:
    from wavetank.stateful.calls.concurrency.runtime import Runtime

_INTERRUPTS = (signal.SIGINT, *ALARM_SIGNALS, *STOP_SIGNALS)
"""From outside, these must end the test, whichever handler the procedure has."""

_HARMLESS = ("SIGCHLD", "SIGCONT", "SIGURG", "SIGWINCH", "SIGPIPE", "SIGXFSZ")
"""Without a handler, these have no effect on a Python process."""

_STOPPING = ("SIGSTOP", "SIGTSTP", "SIGTTIN", "SIGTTOU")

_BUILT_IN = sys.modules["_signal"]
"""Patching this also reaches ``from signal import signal``."""


_NAMES = {
    sys.modules[os.name]: ("kill", "killpg"),
    _BUILT_IN: ("raise_signal", "pthread_kill", "alarm", "setitimer", "getitimer", "pause"),
}

_FUNCTIONS = {
    name: BuiltInFunction(original_function(module, name))
    for module, names in _NAMES.items()
    for name in names
    if hasattr(module, name)
}


def name_of(number: int) -> str:
    """Return a name such as ``SIGTERM``."""
    return next((each.name for each in signal.Signals if each == number), f"signal {number}")


def handler_of(process: Process, number: int) -> Any:
    """Return a function, ``SIG_IGN``, or ``SIG_DFL`` for a signal that ends the process."""
    default = signal.default_int_handler if number == signal.SIGINT else signal.SIG_DFL
    handler = process.handlers.get(number, default)
    is_ignored = handler == signal.SIG_DFL and name_of(number) in _HARMLESS
    return signal.SIG_IGN if is_ignored else handler


class Signals:
    """The patched functions. Each gets the ``real`` one that it replaces."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._real_pid = os.getpid()

    def patch(self) -> None:
        """Patch the functions for signals and alarms until the procedure ends."""
        patches = self._runtime.patches
        patches.replace(_BUILT_IN, signal=self._set_handler, getsignal=self._get_handler)
        replacements: dict[str, Callable[..., Any]] = {
            "kill": self._kill,
            "killpg": self._kill_group,
            "raise_signal": self._raise,
            "pthread_kill": self._kill_thread,
            "alarm": self._set_alarm,
            "setitimer": self._set_timer,
            "getitimer": self._get_timer,
            "pause": self._pause,
        }
        for name, function in _FUNCTIONS.items():
            patches.redirect(function, partial(replacements[name], function.real))
        patches.replace(
            asyncio.SelectorEventLoop,
            add_signal_handler=self._add_to_loop,
            remove_signal_handler=self._remove_from_loop,
        )

    @property
    def _process(self) -> Process:
        return self._runtime.processes.present

    def _is_simulated(self) -> bool:
        caller = sys._getframe(1).f_back
        return bool(caller and os.getpid() == self._real_pid and self._runtime.controls(caller))

    # Handlers.

    def _set_handler(self, real: Any, number: int, handler: Any) -> Any:
        if not self._is_simulated():
            return real(number, handler)
        previous = self._own_handler(number)
        self._install(number, handler)
        if self._process.number or number in _INTERRUPTS:
            return previous
        earlier = real(number, handler)  # a child process of the procedure may send the signal
        if earlier is not None:  # else C code had set that one
            self._runtime.patches.callback(real, number, earlier)
        return previous

    def _install(self, number: int, handler: Any) -> None:
        if threading.current_thread() is not threading.main_thread():
            raise ValueError("signal only works in main thread of the main interpreter")
        if number not in signal.valid_signals():
            raise ValueError("signal number out of range")
        if name_of(number) in ("SIGKILL", "SIGSTOP"):
            raise OSError(EINVAL, os.strerror(EINVAL))
        self._process.handlers[number] = handler

    def _own_handler(self, number: int) -> Any:
        default = signal.default_int_handler if number == signal.SIGINT else _BUILT_IN.SIG_DFL
        return self._process.handlers.get(number, default)

    def _get_handler(self, real: Any, number: int) -> Any:
        return self._own_handler(number) if self._is_simulated() else real(number)

    def _add_to_loop(
        self, real: Any, loop: Any, number: int, callback: Callable[..., object], *arguments: Any
    ) -> None:
        if self._is_simulated():
            self._install(number, lambda *_: _call_soon(loop, callback, *arguments))
        else:
            real(loop, number, callback, *arguments)

    def _remove_from_loop(self, real: Any, loop: Any, number: int) -> Any:
        if not self._is_simulated():
            return real(loop, number)
        return self._process.handlers.pop(number, None) is not None

    # Sending.

    def _kill(self, real: Any, pid: int, number: int) -> None:
        # A module may have stored the real ID at its import, so that stands for the caller's.
        __tracebackhide__ = True
        if not self._is_simulated():
            real(pid, number)
        elif pid in (0, self._real_pid):
            self._send(self._process, number)
        elif (process := self._runtime.processes.with_id(pid)) is not None:
            self._send(process, number)
        else:
            real(pid, number)

    def _kill_group(self, real: Any, group: int, number: int) -> None:
        __tracebackhide__ = True
        if self._is_simulated() and group in (0, os.getpgrp(), self._process.pid):
            self._send(self._process, number)
        else:
            real(group, number)

    def _raise(self, real: Any, number: int) -> None:
        __tracebackhide__ = True
        if self._is_simulated():
            self._send(self._process, number)
        else:
            real(number)

    def _kill_thread(self, real: Any, thread: int, number: int) -> None:
        __tracebackhide__ = True
        if self._is_simulated():
            self._send(self._process, number)
        else:
            real(thread, number)

    def _send(self, process: Process, number: int) -> None:
        __tracebackhide__ = True
        if not process.is_alive:
            raise ProcessLookupError(ESRCH, os.strerror(ESRCH))
        if name_of(number) in _STOPPING and number not in process.handlers:
            self._runtime.refuse(f"sends {name_of(number)}, which is not simulated; use a pause")
        if number == signal.SIGINT and not process.number and number not in process.handlers:
            _FUNCTIONS["raise_signal"].real(number)  # its KeyboardInterrupt would end the test
        elif number and handler_of(process, number) != signal.SIG_IGN:
            process.signals.append(number)
            self._runtime.note_signal(process)

    def _pause(self, real: Any) -> None:
        __tracebackhide__ = True
        if not self._is_simulated():
            real()
            return
        process = self._process
        handled = process.handled
        self._runtime.wait(lambda: process.handled > handled)

    # The alarm.

    def _set_alarm(self, real: Any, seconds: int) -> Any:
        return ceil(self._arm(seconds, 0)[0]) if self._is_simulated() else real(seconds)

    def _set_timer(self, real: Any, which: int, seconds: float, interval: float = 0) -> Any:
        # Computing takes no simulated time, so a timer of CPU time never rings.
        if not self._is_simulated():
            return real(which, seconds, interval)
        return self._arm(seconds, interval) if which == signal.ITIMER_REAL else (0.0, 0.0)

    def _get_timer(self, real: Any, which: int) -> Any:
        if not self._is_simulated():
            return real(which)
        return self._remaining() if which == signal.ITIMER_REAL else (0.0, 0.0)

    def _remaining(self) -> tuple[float, float]:
        due, interval = self._process.alarm
        return (0.0, 0.0) if due == inf else (float(due - self._runtime.after(0)), float(interval))

    def _arm(self, seconds: float, interval: float) -> tuple[float, float]:
        remaining = self._remaining()
        self._process.alarm = (self._runtime.after(seconds), interval) if seconds else (inf, 0)
        if seconds:
            self._runtime.begin_scheduling()
        return remaining


def _call_soon(loop: Any, callback: Callable[..., object], *arguments: Any) -> None:
    if not loop.is_closed():
        loop.call_soon_threadsafe(callback, *arguments)


def ring_alarm(process: Process, now: float) -> None:
    """Give a process its signal, if that is due."""
    due, interval = process.alarm
    if due <= now:
        process.alarm = (now + interval, interval) if interval else (inf, 0)
        if handler_of(process, signal.SIGALRM) != signal.SIG_IGN:
            process.signals.append(signal.SIGALRM)
