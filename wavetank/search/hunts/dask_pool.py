"""Runs the tasks of a hunt on an existing Dask cluster (``wavetank[dask]``).

Dask reruns a task whose worker is lost. A task is a function of its arguments, so this does not
change the result. Workers need the same wavetank release, and the user's files at the same paths.
"""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import CancelledError
from contextlib import contextmanager, suppress
from importlib import import_module
from multiprocessing import Pipe
from pathlib import Path
from typing import Any

from attrs import astuple

from wavetank.core.errors import BadInput, PoolLostError, errors_at, truncate_name
from wavetank.search.hunts import process_pool
from wavetank.search.hunts.parallel import SHUTDOWN_GRACE_SECONDS, PoolResult, PoolTask, TaskFinding
from wavetank.version import __version__

CONNECT_TIMEOUT_SECONDS = 10
"""Timeout for connecting to the Dask scheduler, in seconds."""

ANSWER_TIMEOUT_SECONDS = 30
"""Timeout for each request. Without one, Dask waits forever for a scheduler that has stopped."""

MAX_SECONDS_WITHOUT_WORKERS = 15
"""How long a hunt waits for a first worker, or for the replacement of the last one."""


def _run_task_on_worker(task: PoolTask, folder: str, version: str, topic: str) -> PoolResult | None:
    """Run a task in a new process, so that the user's files do not leak into the next hunt.

    Intermediate findings go to the scheduler's event log under ``topic``. Returns None if the
    deadline has already passed.
    """
    if version != __version__:
        raise BadInput(
            f"--dask: a worker has wavetank {__version__}; install version {version} there"
        )
    if task.until is not None and time.time() >= task.until:
        return None
    parent_pipe, child_pipe = Pipe()
    with child_pipe:  # a Dask worker is a daemon, so multiprocessing cannot start a child
        process = subprocess.Popen(
            [sys.executable, "-P", "-m", process_pool.__name__, str(child_pipe.fileno())],
            pass_fds=[child_pipe.fileno()],
            cwd=folder if Path(folder).is_dir() else None,
            env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
        )
    with process, parent_pipe:
        parent_pipe.send(task)
        while isinstance(message := process_pool.receive_message(parent_pipe), TaskFinding):
            import_module("distributed").get_worker().log_event(topic, astuple(message))
    if message is None or message.is_interrupted:
        raise RuntimeError(f"the worker process of task {task.number} died")
    return message


class DaskPool:
    """Task pool backed by the Dask scheduler at ``address``. Raises ``BadInput`` if unreachable."""

    def __init__(self, address: str, flag: str = "--dask") -> None:
        try:
            self._dask: Any = import_module("distributed")
        except ImportError:
            raise BadInput(f"{flag} needs Dask: pip install distributed") from None
        with errors_at(
            f"{flag} {truncate_name(address)}",
            OSError,
            ValueError,
            TypeError,
            advice="expected the address of a running scheduler, such as tcp://127.0.0.1:8786",
        ):
            self._client = self._dask.Client(address, timeout=CONNECT_TIMEOUT_SECONDS)
        self._futures: list[Any] = []
        self._topic = f"wavetank {self._client.id}"
        self._reported: set[TaskFinding] = set()
        self._until: float | None = None
        self._address = truncate_name(address)
        self._last_seen_worker = time.monotonic()

    @contextmanager
    def _connected(self) -> Iterator[None]:
        """Raise ``PoolLostError`` in place of what Dask raises without its scheduler."""
        lost = PoolLostError(f"the Dask scheduler at {self._address} has stopped answering")
        if self._client.status != "running":
            raise lost
        try:
            yield
        except Exception as error:
            if self._client.status == "running" and not isinstance(error, OSError | CancelledError):
                raise
            raise lost from error

    @property
    def threads(self) -> int:
        """The number of tasks that the cluster runs at once."""
        with self._connected():
            return sum(self._client.nthreads(callback_timeout=ANSWER_TIMEOUT_SECONDS).values())

    def give(self, task: PoolTask) -> None:
        """Submit a task. Tasks with lower numbers have priority."""
        arguments = (task, str(Path.cwd()), __version__, self._topic)
        with self._connected():
            future = self._client.submit(
                _run_task_on_worker,
                *arguments,
                pure=False,
                priority=-task.number,
                retries=process_pool.MAX_TASK_ATTEMPTS - 1,
            )
        self._futures.append(future)
        self._until = task.until

    def wait(self, seconds: float) -> PoolResult | TaskFinding | None:
        """Return the next result or finding, or None if none arrives within ``seconds``."""
        with self._connected():
            news = self._next_news(seconds)
        if news or self.threads:
            self._last_seen_worker = time.monotonic()
        if time.monotonic() - self._last_seen_worker > MAX_SECONDS_WITHOUT_WORKERS:
            raise PoolLostError(f"the Dask scheduler at {self._address} has no worker; start one")
        return news

    def _next_news(self, seconds: float) -> PoolResult | TaskFinding | None:
        if found := next(self._found(), None):
            return found
        with suppress(TimeoutError):
            self._dask.wait(self._futures, timeout=seconds, return_when="FIRST_COMPLETED")
        for future in self._futures:
            if future.done():
                part: PoolResult | None = future.result(ANSWER_TIMEOUT_SECONDS)
                self._futures.remove(future)
                return part
        return None

    def _found(self) -> Iterator[TaskFinding]:
        events = self._client.sync(  # this is get_events, which takes no timeout
            self._client.scheduler.events,
            topic=self._topic,
            callback_timeout=ANSWER_TIMEOUT_SECONDS,
        )
        for _, event in events:
            if (found := TaskFinding(*event)) not in self._reported:
                self._reported.add(found)
                yield found

    def stop(self) -> Iterator[PoolResult | TaskFinding]:
        """Yield the results and findings so far. Tasks cannot be interrupted, but have a
        deadline.
        """
        with suppress(PoolLostError), self._connected():
            if self._until is not None and time.time() >= self._until:
                with suppress(TimeoutError):
                    self._dask.wait(self._futures, timeout=SHUTDOWN_GRACE_SECONDS)
            finished = (each for each in self._futures if each.status == "finished")
            yield from filter(None, (each.result(ANSWER_TIMEOUT_SECONDS) for each in finished))
            yield from self._found()

    def close(self) -> None:
        """Release this hunt's tasks and disconnect. The cluster keeps running."""
        with suppress(OSError):  # the scheduler may be gone
            self._client.close()
