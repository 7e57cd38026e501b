"""Maps a function over items in forked processes, which inherit all the state built so far."""

from __future__ import annotations

import os
import pickle
import signal
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import BinaryIO, NoReturn, TypeVar

from wavetank.support.interrupts import defer_interrupts

T = TypeVar("T")
R = TypeVar("R")


@contextmanager
def forked_map(function: Callable[[T], R], items: Sequence[T], jobs: int) -> Iterator[Iterator[R]]:
    """Yield an iterator over the results, in order. Leaving the block kills the workers.

    This process is one of the ``jobs``. It also computes whatever a worker fails to deliver, so an
    exception is raised here, and the results are the same where ``fork`` is unavailable.
    """
    jobs = max(min(jobs, len(items)), 1) if hasattr(os, "fork") else 1
    pipes: dict[int, BinaryIO] = {}

    def result_of(number: int) -> R:
        if (pipe := pipes.get(number % jobs)) is not None:
            with suppress(EOFError, pickle.UnpicklingError):
                result: R = pickle.load(pipe)
                return result
        return function(items[number])

    with ExitStack() as stack:
        with defer_interrupts() as interrupts, suppress(OSError):
            for job in range(1, jobs):
                reading, writing = os.pipe()
                pipes[job] = stack.enter_context(os.fdopen(reading, "rb"))
                with os.fdopen(writing, "wb") as output:
                    if (child := os.fork()) == 0:
                        _work(function, items[job::jobs], output, list(pipes.values()))
                    stack.callback(_stop, child)
        if interrupts:
            raise KeyboardInterrupt
        yield map(result_of, range(len(items)))


def _work(
    function: Callable[[T], object], items: Sequence[T], output: BinaryIO, unused: list[BinaryIO]
) -> NoReturn:
    """Send each result to the parent. If that has gone, the write fails and the worker exits."""
    try:
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        for pipe in unused:
            pipe.close()
        for item in items:
            output.write(pickle.dumps(function(item)))
            output.flush()
    finally:
        os._exit(0)


def _stop(child: int) -> None:
    with suppress(ProcessLookupError, ChildProcessError):
        os.kill(child, signal.SIGKILL)
        os.waitpid(child, 0)
