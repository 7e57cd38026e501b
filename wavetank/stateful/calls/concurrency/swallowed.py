"""Finds a failed assertion of the user's that a library has caught, as around a callback."""

from __future__ import annotations

import sys
from collections.abc import Callable, Collection
from traceback import walk_tb
from typing import TYPE_CHECKING, Any

from wavetank.core.interception.patches import Patches
from wavetank.core.modules.frames import package_of
from wavetank.stateful.user_code.call_sites import is_users_file

if TYPE_CHECKING:
    from asyncio import Task

_TEST_TOOLS = ("wavetank", "_pytest", "unittest")
"""These catch an exception for the test."""

_KEEP_FOR_LATER = ("asyncio", "concurrent", "anyio")
"""These catch an exception to raise it elsewhere."""


class FailedAssertions:
    """The ``AssertionError`` objects that the user's code has created while ``counts()``."""

    def __init__(self, patches: Patches, counts: Callable[[], bool]) -> None:
        self._errors: list[AssertionError] = []

        def initialize(error: AssertionError, *arguments: object) -> None:
            error.args = arguments
            caller = sys._getframe().f_back
            if caller is not None and is_users_file(caller.f_code.co_filename) and counts():
                self._errors.append(error)

        patches.set_initializer(AssertionError, initialize)

    def swallowed_for_good(self) -> AssertionError | None:
        """Return one that a library has caught, and that is not on its way to the user's code."""
        if not self._errors or sys.exception() is not None:
            return None
        for error in self._errors:
            if _is_last_seen_by_library(error) and error.__traceback__ is not None:
                catcher = error.__traceback__.tb_frame
                if package_of(catcher) not in _KEEP_FOR_LATER:
                    return error
        return None

    def take_unhandled(self, tasks: Collection[Task[Any]]) -> AssertionError | None:
        """Return the first that the user's code has not caught by now. Forget all of them.

        That includes one with which a task of asyncio has ended that nobody has awaited.
        """
        errors = self._errors
        self._errors = []
        lost = (
            e
            for e in errors
            if _is_last_seen_by_library(e) or _is_caught_blindly(e) or _ends(e, tasks)
        )
        return next(lost, None)


def _is_last_seen_by_library(error: AssertionError) -> bool:
    """A traceback begins with the outermost frame that the exception has reached."""
    traceback = error.__traceback__
    if traceback is None or package_of(traceback.tb_frame) in _TEST_TOOLS:
        return False
    return not is_users_file(traceback.tb_frame.f_code.co_filename)


def _is_caught_blindly(error: AssertionError) -> bool:
    """A program that is not installed swallows an assertion of the test as a library does."""
    frames = [frame for frame, _ in walk_tb(error.__traceback__)]
    if not frames or package_of(frames[0]) in _TEST_TOOLS:
        return False
    catcher = frames[0].f_code
    is_other_file = catcher.co_filename != frames[-1].f_code.co_filename
    return is_other_file and "AssertionError" not in catcher.co_names


def _ends(error: AssertionError, tasks: Collection[Task[Any]]) -> bool:
    ended = (each.get_coro() for each in tasks if each._exception is error)
    codes = [getattr(each, "cr_code", None) for each in ended]
    return error.__traceback__ is not None and error.__traceback__.tb_frame.f_code in codes
