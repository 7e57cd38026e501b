"""Decides what an exception means that ends a thread, or a task of asyncio that nobody asks."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Callable
from itertools import dropwhile
from pathlib import Path
from traceback import walk_tb
from types import FrameType
from typing import TYPE_CHECKING, Any, NamedTuple

from wavetank.core.interception.patches import Patches
from wavetank.core.modules.frames import module_of, outer_frames, package_of
from wavetank.core.secrets.program_output import hidden_first_line
from wavetank.stateful.calls.call_recorder import CallRecorder
from wavetank.stateful.calls.call_records import CallRecord, Topic
from wavetank.stateful.calls.failure_kinds import is_test_failure
from wavetank.stateful.calls.failure_moments import note_moment
from wavetank.stateful.calls.unwinding import Unwind
from wavetank.stateful.user_code.call_sites import is_users_file
from wavetank.stateful.user_code.statements import drops_result
from wavetank.stateful.user_code.user_source import is_result_used

if TYPE_CHECKING:
    from wavetank.stateful.calls.concurrency.tasks import Task
    from wavetank.stateful.calls.procedure_run import ProcedureRun

_RETURN_THEIR_TASK = ("create_task", "ensure_future", "_ensure_future")
"""The functions of ``asyncio.tasks`` that only create a task and return it."""


class _Crash(NamedTuple):
    """When an error has ended a thread or a task: after ``position`` records of the log."""

    origin: CallRecord
    position: int

    @classmethod
    def now(cls, calls: CallRecorder) -> _Crash:
        return cls(calls.origin_of_remark("raise", sys._getframe(1)), calls.next_position)

    def add_remark(self, calls: CallRecorder, event: str, error: BaseException) -> None:
        try:
            message = hidden_first_line(str(error))
        except Exception:  # the error's `__str__` is a library's
            message = ""
        text = f"{event}: {message}" if message else event
        calls.add_remark(self.origin, Topic.CRASH, text, event, self.position)


def fails_test(
    error: BaseException, kind: str, rule_run: ProcedureRun, crash: _Crash | None = None
) -> bool:
    """Return whether an error fails the test. The crash of a library's thread or task only warns.

    The error has happened now, or at the time of the ``crash``.
    """
    entries = walk_tb(error.__traceback__)
    own = list(dropwhile(lambda each: package_of(each[0]) in ("wavetank", "threading"), entries))
    if not own or is_users_file(own[0][0].f_code.co_filename):
        return True
    if isinstance(error, AssertionError) or not is_test_failure(error):
        return True
    subject = f"a {kind} of {package_of(own[0][0])}"
    _warn(error, subject, own, rule_run)
    event = f"{subject} ends with {type(error).__name__} at {position_in_package(own)}"
    crash = crash or _Crash.now(rule_run.calls)
    crash.add_remark(rule_run.calls, event, error)
    return False


def _warn(
    error: BaseException, subject: str, entries: list[tuple[FrameType, int]], rule_run: ProcedureRun
) -> None:
    package = package_of(entries[0][0])
    raised = type(error).__name__  # its message may have a secret
    problem = f"has {subject} that can end with {raised} at {position_in_package(entries)}"
    rule_run.warn(f"{raised} of {package}", problem)


def position_in_package(entries: list[tuple[FrameType, int]]) -> str:
    """Return the innermost line of the package with which a traceback begins."""
    package = package_of(entries[0][0])
    frame, line = [each for each in entries if package_of(each[0]) == package][-1]
    return f"{Path(frame.f_code.co_filename).name}:{line}"


class _Creation(NamedTuple):
    """The ``thread`` that has created a task, and whether it ``is_kept`` and ``is_users``."""

    thread: Task
    is_kept: bool
    is_users: bool


class AsyncioTasks:
    """The asyncio tasks of one process, and the errors that have ended them while ``counts()``."""

    def __init__(
        self, patches: Patches, rule_run: ProcedureRun, counts: Callable[[], bool]
    ) -> None:
        self.rule_run = rule_run
        self._injector = rule_run.injector
        self._counts = counts
        self._tasks: dict[asyncio.Task[Any], _Creation] = {}
        self._failed: dict[asyncio.Task[Any], _Crash] = {}
        self._discarded: set[asyncio.Future[Any]] = set()
        patches.replace(asyncio.Task, cancel=self._cancel)
        patches.call_before(vars(asyncio.tasks)["_GatheringFuture"], "__init__", self._note_gather)

    def add(self, task: asyncio.Task[Any], caller: FrameType) -> None:
        """Watch a task that this frame is creating."""
        frames = [frame for frame in outer_frames(caller) if package_of(frame) != "wavetank"]
        receiver = next((each for each in frames if not _only_returns_task(each)), caller)
        creator = next((each for each in frames if package_of(each) != "asyncio"), caller)
        is_users = is_users_file(creator.f_code.co_filename)
        thread = self.rule_run.scheduler.present
        self._tasks[task] = _Creation(thread, is_result_used(receiver), is_users)
        task.add_done_callback(self._note_end)

    def _note_end(self, task: asyncio.Task[Any]) -> None:
        error = task._exception  # exception() would retrieve it
        if error is None or task not in self._tasks or not self._counts():
            return
        if isinstance(error, Exception) or is_test_failure(error):
            self._failed[task] = _Crash.now(self.rule_run.calls)
            note_moment(error, self.rule_run)

    def _cancel(self, real: Any, task: asyncio.Task[Any], *arguments: Any, **options: Any) -> Any:
        # The real method marks the exception of a task that has ended as retrieved.
        if task in self._tasks and task.done():
            return False
        return real(task, *arguments, **options)

    def _note_gather(self, gather: FrameType, _outer: object, children: Any, **_: object) -> None:
        """Note the tasks whose exceptions ``gather`` returns to a caller that drops them."""
        caller = gather.f_back
        if caller is None or not self._counts() or not gather.f_locals.get("return_exceptions"):
            return
        if package_of(caller) == "asyncio" or drops_result(caller.f_code, caller.f_lasti):
            self._discarded.update(children)

    def task_that_has(self, error: BaseException) -> asyncio.Task[Any] | None:
        """Return the task that has ended with this error, unless it was raised again since."""
        entry = error.__traceback__
        for task in self._tasks:
            code = getattr(task.get_coro(), "cr_code", None) if task._exception is error else None
            if entry is not None and entry.tb_frame.f_code is code:
                return task
        return None

    def is_seen_by_user(self, task: asyncio.Task[Any]) -> bool:
        """Return whether the user's code has got the exception of a task, or still could have."""
        if not self._tasks[task].is_users or task in self._discarded:
            return False
        return not task._log_traceback or (self._may_be_awaited(task) and self._injector.has_killed)

    def _may_be_awaited(self, task: asyncio.Task[Any]) -> bool:
        """Return whether the code that has the task was ended from outside."""
        creation = self._tasks[task]
        is_ended = creation.thread.is_ending or self.rule_run.is_stopped
        return creation.is_kept and (is_ended or task.get_loop().is_running())

    def take_failure(self) -> BaseException | None:
        """Return the first error that nobody has retrieved and that fails the test. Forget all.

        Call this while the exception that ends the process, if any, is being handled.
        """
        unretrieved = [each for each in self._failed if each._log_traceback]
        failures = [each._exception for each in unretrieved if self._judge(each)]
        for task in unretrieved:
            task._log_traceback = False
        self._tasks.clear()
        self._failed.clear()
        self._discarded.clear()
        return next(iter(failures), None)

    def _judge(self, task: asyncio.Task[Any]) -> bool:
        """Return whether a task's error fails the test. Warn if that is uncertain."""
        error = task._exception
        assert error is not None
        ending = _error_of_process()
        if ending is not None and not is_test_failure(ending):
            return False
        is_uncertain = ending is None and self._may_be_awaited(task)
        if is_uncertain and self._injector.has_killed:  # the run without the kill decides
            return False
        if not fails_test(error, "task", self.rule_run, self._failed[task]):
            return False
        entries = list(walk_tb(error.__traceback__))
        if is_uncertain and entries:
            _warn(error, "a task, not awaited so far,", entries, self.rule_run)
        return not is_uncertain


def _only_returns_task(frame: FrameType) -> bool:
    return module_of(frame) == "asyncio.tasks" and frame.f_code.co_name in _RETURN_THEIR_TASK


def _error_of_process() -> BaseException | None:
    ending = sys.exception()
    if isinstance(ending, SystemExit):
        return None
    return ending.error if isinstance(ending, Unwind) else ending
