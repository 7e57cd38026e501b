"""The steps of a user's own trace in a Kubernetes model, with the routine ones folded."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby

from wavetank.core.scene import Fate
from wavetank.invariants.plurals import first_items, format_count
from wavetank.model.cluster.process_actions import CatchUp, Receive, Send
from wavetank.model.cluster.real_components import IssueRequest
from wavetank.model.cluster.servers import ServerReceives
from wavetank.report.focus import EventRanker
from wavetank.report.step_text import describe_recovery_phase, truncate_line
from wavetank.report.timeline import describe_event

MAX_DETAIL_LINES = 6
"""Maximum number of lines under one step, and in the list of objects that were read."""


def format_folded_steps(focus: EventRanker) -> Iterator[tuple[str, bool]]:
    """Yield each line, and whether it is the title of a step.

    Disturbances, rule calls and changes to the emphasised objects are shown. Each run of other
    steps becomes one line with their number and the time that passes.
    """
    timeline = focus.timeline
    steps = timeline.steps
    clocks = [timeline.control_plane(number).clock for number in range(len(steps))]
    step_numbers = [n for n in range(1, len(steps)) if steps[n].phase == "trace"]
    width, folded = len(str(len(step_numbers))), 0
    indent = " " * (width + 4)
    details = {n: _step_detail_lines(focus, n) for n in step_numbers}

    def elapsed(first: int, last: int) -> str:
        seconds, total = clocks[last] - clocks[first - 1], clocks[last] - clocks[0]
        return f"{seconds} s pass, {total} s in all" if seconds else ""

    for is_shown, run in groupby(
        step_numbers, lambda n: details[n] is not None or bool(steps[n].calls)
    ):
        group = list(run)
        if not is_shown:
            folded += len(group)
            count = f"({format_count(len(group), 'step')} folded)"
            yield indent + " ".join(filter(None, (elapsed(group[0], group[-1]), count))), False
            continue
        for number in group:
            step = steps[number]
            yield from ((f"  {call}", False) for call in step.calls)
            text = step.text + step.fault_tag
            if clocks[number] != clocks[number - 1]:
                text += f" ({clocks[number] - clocks[0]} s in all)"
            yield truncate_line(f"  {number:>{width}}. {text}"), True
            yield from _truncated_lines(details[number] or (), f"{indent}> ")
    if timeline.recovery is not None:
        yield f"  then recovery without faults: {describe_recovery_phase(timeline.recovery)}", False
    yield from ((f"  {call}", False) for call in timeline.final_calls)
    if folded:
        count = f"{folded} of {len(step_numbers)} steps folded"
        yield f"  ({count}; wavetank replay --verbose prints all)", False
    states = [f"{name}: {text}" for name, text in focus.states_read(len(steps) - 1)]
    if states and not timeline.ends_in_teardown:  # which sees a later state
        yield "  the invariant read:", False
        yield from _truncated_lines(states, "    ")


def _step_detail_lines(focus: EventRanker, number: int) -> list[str] | None:
    """Return the lines under a step, or None if it is routine."""
    if not focus.timeline.steps[number].violated and _is_routine_with_real_components(
        focus, number
    ):
        return None
    summary = [] if focus.is_users_check else focus.summary(number)
    if not focus.is_key(number, summary):
        return None
    if focus.is_users_check:
        return focus.object_changes(number)
    return [describe_event(focus.timeline, each.event) for each in summary]


def _is_routine_with_real_components(focus: EventRanker, number: int) -> bool:
    """Return whether a step of a run with real components neither writes nor is rejected."""
    timeline, step = focus.timeline, focus.timeline.steps[number]
    before, after = timeline.control_plane(number - 1), timeline.control_plane(number)
    is_api_traffic = isinstance(
        step.action, IssueRequest | Receive | ServerReceives | Send | CatchUp
    )
    if not (after.config.real_components and is_api_traffic and after.store is before.store):
        return False
    rejected = (e for e in step.events() if getattr(e, "fate", None) is Fate.REJECTED)
    return not any(rejected) or step.text.endswith("/status")  # a conflict that is retried at once


def _truncated_lines(lines: Sequence[str], prefix: str) -> Iterator[tuple[str, bool]]:
    limit = MAX_DETAIL_LINES if len(lines) <= MAX_DETAIL_LINES else MAX_DETAIL_LINES - 1
    return ((truncate_line(prefix + line), False) for line in first_items(lines, limit))
