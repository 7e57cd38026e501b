"""Gives a context variable a value for the duration of a block."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TypeVar

T = TypeVar("T")


@contextmanager
def setting(variable: ContextVar[T], value: T) -> Iterator[None]:
    """Set a variable that has a default within the block, and restore its value afterwards.

    The block may end in another context, as when an async test uses a fixture. ``reset`` would
    raise there.
    """
    previous = variable.get()
    variable.set(value)
    try:
        yield
    finally:
        variable.set(previous)
