"""Runs the functions of ``atexit`` when the process that has registered them ends."""

from __future__ import annotations

import atexit
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from types import FrameType
from typing import TYPE_CHECKING, Any

from wavetank.core.interception.built_ins import BuiltInFunction, original_function
from wavetank.stateful.calls.processes.processes import Process
from wavetank.stateful.runtime.callers import is_importing

if TYPE_CHECKING:
    from wavetank.stateful.calls.concurrency.runtime import Runtime

CALLS_USERS_FUNCTIONS = True
"""Gives a library's function the simulated clock and network."""

_REGISTER = BuiltInFunction(original_function(atexit, "register"))
_UNREGISTER = BuiltInFunction(original_function(atexit, "unregister"))


def patch_exit_handlers(runtime: Runtime) -> None:
    """Patch ``atexit`` until the procedure ends."""

    def is_simulated(caller: FrameType) -> bool:
        # Code whose state outlasts the run registers its function only once.
        is_restored = runtime.processes.modules.is_restored(caller.f_code.co_filename)
        return is_restored and runtime.controls(caller) and not is_importing(caller)

    def register(function: Callable[..., Any], /, *arguments: Any, **options: Any) -> Any:
        if not is_simulated(sys._getframe(1)):
            return _REGISTER.real(function, *arguments, **options)
        call = partial(function, *arguments, **options)
        runtime.processes.present.exit_handlers.append((function, call))
        return function

    def unregister(function: Callable[..., Any], /) -> None:
        if is_simulated(sys._getframe(1)):
            handlers = runtime.processes.present.exit_handlers
            handlers[:] = [each for each in handlers if each[0] != function]
        else:
            _UNREGISTER.real(function)

    runtime.patches.redirect(_REGISTER, register)
    runtime.patches.redirect(_UNREGISTER, unregister)


def run_exit_handlers(process: Process) -> None:
    """Run a process's exit handlers, the last first. As in a thread, an error fails the test."""
    __tracebackhide__ = True
    while process.exit_handlers:
        process.has_run_exit_handler = True
        with suppress(SystemExit):
            process.exit_handlers.pop()[1]()
