"""Pool of local worker processes that run the tasks of a parallel hunt.

Each process has its own pipe and runs one task at a time, so killing one loses nothing else: a new
process starts and reruns that task.
"""

from __future__ import annotations

import multiprocessing
import os
import signal
import sys
import time
from collections import Counter, deque
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from multiprocessing import resource_tracker
from multiprocessing.connection import Connection, wait
from multiprocessing.process import BaseProcess
from typing import Any

from wavetank.core.errors import BadInput
from wavetank.core.interrupts.signals import block_sigint
from wavetank.core.traces.trace_file import encode_trace
from wavetank.search.hunts.hunt import HuntProgress
from wavetank.search.hunts.parallel import SHUTDOWN_GRACE_SECONDS, PoolResult, PoolTask, TaskFinding

MAX_TASK_ATTEMPTS = 3
"""Number of processes that may die on one task before it is no longer retried."""


def _report_progress(pipe: Any, task: PoolTask, now: HuntProgress) -> None:
    if now.found is not None:
        pipe.send(TaskFinding(task.number, encode_trace(now.found), now.is_raw))
    if pipe.poll():  # a busy worker is sent nothing, so the other end has closed
        raise EOFError


def receive_message(pipe: Any) -> PoolResult | TaskFinding | None:
    """Return a worker's next message, or None if it has died. Re-raises its ``BadInput``."""
    try:
        message: PoolResult | TaskFinding | str = pipe.recv()
    except EOFError, OSError:
        return None
    if isinstance(message, str):
        raise BadInput(message)
    return message


def _worker_main(pipe: Any) -> None:
    """Run tasks in a worker process. On SIGTERM, return the partial result and exit."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # a terminal signals all; the parent decides
    with suppress(KeyboardInterrupt, EOFError, ConnectionError):
        while True:
            signal.signal(signal.SIGTERM, signal.default_int_handler)
            try:
                task = pipe.recv()
                part = task.run(partial(_report_progress, pipe, task))
            except BadInput as error:
                pipe.send(str(error))
                return
            signal.signal(signal.SIGTERM, signal.SIG_IGN)
            pipe.send(part)
            if part.is_interrupted:
                return


class ProcessPool:
    """Task pool of at most ``jobs`` local processes, each started on demand."""

    def __init__(self, jobs: int) -> None:
        self._jobs = jobs
        self._processes: dict[Any, BaseProcess] = {}
        self._busy: dict[Any, PoolTask] = {}
        self._tasks: deque[PoolTask] = deque()
        self._deaths: Counter[int] = Counter()

    def give(self, task: PoolTask) -> None:
        """Queue a task."""
        self._tasks.append(task)

    def wait(self, seconds: float) -> PoolResult | TaskFinding | None:
        """Return the next result or finding, or None if none arrives within ``seconds``."""
        while self._tasks and len(self._busy) < self._jobs:
            pipe = next((p for p in self._processes if p not in self._busy), None) or self._start()
            self._busy[pipe] = self._tasks.popleft()
            with suppress(OSError):  # the process has died, which is handled below
                pipe.send(self._busy[pipe])
        for pipe in wait(list(self._busy), seconds):
            if isinstance(part := receive_message(pipe), TaskFinding):
                return part
            task = self._busy.pop(pipe)
            if part is not None and not part.is_interrupted:
                return part
            self._processes.pop(pipe).join()
            self._deaths[task.number] += 1
            if self._deaths[task.number] >= MAX_TASK_ATTEMPTS:
                raise RuntimeError(
                    f"{MAX_TASK_ATTEMPTS} worker processes died while running the same task"
                )
            self._tasks.appendleft(task)
        return None

    def stop(self) -> Iterator[PoolResult | TaskFinding]:
        """Stop all workers, and yield their results and findings so far."""
        for process in self._processes.values():
            process.terminate()
        until = time.monotonic() + SHUTDOWN_GRACE_SECONDS
        for pipe in self._busy:
            while pipe.poll(max(until - time.monotonic(), 0)) and (
                message := receive_message(pipe)
            ):
                yield message
                if not isinstance(message, TaskFinding):
                    break

    def close(self) -> None:
        """Kill all worker processes."""
        for process in self._processes.values():
            process.kill()
            process.join()

    def _start(self) -> Any:
        context = multiprocessing.get_context("spawn")  # forking with threads can deadlock
        parent_pipe, child_pipe = context.Pipe()
        process = context.Process(target=_worker_main, args=(child_pipe,), daemon=True)
        if os.name == "posix":
            resource_tracker.ensure_running()  # starting it would unblock SIGINT
        with block_sigint():  # the worker can ignore it only after its imports
            process.start()
            self._processes[parent_pipe] = process
        child_pipe.close()
        return parent_pipe


if __name__ == "__main__":
    _worker_main(Connection(int(sys.argv[1])))
