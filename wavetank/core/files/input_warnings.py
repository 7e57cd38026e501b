"""Passes warnings about input files from the readers to the command line, which prints them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from warnings import warn

MAX_WARNINGS_SHOWN = 20
"""Number of distinct warnings that a listener receives. The rest are only counted."""

_listeners: list[tuple[Callable[[str], object], set[str]]] = []


def report_warning(message: str, *, always: bool = False) -> None:
    """Pass a warning to the innermost listener. If there is none, ``always`` makes it Python's."""
    if always and not _listeners:
        warn(message, stacklevel=1)
    for listener, seen in _listeners[-1:]:
        if message not in seen:
            seen.add(message)
            if len(seen) <= MAX_WARNINGS_SHOWN:
                listener(message)


@contextmanager
def listen_for_warnings(listener: Callable[[str], object]) -> Iterator[None]:
    """Within the block, call ``listener`` once for each distinct warning."""
    seen: set[str] = set()
    _listeners.append((listener, seen))
    try:
        yield
    finally:
        _listeners.pop()
        if len(seen) > MAX_WARNINGS_SHOWN:
            listener(f"{len(seen) - MAX_WARNINGS_SHOWN:,} more about the input")
