"""The tasks of a hunt on a Dask cluster that is there already (``wavetank[dask]``).

Dask does a task again whose worker is lost; a task is a function of its words, so nothing changes
by that. Workers need this release of wavetank, and the user's own files under the same paths.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import chdir, suppress
from importlib import import_module
from pathlib import Path
from typing import Any

from wavetank.bad_input import BadInput, shortened
from wavetank.hunts.rounds import LAST_WORDS, Part, Task, carry_out
from wavetank.version import __version__

CONNECT_WITHIN = 10
"""Seconds that the scheduler has to answer."""

_ALONE = threading.Lock()
"""A defect is put back for a whole process, so its threads take turns."""


def _on_a_worker(task: Task, folder: str, version: str) -> Part:
    if version != __version__:
        raise BadInput(f"--dask: a worker has wavetank {__version__}; expected {version}, as here")
    with _ALONE, chdir(folder if Path(folder).is_dir() else "."):
        return carry_out(task)


class OnDask:
    """The workers of the scheduler at ``address``. Raises ``BadInput`` where there is none."""

    def __init__(self, address: str) -> None:
        try:
            self._dask: Any = import_module("distributed")
        except ImportError:
            raise BadInput("--dask needs Dask: pip install 'wavetank[dask]'") from None
        try:
            self._client = self._dask.Client(address, timeout=CONNECT_WITHIN)
        except (OSError, ValueError, TypeError) as error:
            raise BadInput(
                f"--dask {shortened(address)}: {error}; expected the address of a scheduler that "
                "runs, like tcp://127.0.0.1:8786"
            ) from None
        self._futures: list[Any] = []
        self._until: float | None = None

    def give(self, task: Task) -> None:
        """Somebody will do it, the earlier tasks first."""
        asked = (task, str(Path.cwd()), __version__)
        future = self._client.submit(_on_a_worker, *asked, pure=False, priority=-task.number)
        self._futures.append(future)
        self._until = task.until

    def wait(self, seconds: float) -> Part | None:
        """The next part; None when none comes in so many seconds."""
        with suppress(TimeoutError):
            self._dask.wait(self._futures, timeout=seconds, return_when="FIRST_COMPLETED")
        for future in self._futures:
            if future.done():
                part: Part = future.result()
                self._futures.remove(future)
                return part
        return None

    def stop(self) -> Iterator[Part]:
        """What is done. A thread cannot be interrupted, but tasks know when the time is up."""
        if self._until is not None and time.time() >= self._until:
            with suppress(TimeoutError):
                self._dask.wait(self._futures, timeout=LAST_WORDS)
        yield from (future.result() for future in self._futures if future.status == "finished")

    def close(self) -> None:
        """Our tasks are forgotten; the cluster stays."""
        self._client.close()
