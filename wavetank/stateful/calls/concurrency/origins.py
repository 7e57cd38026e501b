"""Finds the user's own lines that lead to a call, also from a library's thread or coroutine."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from inspect import CO_VARARGS, CO_VARKEYWORDS
from types import CodeType, FrameType
from typing import NamedTuple

from wavetank.core.modules.frames import package_of
from wavetank.stateful.user_code.call_sites import SourceLine, is_users_file

_CALLBACK_RUNNER = asyncio.Handle._run.__code__

_LAMBDA = "lambda"

_MAX_KNOWN_LINES = 4096

_known_lines: dict[tuple[int, int], tuple[SourceLine, CodeType]] = {}
"""The line of each instruction, by the identity of its code, which this keeps alive.

Each request of a poll passes the same dozens of lines, and Python decodes a table for each.
"""


class Origin(NamedTuple):
    """The user's ``lines``, outermost first, and the name of the outermost ``function``.

    ``stack`` also has the lines of libraries, which tell their calls apart. A task of asyncio has
    the ``function`` that has created it, if that ``is_named`` by the user, and its own ``routine``.
    """

    lines: tuple[SourceLine, ...]
    stack: tuple[SourceLine, ...]
    function: str
    routine: str = ""
    is_named: bool = False


def origin_of(frames: Sequence[FrameType], inherited: Origin) -> Origin:
    """Return the origin of what these frames do, outermost first.

    If none is the user's, the lines are those that have started the thread or coroutine.
    """
    own = users_frames(frames)
    stack = _source_lines(frames) or inherited.stack
    coroutine = next((n for n, e in enumerate(frames) if e.f_code is _CALLBACK_RUNNER), 0)
    if inherited.function and not users_frames(frames[coroutine:]):
        return inherited._replace(stack=stack)
    routine = _function_name(own or _without_runners(frames))
    function = inherited.function if coroutine and inherited.is_named else routine
    is_named = bool(own) and function != _LAMBDA
    return Origin(_source_lines(own) or inherited.lines, stack, function, routine, is_named)


def users_frames(frames: Sequence[FrameType]) -> list[FrameType]:
    """Return the frames that are neither a library's nor wavetank's."""
    return [each for each in frames if is_users_file(each.f_code.co_filename)]


def _without_runners(frames: Sequence[FrameType]) -> Sequence[FrameType]:
    """Return the frames of a library's functions, or else those below the task's own."""
    foreign = [each for each in frames if package_of(each) not in ("wavetank", "asyncio")]
    return [each for each in foreign if each.f_code.co_name != "__call__"] or frames[1:]


def _function_name(frames: Sequence[FrameType]) -> str:
    """Return the name of the outermost function that has one, and is no decorator's wrapper."""
    named = [each.f_code for each in frames if not each.f_code.co_name.startswith("<")]
    unwrapped = (each for each in named if not _is_wrapper(each))
    return next(unwrapped, named[0]).co_name if named else _LAMBDA


def _is_wrapper(code: CodeType) -> bool:
    """Return whether a function is a closure that takes ``*args`` and ``**kwargs``."""
    return bool(code.co_freevars and code.co_flags & CO_VARARGS and code.co_flags & CO_VARKEYWORDS)


def _source_lines(frames: Sequence[FrameType]) -> tuple[SourceLine, ...]:
    return tuple(dict.fromkeys(map(_source_line, frames)))


def _source_line(frame: FrameType) -> SourceLine:
    code = frame.f_code
    key = id(code), frame.f_lasti
    if (known := _known_lines.get(key)) is None:
        if len(_known_lines) >= _MAX_KNOWN_LINES:
            _known_lines.clear()
        known = _known_lines[key] = SourceLine(code.co_filename, frame.f_lineno), code
    return known[0]
