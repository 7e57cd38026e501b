"""Adds the user's lines to the text of a refusal."""

from __future__ import annotations

import sys
from itertools import takewhile
from traceback import walk_stack
from types import FrameType

from wavetank.core.interception.thread_state import real_thread_id
from wavetank.core.modules.frames import package_of
from wavetank.stateful.calls.user_clock import rule_run_in_own_code
from wavetank.stateful.runtime.callers import users_line
from wavetank.stateful.user_code.call_sites import SourceLine, is_users_file

_RUNNERS = ("_pytest", "hypothesis")

_MAX_OUTER_LINES = 4


def at_present_line(problem: str, test_thread: int) -> str:
    """Return the problem after the user's innermost line, and before the lines that lead there.

    Those matter if the line is in shipped code, or in a library that is not in ``site-packages``.
    Another thread usually works for the test's own, so the lines of that come first.
    """
    caller = sys._getframe()
    rule_run = rule_run_in_own_code()
    if runtime := rule_run and rule_run.runtime:
        lines = list(runtime.origin(caller).lines)
    elif real_thread_id() == test_thread:
        lines = _users_lines(caller)
    else:
        lines = _users_lines(sys._current_frames().get(test_thread, caller)) + _users_lines(caller)
    if not lines:
        return users_line(caller) + problem
    *outer, innermost = (each.position() for each in dict.fromkeys(lines))
    path = f"\n  called from {' > '.join(outer[:_MAX_OUTER_LINES])}" if outer else ""
    return f"{innermost}: {problem}{path}"


def _users_lines(innermost: FrameType) -> list[SourceLine]:
    frames = takewhile(lambda each: package_of(each[0]) not in _RUNNERS, walk_stack(innermost))
    lines = [SourceLine(frame.f_code.co_filename, number) for frame, number in frames]
    return [each for each in reversed(lines) if is_users_file(each.file)]
