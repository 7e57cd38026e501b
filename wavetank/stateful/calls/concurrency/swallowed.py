"""Finds a failed assertion of the user's that a library has caught, as around a callback."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from functools import wraps
from itertools import dropwhile
from traceback import walk_stack
from types import FrameType
from typing import Any, NamedTuple

from wavetank.core.interception.patches import Patches
from wavetank.core.modules.frames import package_of
from wavetank.stateful.calls.concurrency.catchers import (
    KEEP_FOR_LATER,
    TEST_TOOLS,
    Call,
    goes_on_regardless,
    is_lost,
)
from wavetank.stateful.calls.concurrency.uncaught import AsyncioTasks
from wavetank.stateful.calls.failure_moments import note_moment
from wavetank.stateful.claims.own_invariants import is_failed_assertion

_IMMUTABLE_TYPE = 1 << 8
"""``Py_TPFLAGS_IMMUTABLETYPE``."""


class _Failure(NamedTuple):
    """An ``error``, the ``stack`` that has created it, innermost first, and the user's ``file``."""

    error: BaseException
    stack: list[Call]
    file: str

    def catching_calls(self) -> list[Call]:
        """Return the outermost call that the error has reached, and its callers if they are known.

        Return none if the error was not raised, or if a test tool has caught it.
        """
        entry = self.error.__traceback__
        if entry is None or package_of(entry.tb_frame) in TEST_TOOLS:
            return []
        outer = list(dropwhile(lambda each: each.frame is not entry.tb_frame, self.stack))
        return [Call(entry.tb_frame, entry.tb_lineno, entry.tb_lasti), *outer[1:]]

    def is_expected_by(self, catcher: Call) -> bool:
        """Return whether the user's code catches the error on purpose.

        A program that is not installed swallows an assertion of the test as a library does.
        """
        code = catcher.frame.f_code
        classes = (each for each in type(self.error).__mro__ if not issubclass(Exception, each))
        names = {"raises", *(each.__name__ for each in classes)}
        if not isinstance(self.error, AssertionError):
            names.add("fail")  # as in `except pytest.fail.Exception`
        is_named = not names.isdisjoint(code.co_names)
        return catcher.is_users and (is_named or code.co_filename == self.file)


class FailedAssertions:
    """The assertions of the user's that have failed while ``counts()``."""

    def __init__(self, patches: Patches, tasks: AsyncioTasks, counts: Callable[[], bool]) -> None:
        self._tasks = tasks
        self._counts = counts
        self._failures: dict[int, _Failure] = {}
        self._new: list[_Failure] = []
        subclasses = list(dict.fromkeys(_subclasses(AssertionError)))
        patches.callback(_update_slots, subclasses)
        patches.set_initializer(AssertionError, self._initializer(AssertionError))
        _update_slots(subclasses)
        initializing = [each for each in subclasses if "__init__" in vars(each)]
        if outcomes := sys.modules.get("_pytest.outcomes"):
            initializing.append(outcomes.Failed)
        for cls in initializing:  # they need not call AssertionError.__init__
            patches.set(cls, __init__=self._initializer(cls))

    def _initializer(self, cls: Any) -> Callable[..., None]:
        own = vars(cls).get("__init__")

        @wraps(cls.__init__)
        def initialize(error: Any, /, *arguments: Any, **options: Any) -> None:
            if id(error) not in self._failures and self._counts():
                self._note(error, sys._getframe(1))
            if own is None:
                super(cls, error).__init__(*arguments, **options)
            else:
                own(error, *arguments, **options)

        return initialize

    def _note(self, error: BaseException, creator: FrameType) -> None:
        frames = dropwhile(lambda each: _initializes(each[0], error), walk_stack(creator))
        stack = [Call(frame, line, frame.f_lasti) for frame, line in frames]
        position = next((n for n, each in enumerate(stack) if each.is_users), None)
        if not stack or not (position == 0 or _is_assertion_helper(stack[:position])):
            return
        failure = _Failure(error, stack, "" if position is None else _file_of(stack, position))
        self._failures[id(error)] = failure
        self._new.append(failure)
        note_moment(error, self._tasks.rule_run)

    def swallowed_for_good(self) -> BaseException | None:
        """Return a failure that a library has caught, and that will not reach the user's code."""
        if not self._new or sys.exception() is not None:
            return None
        failures = self._new
        self._new = []
        return next((each.error for each in failures if self._is_dropped_by_library(each)), None)

    def _is_dropped_by_library(self, failure: _Failure) -> bool:
        calls = failure.catching_calls()
        if not calls or calls[0].is_users or package_of(calls[0].frame) in KEEP_FOR_LATER:
            return False
        if not is_failed_assertion(failure.error) or self._tasks.task_that_has(failure.error):
            return False
        return goes_on_regardless(calls, failure.error)

    def take_unhandled(self) -> BaseException | None:
        """Return the first failure that was neither retried nor seen by the user. Forget all."""
        failures = self._failures.values()
        self._failures = {}
        self._new = []
        return next((each.error for each in failures if self._is_unhandled(each)), None)

    def _is_unhandled(self, failure: _Failure) -> bool:
        calls = failure.catching_calls()
        if not calls or not is_failed_assertion(failure.error):
            return False
        if task := self._tasks.task_that_has(failure.error):
            return not self._tasks.is_seen_by_user(task)
        if package_of(calls[0].frame) in KEEP_FOR_LATER:
            return True
        return not failure.is_expected_by(calls[0]) and is_lost(calls, failure.error)


def _subclasses(cls: type) -> Iterator[type]:
    """Yield the direct and indirect subclasses that can be changed."""
    each: type
    for each in cls.__subclasses__():
        if not each.__flags__ & _IMMUTABLE_TYPE:
            yield each
        yield from _subclasses(each)


def _update_slots(classes: list[Any]) -> None:
    # A class keeps the C function of an inherited `__init__` until that name is assigned.
    for cls in classes:
        if "__init__" not in vars(cls):
            cls.__init__ = None
            del cls.__init__


def _initializes(frame: FrameType, error: BaseException) -> bool:
    code = frame.f_code
    if code.co_name != "__init__" or not code.co_argcount:
        return False
    return frame.f_locals.get(code.co_varnames[0]) is error


def _file_of(stack: list[Call], position: int) -> str:
    """Return the file of the user's call, or "" if it only runs a helper that it was given."""
    code = stack[position].frame.f_code
    callee = stack[position - 1].frame.f_code.co_name  # a wrapper's name may have a prefix
    is_written_there = position == 0 or callee.removeprefix("wrap_") in code.co_names
    return code.co_filename if is_written_there else ""


def _is_assertion_helper(calls: list[Call]) -> bool:
    """Return whether these calls of libraries assert for the user, and not for themselves."""
    package = package_of(calls[0].frame)
    if package == "wavetank":
        return False
    return package in TEST_TOOLS or calls[-1].frame.f_code.co_name.startswith("assert")
