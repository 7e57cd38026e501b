"""Start and await the processes of the cluster."""

from __future__ import annotations

import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

STAGE = Path(__file__).resolve().parents[2]
"""The folder that ``programs.stage`` has filled, when seen from inside the namespaces."""

OUTPUT = STAGE / "output"

STATE = Path("/run/cluster")
"""The cluster's files, in a file system that exists only inside the namespaces."""

KUBECONFIG = STATE / "kubeconfig"


def shell(script: str) -> None:
    subprocess.run(["sh", "-ec", script], check=True)


def spawn(log_name: str, *command: str) -> subprocess.Popen[bytes]:
    """Start a daemon in its own session, because Linux may share the CPU between sessions."""
    with (OUTPUT / f"{log_name}.log").open("ab") as log:
        return subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
        )


def in_background(function: Callable[..., object], *arguments: object) -> None:
    """Call a function in a thread that ends with the process."""
    threading.Thread(target=function, args=arguments, daemon=True).start()


def wait_for[T](what: str, condition: Callable[[], T | None], seconds: float = 240) -> T:
    """Return the first true result of ``condition``. Raises ``TimeoutError``."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting for {what}")
        time.sleep(0.5)
    return result
