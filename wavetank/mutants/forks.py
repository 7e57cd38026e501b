"""Work in a copy of this process, which leaves nothing behind in it: no import, no cache."""

from __future__ import annotations

import os
import pickle
import resource
from collections.abc import Callable, Iterable, Iterator
from typing import TypeVar

T = TypeVar("T")

MEMORY = 4 << 30
"""Bytes of data that a copy with a limit may have: a mistake can make a list without end."""


def forked(work: Callable[[], Iterable[T]], seconds: float | None = None) -> Iterator[T]:
    """What ``work`` yields in a copy of this process; what it raises is raised here.

    Raises ``ChildProcessError`` if the copy dies, as it does after ``seconds`` of computing time.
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
    """Write what ``work`` yields, and what it raises, for ``received``."""
    with open(descriptor, "wb") as pipe:
        try:
            for each in work():
                pickle.dump(each, pipe)
                pipe.flush()
        except Exception as error:
            pickle.dump(error, pipe)


def received(descriptor: int) -> Iterator[T]:
    """What ``send`` has written."""
    with open(descriptor, "rb") as pipe:
        while pipe.peek(1):
            each = pickle.load(pipe)
            if isinstance(each, Exception):
                raise each
            yield each
