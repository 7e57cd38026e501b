"""Decides on whose behalf a function of the standard library is called."""

from __future__ import annotations

import sys
from functools import cache
from pathlib import Path
from traceback import walk_stack
from types import FrameType

from wavetank.core.errors import BadInput

_FRAMEWORKS = frozenset(("wavetank", "hypothesis", "_pytest", "pluggy", "bdb", "_pydevd_bundle"))

_WAITING_IN_REAL_TIME = frozenset(
    ("subprocess", "multiprocessing", "threading", "queue", "asyncio", "concurrent", "socket")
)
"""These modules measure how long the operating system has made them wait."""


class NotSimulated(BadInput):
    """The user's code needs something that wavetank cannot simulate. That is no counterexample."""


def is_called_by_user(caller: FrameType) -> bool:
    """Return whether the frame is the user's code, or a library that the user's code has called.

    A module of wavetank that calls the user's functions, which may be those of a library, says so
    with the variable ``CALLS_USERS_FUNCTIONS``.
    """
    if package_of(caller) in _WAITING_IN_REAL_TIME:
        return False
    frame: FrameType | None = caller
    while frame is not None:
        package = package_of(frame)
        if package in _FRAMEWORKS:
            return "CALLS_USERS_FUNCTIONS" in frame.f_globals
        if package not in sys.stdlib_module_names and not _is_installed(frame.f_code.co_filename):
            return True
        frame = frame.f_back
    return False


def package_of(frame: FrameType) -> str:
    """Return the top-level package of the frame's code."""
    return str(frame.f_globals.get("__name__")).partition(".")[0]


@cache
def _is_installed(file: str) -> bool:
    return "site-packages" in file or "dist-packages" in file or file.startswith("<")


def users_line(caller: FrameType) -> str:
    """Return the prefix for an error, such as ``test_lock.py:12: ``, or "" without such a line.

    It is the innermost line of the user's, or else of a library.
    """
    frames = [
        frame
        for frame, _ in walk_stack(caller)
        if package_of(frame) not in _FRAMEWORKS | sys.stdlib_module_names
    ]
    frame = min(frames, key=lambda each: _is_installed(each.f_code.co_filename), default=None)
    return "" if frame is None else f"{Path(frame.f_code.co_filename).name}:{frame.f_lineno}: "
