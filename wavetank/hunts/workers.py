"""Processes that work for a hunt: they are given tasks, and give back parts.

Each has a pipe of its own and one task at a time, so one that is killed takes nothing with it:
another is started, and does that task again.
"""

from __future__ import annotations

import multiprocessing
import signal
import sys
import time
from collections import Counter, deque
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from multiprocessing.connection import Connection, wait
from multiprocessing.process import BaseProcess
from typing import Any

from wavetank.hunts.hunt import Progress
from wavetank.hunts.rounds import LAST_WORDS, Found, Part, Task, carry_out
from wavetank.support.errors import BadInput
from wavetank.traces.trace_file import dump_trace

DEATHS_MOST = 3
"""A task of which so many processes have died is not tried again."""


def _tell(pipe: Any, task: Task, now: Progress) -> None:
    if now.found is not None:
        pipe.send(Found(task.number, dump_trace(now.found), now.is_raw))
    if pipe.poll():  # nothing is sent to who is busy: the other end is gone
        raise EOFError


def heard(pipe: Any) -> Part | Found | None:
    """What a process says next; None if it has died. Raises its ``BadInput``."""
    try:
        said: Part | Found | str = pipe.recv()
    except (EOFError, OSError):
        return None
    if isinstance(said, str):
        raise BadInput(said)
    return said


def _work(pipe: Any) -> None:
    """What a process does: task by task. Told to end, it gives back what it has and ends."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # a terminal tells everybody; one decides
    with suppress(KeyboardInterrupt, EOFError, ConnectionError):
        while True:
            signal.signal(signal.SIGTERM, signal.default_int_handler)
            try:
                task = pipe.recv()
                part = carry_out(task, partial(_tell, pipe, task))
            except BadInput as error:
                pipe.send(str(error))
                return
            signal.signal(signal.SIGTERM, signal.SIG_IGN)
            pipe.send(part)
            if part.result.interrupted:
                return


class Processes:
    """At most so many ``jobs`` at work on this machine; each is started when there is work."""

    def __init__(self, jobs: int) -> None:
        self._jobs = jobs
        self._processes: dict[Any, BaseProcess] = {}
        self._busy: dict[Any, Task] = {}
        self._tasks: deque[Task] = deque()
        self._deaths: Counter[int] = Counter()

    def give(self, task: Task) -> None:
        """Somebody will do it."""
        self._tasks.append(task)

    def wait(self, seconds: float) -> Part | Found | None:
        """The next news; None when none comes in so many seconds."""
        while self._tasks and len(self._busy) < self._jobs:
            pipe = next((p for p in self._processes if p not in self._busy), None) or self._start()
            self._busy[pipe] = self._tasks.popleft()
            with suppress(OSError):  # it has died, which is heard below
                pipe.send(self._busy[pipe])
        for pipe in wait(list(self._busy), seconds):
            if isinstance(part := heard(pipe), Found):
                return part
            task = self._busy.pop(pipe)
            if part is not None and not part.result.interrupted:
                return part
            self._processes.pop(pipe).join()
            self._deaths[task.number] += 1
            if self._deaths[task.number] >= DEATHS_MOST:
                raise RuntimeError(f"{DEATHS_MOST} processes of the hunt have died of one task")
            self._tasks.appendleft(task)
        return None

    def stop(self) -> Iterator[Part | Found]:
        """Everybody ends; what they have until then."""
        for process in self._processes.values():
            process.terminate()
        until = time.monotonic() + LAST_WORDS
        for pipe in self._busy:
            while pipe.poll(max(until - time.monotonic(), 0)) and (news := heard(pipe)):
                yield news
                if isinstance(news, Part):
                    break

    def close(self) -> None:
        """Nobody is left."""
        for process in self._processes.values():
            process.kill()
            process.join()

    def _start(self) -> Any:
        context = multiprocessing.get_context("spawn")  # what a fork copies of threads may be stuck
        ours, theirs = context.Pipe()
        process = context.Process(target=_work, args=(theirs,), daemon=True)
        process.start()
        self._processes[ours] = process
        theirs.close()
        return ours


if __name__ == "__main__":
    _work(Connection(int(sys.argv[1])))
