"""The tasks of a hunt on a Dask cluster that is there already (``wavetank[dask]``).

Dask does a task again whose worker is lost; a task is a function of its words, so nothing changes
by that. Workers need this release of wavetank, and the user's own files under the same paths.
"""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from importlib import import_module
from multiprocessing import Pipe
from pathlib import Path
from typing import Any

from attrs import astuple

from wavetank.hunts import workers
from wavetank.hunts.rounds import LAST_WORDS, Found, Part, Task
from wavetank.support.errors import BadInput, shortened
from wavetank.version import __version__

CONNECT_WITHIN = 10
"""Seconds that the scheduler has to answer."""


def _on_a_worker(task: Task, folder: str, version: str, topic: str) -> Part | None:
    """In a new process: the worker's own would keep the user's files for the next hunt.

    What is found on the way goes to the scheduler's log of the ``topic``. None: the time is up.
    """
    if version != __version__:
        raise BadInput(f"--dask: a worker has wavetank {__version__}; expected {version}, as here")
    if task.until is not None and time.time() >= task.until:
        return None
    ours, theirs = Pipe()
    with theirs:  # a worker is a daemon, of which multiprocessing starts no child
        process = subprocess.Popen(
            [sys.executable, "-P", "-m", workers.__name__, str(theirs.fileno())],
            pass_fds=[theirs.fileno()],
            cwd=folder if Path(folder).is_dir() else None,
            env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
        )
    with process, ours:
        ours.send(task)
        while isinstance(news := workers.heard(ours), Found):
            import_module("distributed").get_worker().log_event(topic, astuple(news))
    if news is None or news.result.interrupted:
        raise RuntimeError(f"the process of task {task.number} has died")
    return news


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
        self._topic = f"wavetank {self._client.id}"
        self._told: set[Found] = set()
        self._until: float | None = None

    def give(self, task: Task) -> None:
        """Somebody will do it, the earlier tasks first."""
        asked = (task, str(Path.cwd()), __version__, self._topic)
        future = self._client.submit(
            _on_a_worker, *asked, pure=False, priority=-task.number, retries=workers.DEATHS_MOST - 1
        )
        self._futures.append(future)
        self._until = task.until

    def wait(self, seconds: float) -> Part | Found | None:
        """The next news; None when none comes in so many seconds."""
        if found := next(self._found(), None):
            return found
        with suppress(TimeoutError):
            self._dask.wait(self._futures, timeout=seconds, return_when="FIRST_COMPLETED")
        for future in self._futures:
            if future.done():
                part: Part | None = future.result()
                self._futures.remove(future)
                return part
        return None

    def _found(self) -> Iterator[Found]:
        for _, told in self._client.get_events(self._topic):
            if (found := Found(*told)) not in self._told:
                self._told.add(found)
                yield found

    def stop(self) -> Iterator[Part | Found]:
        """What is done or found. Tasks cannot be interrupted, but know when the time is up."""
        if self._until is not None and time.time() >= self._until:
            with suppress(TimeoutError):
                self._dask.wait(self._futures, timeout=LAST_WORDS)
        yield from filter(None, (f.result() for f in self._futures if f.status == "finished"))
        yield from self._found()

    def close(self) -> None:
        """Our tasks are forgotten; the cluster stays."""
        self._client.close()
