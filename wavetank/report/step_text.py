"""Pieces of text that the terminal's step lists and the timeline have in common."""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from itertools import groupby
from typing import Any

from wavetank.core.output.brief import detail
from wavetank.core.runs.recovery import RecoveryResult
from wavetank.core.traces.trace import Trace
from wavetank.invariants.plurals import format_count

MAX_LINE_LENGTH = 160
"""Maximum length of a step's line, in characters. The HTML page has the full text."""


def format_rule_calls(trace: Trace, position: int) -> list[str]:
    """Return a line for each call of a rule, and each injection, after ``position`` actions."""
    calls = trace.machine.calls if trace.machine else ()
    kind = "function" if trace.is_of_function else "rule"
    lines: list[str] = []
    for call in calls:
        if call.start == position:
            lines.append(f"  {kind} {call.text}")
        events = (each.text for each in call.inside if each.step == position)
        lines += (detail(f"  in {call.rule}: {each}") for each in events)
    is_last = position == len(trace.actions)
    if is_last and trace.machine and trace.machine.ends and trace.machine.is_own_check:
        lines.append("  then the faults stop, the recovery phase ends, and teardown runs")
    return lines


def describe_recovery_phase(verdict: RecoveryResult[Any]) -> str:
    """Describe the recovery phase: ``32 rounds (213 steps), the last 2 repeat forever``."""
    rounds = format_count(verdict.rounds, "round")
    text = f"{rounds} ({format_count(len(verdict.actions), 'step')})"
    return f"{text}, {describe_cycle(verdict)}" if verdict.findings and verdict.cycle else text


def describe_cycle(verdict: RecoveryResult[Any]) -> str:
    """Describe the cycle: ``the last one repeats forever``, or ``seems to`` if it is not
    proven.
    """
    is_single = verdict.cycle == 1
    last = "the last one" if is_single else f"the last {verdict.cycle}"
    if verdict.certain:
        return f"{last} {'repeats' if is_single else 'repeat'} forever"
    return f"{last} {'seems' if is_single else 'seem'} to repeat forever"


def omit_rows[T](rows: Sequence[T], hidden: Container[int], prefix: str = "") -> Iterator[T | str]:
    """Yield the rows, with one line for each run of several whose indexes are ``hidden``."""
    for is_hidden, indexes in groupby(range(len(rows)), hidden.__contains__):
        group = [rows[index] for index in indexes]
        if is_hidden and len(group) > 1:
            yield f"{prefix}{len(group):,} lines omitted"
        else:
            yield from group


def truncate_line(line: str) -> str:
    """Truncate a line to ``MAX_LINE_LENGTH`` characters, about two terminal rows."""
    return line if len(line) <= MAX_LINE_LENGTH else f"{line[: MAX_LINE_LENGTH - 1].rstrip()}…"
