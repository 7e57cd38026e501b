"""Pool of search worker processes.

Workers are forked, so they inherit the injected defect and the user's extensions.
"""

from __future__ import annotations

import multiprocessing
import signal
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from multiprocessing.connection import Connection
from typing import Any

from wavetank.core.platforms import require_posix
from wavetank.core.processes.forking import become_worker
from wavetank.core.runs.step_failures import hang_watchdog
from wavetank.search.explore.search.worker import Worker


class WorkerLost(Exception):
    """Raised when a worker process has exited, for example because it ran out of memory."""


class WorkerPool:
    """A pool of workers. The first worker runs in the calling process."""

    def __init__(self, workers: Sequence[Worker]) -> None:
        self._own = workers[0]
        self._pipes: dict[int, Connection] = {}
        self._processes = []
        for worker in workers[1:]:
            require_posix("--jobs")
            context = multiprocessing.get_context("fork")
            self._pipes[worker.number], child_pipe = context.Pipe()
            process = context.Process(target=self._serve, args=(worker, child_pipe), daemon=True)
            process.start()
            child_pipe.close()
            self._processes.append(process)

    def _serve(self, worker: Worker, pipe: Connection) -> None:
        """Serve requests until the parent closes the pipe. Only the parent handles interrupts."""
        become_worker(self._pipes.values(), on_stop=signal.SIG_IGN)
        with suppress(EOFError, ConnectionError), hang_watchdog():
            while True:
                method, arguments = pipe.recv()
                try:
                    result = method(worker, *arguments)
                except Exception as error:
                    result = error
                pipe.send(result)

    def ask(self, method: Callable[..., Any], whom: Mapping[int, tuple[Any, ...]]) -> list[Any]:
        """Call ``method`` on several workers in parallel, and re-raise their exceptions.

        ``whom`` maps each worker's number to its arguments.
        """
        try:
            for number, arguments in whom.items():
                if number:
                    self._pipes[number].send((method, arguments))
            results = [
                self._pipes[number].recv() if number else method(self._own, *whom[0])
                for number in sorted(whom)
            ]
        except EOFError, ConnectionError:
            raise WorkerLost from None
        for result in results:
            if isinstance(result, Exception):
                raise result
        return results

    def close(self) -> None:
        """Kill the worker processes."""
        for process, pipe in zip(self._processes, self._pipes.values(), strict=True):
            process.kill()
            process.join()
            pipe.close()
