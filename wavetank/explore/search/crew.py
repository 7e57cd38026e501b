"""Workers in processes of their own. They are forked, and so have the defect and a user's files."""

from __future__ import annotations

import multiprocessing
import signal
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from multiprocessing.connection import Connection
from typing import Any

from wavetank.explore.search.worker import Worker
from wavetank.runs.failure import watched


class WorkerLost(Exception):
    """The process of a worker has ended, for want of memory perhaps."""


class Crew:
    """Some workers; the first of them works in this process."""

    def __init__(self, workers: Sequence[Worker]) -> None:
        self._own = workers[0]
        self._pipes: dict[int, Connection] = {}
        self._processes = []
        context = multiprocessing.get_context("fork")
        for worker in workers[1:]:
            self._pipes[worker.number], theirs = context.Pipe()
            process = context.Process(target=self._serve, args=(worker, theirs), daemon=True)
            process.start()
            theirs.close()
            self._processes.append(process)

    def _serve(self, worker: Worker, pipe: Connection) -> None:
        """Do as asked until whoever asks is gone. What an interrupt means is for him to say."""
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.SIG_IGN)
        for other in self._pipes.values():
            other.close()
        with suppress(EOFError, ConnectionError), watched():
            while True:
                method, arguments = pipe.recv()
                try:
                    answer = method(worker, *arguments)
                except Exception as error:
                    answer = error
                pipe.send(answer)

    def ask(self, method: Callable[..., Any], whom: Mapping[int, tuple[Any, ...]]) -> list[Any]:
        """Call a method of these workers at once, each with his arguments. Raises what they do."""
        try:
            for number, arguments in whom.items():
                if number:
                    self._pipes[number].send((method, arguments))
            answers = [
                self._pipes[number].recv() if number else method(self._own, *whom[0])
                for number in sorted(whom)
            ]
        except (EOFError, ConnectionError):
            raise WorkerLost from None
        for answer in answers:
            if isinstance(answer, Exception):
                raise answer
        return answers

    def close(self) -> None:
        """End the processes."""
        for process, pipe in zip(self._processes, self._pipes.values(), strict=True):
            process.kill()
            process.join()
            pipe.close()
