"""Gives a context variable a value for the duration of a block."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import Context, ContextVar, copy_context
from typing import Any

_own_variables: set[ContextVar[Any]] = set()


@contextmanager
def setting[T](variable: ContextVar[T], value: T) -> Iterator[None]:
    """Set a variable that has a default within the block, and restore its value afterwards.

    The block may end in another context, as when an async test uses a fixture. ``reset`` would
    raise there.
    """
    _own_variables.add(variable)
    previous = variable.get()
    variable.set(value)
    try:
        yield
    finally:
        variable.set(previous)


def with_own_variables(context: Context) -> Context:
    """Return a copy of a context with the present values of the variables of :func:`setting`."""
    extended = context.copy()
    for variable, value in copy_context().items():
        if variable in _own_variables:
            extended.run(variable.set, value)
    return extended
