"""Decides on whose behalf a function of the standard library is called."""

from __future__ import annotations

import sys
from enum import Enum, auto
from functools import cache
from pathlib import Path
from types import FrameType

from wavetank.core.errors import BadInput
from wavetank.core.modules.frames import outer_frames, package_of
from wavetank.stateful.user_code.call_sites import is_users_file

_FRAMEWORKS = frozenset(("wavetank", "hypothesis", "_pytest", "pluggy", "bdb", "_pydevd_bundle"))

_GO_BETWEENS = (
    "wavetank.core.interception.",
    "_pytest.raises",
    "_pytest.fixtures",
    "_pytest.python",
    "pluggy.",
)
"""The modules that act for their callers."""


class NotSimulated(BadInput):
    """The user's code needs something that wavetank cannot simulate. That is no counterexample."""


def is_called_by_user(caller: FrameType) -> bool:
    """Return whether the frame is the user's code, or a library that the user's code has called.

    A module of wavetank that calls the user's functions, which may be those of a library, says so
    with the variable ``CALLS_USERS_FUNCTIONS``. ``subprocess`` waits for a real process. A
    thread that has only the frames of libraries, such as a pool's worker, is not the user's.
    """
    frame: FrameType | None = caller
    while frame is not None:
        kind = _kind_of_code(str(frame.f_globals.get("__name__")), frame.f_code.co_filename)
        if kind is _Code.TOOL:
            return "CALLS_USERS_FUNCTIONS" in frame.f_globals
        if kind is not _Code.LIBRARY:
            return kind is _Code.USER
        frame = frame.f_back
    return False


def is_called_by_wavetank(caller: FrameType) -> bool:
    """Return whether wavetank or Hypothesis makes a call for itself, directly or by a library.

    What pytest calls is the user's, since a finalizer or a plugin's fixture may be a library's
    function. ``subprocess`` only carries out a call that has been judged already.
    """
    for frame in outer_frames(caller):
        kind = _kind_of_code(str(frame.f_globals.get("__name__")), frame.f_code.co_filename)
        if kind is _Code.TOOL:
            return package_of(frame) != "_pytest" and "CALLS_USERS_FUNCTIONS" not in frame.f_globals
        if kind is not _Code.LIBRARY:
            return kind is _Code.SUBPROCESS
    return False


class _Code(Enum):
    USER = auto()
    LIBRARY = auto()
    TOOL = auto()
    SUBPROCESS = auto()


@cache
def _kind_of_code(module: str, file: str) -> _Code:
    package = module.partition(".")[0]
    if package == "subprocess":
        return _Code.SUBPROCESS
    if package in _FRAMEWORKS and not module.startswith(_GO_BETWEENS):
        return _Code.TOOL
    return _Code.USER if is_users_file(file) else _Code.LIBRARY


def is_importing(caller: FrameType) -> bool:
    """Return whether the frame runs as a part of an import."""
    frame: FrameType | None = caller
    while frame is not None and frame.f_code.co_name != "_find_and_load":
        frame = frame.f_back  # a generator would slow down each read of a clock
    return frame is not None


def is_program_module(name: str) -> bool:
    """Return whether a module is the user's or a library's, and no part of the test's tools."""
    package = name.partition(".")[0]
    return package not in _FRAMEWORKS and package not in sys.stdlib_module_names


def users_line(caller: FrameType) -> str:
    """Return the prefix for an error, such as ``test_lock.py:12: ``, or "" without such a line.

    It is the innermost line of the user's, or else of a library.
    """
    frames = [
        frame
        for frame in outer_frames(caller)
        if package_of(frame) not in _FRAMEWORKS | sys.stdlib_module_names
    ]
    frame = max(frames, key=lambda each: is_users_file(each.f_code.co_filename), default=None)
    return "" if frame is None else f"{Path(frame.f_code.co_filename).name}:{frame.f_lineno}: "
