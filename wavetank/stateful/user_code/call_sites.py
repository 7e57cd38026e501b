"""Where in its source a user's rule is, and the words in which a report says so."""

from __future__ import annotations

import linecache
import os
from functools import cache
from pathlib import Path
from traceback import walk_stack, walk_tb
from types import CodeType, FrameType
from typing import NamedTuple

from wavetank.core.secrets.secret_texts import hide_in_message
from wavetank.core.traces.places import RESTART_CALL, STATUS_EVENTS, Injection, Interruption, When
from wavetank.invariants.plurals import format_count
from wavetank.model.cluster.pod_kills import RejectPod

_STANDARD_LIBRARY = str(Path(os.__file__).parent) + os.sep
_WAVETANK = str(Path(__file__).parents[2]) + os.sep

_WAITS = ("run_for(", "run_until(", "converge(", "wait(", "hosts.wait_until_", "time.sleep(")
"""How the names of the calls that only wait begin."""


_AFFECTING_READS = (Interruption.BROKEN_WATCH, Interruption.SILENT_WATCH, Interruption.LAG)

STATE_READ = "self.state"
"""Stands for a call where a client reads the state."""

AFTER_FUNCTION = "wait(after the function)"
"""Stands for a call where the cluster plays on, until the claims of a test function are decided."""


class CallName(str):
    """The name of a call, with its ``targets``: all text arguments, even the omitted ones."""

    targets: tuple[str, ...]

    def __new__(cls, text: str, targets: tuple[str, ...] = ()) -> CallName:
        name = super().__new__(cls, text)
        name.targets = targets
        return name


class SourceLine(NamedTuple):
    """A line of the user's code."""

    file: str
    number: int

    def __str__(self) -> str:
        text = linecache.getline(self.file, self.number).strip()
        return f"{self.position()}: {hide_in_message(text)}"

    def position(self) -> str:
        """Return a text such as ``test_lock.py:12``."""
        return f"{Path(self.file).name}:{self.number}"

    def seen_from(self, home: str) -> str:
        """Return ``line 12`` in a report about its own file, or else its position."""
        return f"line {self.number}" if self.file == home else self.position()


type CallSite = tuple[SourceLine, ...]
"""The line of the rule, and then that of the helper which makes the call, if one does."""


@cache
def is_users_file(file: str) -> bool:
    """Return whether a source file is neither installed, nor Python's own, nor wavetank's."""
    is_installed = "site-packages" in file or "dist-packages" in file
    return not (is_installed or file.startswith(("<", _STANDARD_LIBRARY, _WAVETANK)))


def call_site(caller: FrameType, rule: CodeType | None) -> CallSite:
    """Return the site of the call that a frame is making for the rule with this code."""
    return site_of(call_stack(caller, rule))


def site_of(stack: tuple[SourceLine, ...]) -> CallSite:
    """Return the first and the last of the user's lines that lead to a call."""
    own = [each for each in stack if is_users_file(each.file)] or stack
    return tuple(dict.fromkeys((own[0], own[-1])))


def call_stack(caller: FrameType, rule: CodeType | None) -> tuple[SourceLine, ...]:
    """Like :func:`call_site`, with the lines of all helpers in between."""
    lines = []
    for frame, number in walk_stack(caller):
        lines.append(SourceLine(frame.f_code.co_filename, number))
        if frame.f_code is rule:
            return tuple(reversed(dict.fromkeys(lines)))
    return (lines[0],)


def method_of(call: str) -> str:
    """Return the name of a call without its arguments."""
    return call.partition("(")[0]


def is_wait(call: str) -> bool:
    """Return whether the call with this name only waits."""
    return call.startswith(_WAITS)


def describe_injection(
    injection: Injection, call: str, line: str, *, is_second_run: bool, victim: str
) -> str:
    """Return a sentence such as ``host cp2 loses power while line 24 waits``."""
    point = injection.place
    event = injection.describe_event(victim=victim)
    if point.call == RESTART_CALL:
        return f"{event} while the test is down"
    if point.call == AFTER_FUNCTION:
        return f"{event} {point.second:,} s after the function has returned"
    is_rejected = injection.event in STATUS_EVENTS and point.when is When.BEFORE
    if is_rejected or injection.event is Interruption.LOST_REQUEST:
        where = f"when {line} calls {call}, which fails without an effect"
    elif injection.event is Interruption.LATE_WRITE:
        event = f"the request of {line} arrives late"
        where = f"{point.when.value} {point.title}"
    elif injection.event in _AFFECTING_READS:
        where = f"when {line} calls {call}"
    elif injection.event is Interruption.DELAYS:
        where = f"from {call} on {line} onwards"
    elif point.when is When.BEFORE and isinstance(injection.event, RejectPod):
        where = f"once {line} calls {call}"
    elif point.when is When.BEFORE:
        where = f"before {line} calls {call}"
    elif point.when is When.AFTER and is_wait(point.call):
        where = f"after {line} has waited in {call}"
    elif point.when is When.AFTER:
        where = f"after {call} on {line} has taken effect"
    elif point.second:
        where = f"while {line} waits, {point.second:,} s into {call}"
    else:
        where = f"while {line} waits, at the start of {call}"
    details = []
    if point.number > 1:
        details.append(f"after {format_count(point.number - 1, 'such call')}")
    if is_second_run:
        details.append("in the second run")
    return ", ".join((f"{event} {where}", *details)) + injection.describe_length()


def describe_error(error: BaseException, rule: CodeType | None) -> str:
    """Return the line of a rule on which it has raised an error, or else the error's message."""
    for frame, number in walk_tb(error.__traceback__):
        if frame.f_code is rule:
            return str(SourceLine(frame.f_code.co_filename, number))
    return str(error)
