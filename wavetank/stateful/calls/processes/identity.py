"""Gives each client its own process ID and host name, and each process its own list of threads."""

from __future__ import annotations

import os
import platform
import random
import socket
import sys
import threading
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from itertools import count, islice
from types import FrameType
from typing import TYPE_CHECKING, Any

from wavetank.core.interception.built_ins import BuiltInFunction, original_function
from wavetank.core.interception.patches import Patches
from wavetank.core.modules.frames import module_of, outer_frames, package_of
from wavetank.stateful.calls.processes.processes import Process

if TYPE_CHECKING:
    from wavetank.stateful.calls.concurrency.runtime import Runtime

_GET_PID = BuiltInFunction(original_function(sys.modules[os.name], "getpid"))
_GET_HOST_NAME = BuiltInFunction(original_function(sys.modules["_socket"], "gethostname"))


def real_process_id() -> int:
    """Return the ID of the real process. In a client, ``os.getpid`` returns a simulated one."""
    pid: int = _GET_PID.real()
    return pid


def patch_identity(runtime: Runtime) -> None:
    """Patch the functions for the process ID and the host name, until the procedure ends."""
    real_pid = _GET_PID.real()
    system = platform.uname()  # it keeps its first result
    readers: set[str] = set()

    def client() -> Process | None:
        caller = sys._getframe(1).f_back
        present = runtime.processes.present
        if caller is None or not present.number or _GET_PID.real() != real_pid:
            return None
        if not runtime.controls(caller) or package_of(caller) == "psutil":  # it reads /proc
            return None
        readers.update(_importing_modules(caller))
        return present

    @contextmanager
    def watch_import() -> Iterator[Callable[[Collection[str]], bool]]:
        # A variable of the environment counts as identity if the client has its own value.
        process = runtime.processes.present
        drawn = random.getstate()

        def note_variable(caller: FrameType, _environment: object, name: str) -> None:
            if runtime.processes.has_own_variable(name):
                readers.update(_importing_modules(caller))

        def has_read(modules: Collection[str]) -> bool:
            drawing = runtime.processes.randomness.drawing_modules
            is_read = random.getstate() != drawn or not (readers | drawing).isdisjoint(modules)
            return bool(process.number) and is_read

        with Patches() as patches:
            patches.call_before(os._Environ, "__getitem__", note_variable)
            yield has_read

    def get_pid() -> int | None:
        return process.pid if (process := client()) else _GET_PID.real()

    def get_host_name() -> str:
        return process.host_name if (process := client()) else _GET_HOST_NAME.real()

    def describe_system(real: Callable[[], Any]) -> Any:
        found = real()
        process = client()
        return os.uname_result((found[0], process.host_name, *found[2:])) if process else found

    def describe_platform(real: Callable[[], Any]) -> Any:
        return system._replace(node=process.host_name) if (process := client()) else real()

    runtime.patches.set(runtime.processes.modules.imports, watch_identity=watch_import)
    runtime.patches.redirect(_GET_PID, get_pid)
    runtime.patches.redirect(_GET_HOST_NAME, get_host_name)
    runtime.patches.replace(os, uname=describe_system)
    runtime.patches.replace(platform, uname=describe_platform)


def _importing_modules(caller: FrameType) -> list[str]:
    """Return the innermost module whose import has led to this frame, if there is one."""
    frames = (frame for frame in outer_frames(caller) if frame.f_code.co_name == "<module>")
    return [module_of(each) for each in islice(frames, 1)]


def set_host_variable(process: Process) -> None:
    """Set ``HOSTNAME`` for the present client, as a container has it, unless the test has."""
    if os.environ.get("HOSTNAME") in (None, socket.gethostname()):
        os.environ["HOSTNAME"] = process.host_name


def patch_thread_lists(runtime: Runtime) -> None:
    """Hide the threads of pytest and of other clients, and number new ones alike in each run."""

    def list_threads(real: Callable[[], list[threading.Thread]]) -> list[threading.Thread]:
        return runtime.own_threads() if runtime.controls(sys._getframe(1)) else real()

    def count_threads(real: Callable[[], int]) -> int:
        return len(runtime.own_threads()) if runtime.controls(sys._getframe(1)) else real()

    runtime.patches.replace(threading, enumerate=list_threads, active_count=count_threads)
    runtime.patches.set(threading, _counter=count(1).__next__)
