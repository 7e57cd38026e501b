"""Gives real threads and processes real time, since one may have what a simulated task awaits."""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from itertools import takewhile
from threading import Thread, active_count
from types import FrameType

from wavetank.core.interception.clocks import real_sleep
from wavetank.core.interception.threads import start_really
from wavetank.core.modules.frames import outer_frames, package_of
from wavetank.stateful.calls.concurrency.tasks import Task, TaskKind
from wavetank.stateful.user_code.call_sites import SourceLine, is_users_file

PAUSES = (0.001, 0.01, 0.1, 0.4, 0.5)
"""The real seconds in which a real thread or process may end a wait, before any time passes."""


class UnansweredLines(set[SourceLine]):
    """The user's lines at which a task has waited for all ``PAUSES`` in vain, once a test."""


class RealWorkers:
    """The real threads during one run of a procedure, and the processes that it starts."""

    def __init__(self, unanswered: UnansweredLines) -> None:
        self._unanswered = unanswered
        self._exist = active_count() > 1

    def note_process(self) -> None:
        """Record that the procedure starts a process."""
        self._exist = True

    def start_thread_of_module(self, thread: Thread, caller: FrameType) -> bool:
        """Really start a thread that a module starts at its import. Return whether it is one.

        The module outlasts the run, and starts it only once. A library's function that the import
        calls is different, since it starts its thread again on demand.
        """
        frames = outer_frames(caller)
        own = takewhile(lambda each: package_of(each) != "wavetank", frames)
        is_import = any(each.f_code.co_name == "_find_and_load" for each in own)
        code = caller.f_code
        if not (is_import and (code.co_name == "<module>" or is_users_file(code.co_filename))):
            return False
        start_really(thread)
        self._exist = True
        return True

    def answer_in_time(self, tasks: Sequence[Task], wake: Callable[[], bool]) -> bool:
        """Keep a simulated timeout of these tasks from expiring while a worker does the work.

        ``wake`` evaluates their waits, and returns whether a task can go on. So does this.
        """
        if not self._exist:
            return False
        waits = {each: each.wait for each in tasks if each.wait and each.wait.is_local}
        if any(each.condition is None for each in waits.values()):
            return False  # a task that spins may have yet to hand over the work
        senders = [each.sender for each in tasks]
        lines = {
            each.suspended_line()
            for each in waits
            if each.kind is not TaskKind.CONNECTION and each not in senders
        }
        if lines <= self._unanswered:
            return False
        if self.answer(wake):
            return True
        self._unanswered.update(lines)
        return False

    def answer(self, wake: Callable[[], bool]) -> bool:
        """Wait in real time until ``wake()`` is true, and return whether it is."""
        if self._exist or len(sys._current_frames()) > 1:
            for seconds in PAUSES:
                if wake():
                    return True
                real_sleep(seconds)
        return wake()
