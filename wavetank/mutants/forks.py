"""Runs work in a forked process, so that it leaves no imports or caches in the parent."""

from __future__ import annotations

import os
import pickle
import resource
from collections.abc import Callable, Iterable, Iterator
from typing import TypeVar

T = TypeVar("T")

MEMORY = 4 << 30
"""Data limit in bytes for a fork with a time limit, because a mutant may grow a list forever."""


def forked(work: Callable[[], Iterable[T]], seconds: float | None = None) -> Iterator[T]:
    """Run ``work`` in a fork, yield its items, and re-raise its exception.

    Raises ``ChildProcessError`` if the fork dies, which it does after ``seconds`` of CPU time.
    """
    reading, writing = os.pipe()
    child = os.fork()
    if not child:
        code = 1
        try:
            os.close(reading)
            if seconds is not None:
                resource.setrlimit(resource.RLIMIT_CPU, (int(seconds) + 1,) * 2)
                resource.setrlimit(resource.RLIMIT_DATA, (MEMORY, MEMORY))
            send(work, writing)
            code = 0
        finally:
            os._exit(code)
    os.close(writing)
    try:
        yield from received(reading)
    finally:
        _, status = os.waitpid(child, 0)
    if status:
        raise ChildProcessError("it does not come to its end")


def send(work: Callable[[], Iterable[object]], descriptor: int) -> None:
    """Write the items that ``work`` yields, and its exception, for :func:`received` to read."""
    with open(descriptor, "wb") as pipe:
        try:
            for each in work():
                pickle.dump(each, pipe)
                pipe.flush()
        except Exception as error:
            pickle.dump(error, pipe)


def received(descriptor: int) -> Iterator[T]:
    """Yield the items that :func:`send` wrote, and re-raise an exception."""
    with open(descriptor, "rb") as pipe:
        while pipe.peek(1):
            each = pickle.load(pipe)
            if isinstance(each, Exception):
                raise each
            yield each
