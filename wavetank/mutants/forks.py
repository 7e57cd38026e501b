"""Runs work in a forked process, so that it leaves no imports or caches in the parent."""

from __future__ import annotations

import os
import pickle
from collections.abc import Callable, Iterable, Iterator
from typing import TypeVar

from wavetank.support.platforms import require_posix

T = TypeVar("T")

MEMORY_LIMIT_BYTES = 4 << 30
"""Data limit in bytes for a fork with a time limit, because a mutant may grow a list forever."""


def run_in_fork(work: Callable[[], Iterable[T]], seconds: float | None = None) -> Iterator[T]:
    """Run ``work`` in a fork, yield its items, and re-raise its exception.

    Raises ``ChildProcessError`` if the fork dies, which it does after ``seconds`` of CPU time.
    """
    require_posix("mutation testing")
    import resource

    reading, writing = os.pipe()
    child = os.fork()
    if not child:
        code = 1
        try:
            os.close(reading)
            if seconds is not None:
                resource.setrlimit(resource.RLIMIT_CPU, (int(seconds) + 1,) * 2)
                resource.setrlimit(resource.RLIMIT_DATA, (MEMORY_LIMIT_BYTES, MEMORY_LIMIT_BYTES))
            send_results(work, writing)
            code = 0
        finally:
            os._exit(code)
    os.close(writing)
    try:
        yield from receive_results(reading)
    finally:
        _, status = os.waitpid(child, 0)
    if status:
        raise ChildProcessError("the process crashed or timed out")


def send_results(work: Callable[[], Iterable[object]], descriptor: int) -> None:
    """Write the items that ``work`` yields, and its exception, for :func:`receive_results` to
    read.
    """
    with open(descriptor, "wb") as pipe:
        try:
            for each in work():
                pickle.dump(each, pipe)
                pipe.flush()
        except Exception as error:
            pickle.dump(error, pipe)


def receive_results(descriptor: int) -> Iterator[T]:
    """Yield the items that :func:`send_results` wrote, and re-raise an exception."""
    with open(descriptor, "rb") as pipe:
        while pipe.peek(1):
            each = pickle.load(pipe)
            if isinstance(each, Exception):
                raise each
            yield each
