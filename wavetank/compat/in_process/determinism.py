"""Patches the wall clock, randomness and KUBECONFIG so that an operator is deterministic.

The patches apply only while the operator runs and are undone afterwards.
"""

from __future__ import annotations

import atexit
import logging
import os
import random
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import cache
from importlib import import_module
from pathlib import Path
from shutil import rmtree
from typing import Any
from unittest.mock import patch

from wavetank.compat.in_process import REPLACEMENTS as REPLACEMENTS
from wavetank.core.support.errors import BadInput
from wavetank.model.assembled.served import INITIAL_CLOCK_TIME
from wavetank.programs.operators.sandbox.determinism import ordered_as_completed
from wavetank.programs.operators.sandbox.network import HOST, PORT
from wavetank.programs.operators.timer_queue import TimerQueue
from wavetank.programs.serve.credentials import write_kubeconfig


class _WarningCapture(logging.Handler):
    """A log handler that sends warnings and errors to a callback instead of the terminal."""

    def __init__(self, hear: Callable[[str], None]) -> None:
        super().__init__(logging.WARNING)
        self._hear = hear

    def emit(self, record: logging.LogRecord) -> None:
        self._hear(record.getMessage())


KUBECONFIG_CACHING_MODULES = (
    "kubernetes.config.kube_config",
    "kubernetes_asyncio.config.kube_config",
)
"""Client modules that read KUBECONFIG once, at import time."""


@cache
def _kubeconfig_path() -> str:
    """Return the path of a kubeconfig for the simulator, written once per process."""
    folder = Path(tempfile.mkdtemp(prefix="wavetank-"))
    atexit.register(rmtree, folder, ignore_errors=True)
    return str(write_kubeconfig(folder / "kubeconfig", f"http://{HOST}:{PORT}"))


@contextmanager
def deterministic_environment(
    agenda: TimerQueue, seed: int, connect: Callable[..., Any], hear: Callable[[str], None]
) -> Iterator[Callable[[int], None]]:
    """Make the process deterministic inside the ``with`` block.

    Yields a function to call at each start of the operator; it reseeds the random generators.
    ``connect`` creates blocking sockets, and ``hear`` receives the operator's warnings.

    Raises ``BadInput`` if time-machine is not installed.
    """
    try:
        travel: Any = import_module("time_machine").travel
    except ModuleNotFoundError:
        raise BadInput(
            "--operator needs time-machine, which is not installed: pip install time-machine"
        ) from None
    entropy = random.Random()

    def begin(life: int) -> None:
        random.seed(f"{seed} {life}")
        entropy.seed(f"{seed} {life} uids")

    def sleep(seconds: float) -> None:
        deadline = agenda.now + seconds
        while agenda.now < deadline:
            agenda.go_on(deadline)

    replacements: dict[str, object] = {
        "os.urandom": entropy.randbytes,
        "random._urandom": entropy.randbytes,
        "time.sleep": sleep,
        "asyncio.as_completed": ordered_as_completed,
        "socket.create_connection": connect,
    }
    root = logging.getLogger()
    with ExitStack() as stack:
        config_path = _kubeconfig_path()
        stack.enter_context(patch.dict(os.environ, {"KUBECONFIG": config_path}))
        for name in KUBECONFIG_CACHING_MODULES:
            if name in sys.modules:
                location = "KUBE_CONFIG_DEFAULT_LOCATION"
                stack.enter_context(patch.object(sys.modules[name], location, config_path))
        for name in ("HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy"):
            os.environ.pop(name, None)
        for target, replacement in replacements.items():
            stack.enter_context(patch(target, replacement))
        with suppress(ModuleNotFoundError):
            stack.enter_context(patch("urllib3.util.connection.create_connection", connect))
        clock = stack.enter_context(travel(INITIAL_CLOCK_TIME, tick=False))
        agenda.on_time = lambda now: clock.move_to(INITIAL_CLOCK_TIME + now)
        stack.enter_context(patch.object(root, "handlers", [_WarningCapture(hear)]))
        stack.callback(root.setLevel, root.level)
        stack.callback(random.setstate, random.getstate())
        yield begin
