"""The steps of a counterexample that matter, in about one screen of text."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby

from wavetank.invariants.plurals import format_count
from wavetank.report.focus import EventRanker
from wavetank.report.step_text import describe_recovery_phase, truncate_line
from wavetank.report.timeline import describe_event

MAX_LINES = 15
"""The number of lines to aim for. The violation, faults and first difference have priority."""

_MIN_DETAIL_LINES = 4
_MAX_KEY_STEPS_WITH_GAPS = 8


def format_key_steps(focus: EventRanker) -> Iterator[tuple[str, bool]]:
    """Yield each line, and whether it is the title of a step."""
    timeline = focus.timeline
    numbers = range(1, len(timeline.steps))
    summaries = {number: focus.summary(number) for number in numbers}
    first = focus.divergence.step if focus.divergence else None
    recovery = next((n for n in numbers if timeline.steps[n].phase != "trace"), None)

    def rank(number: int) -> tuple[bool, bool, bool, int]:
        step = timeline.steps[number]
        is_own = step.phase == "trace"
        is_key = bool(summaries[number]) and focus.is_key(number, summaries[number])
        is_needed = (step.violated and is_own) or bool(step.faults or step.calls) or number == first
        return is_needed, is_own, is_key, number

    ranked = [n for n in sorted(numbers, key=rank, reverse=True) if any(rank(n)[:3])]
    room = MAX_LINES - _MIN_DETAIL_LINES if len(ranked) > MAX_LINES else MAX_LINES
    if len(ranked) > room and timeline.scene.cluster is not None:
        room = _MAX_KEY_STEPS_WITH_GAPS  # key steps lie apart, and each gap takes a line
    shown = set(ranked[: room if recovery is None else min(room, recovery + 4)])
    shown.update(n for n in ranked if rank(n)[0] and len(timeline.steps) <= 2 * MAX_LINES)
    candidates = [
        (each.score, number, at)
        for number in shown
        for at, each in enumerate(summaries[number])
        if rank(number)[2]
    ]
    best = sorted(candidates, reverse=True)[: max(MAX_LINES - len(shown), _MIN_DETAIL_LINES)]
    details = {(number, at) for _, number, at in best}
    width = len(str(len(numbers)))
    for (is_shown, is_recovery), run in groupby(
        numbers, lambda n: (n in shown, n >= (recovery or len(timeline.steps)))
    ):
        group = list(run)
        if group[0] == recovery and timeline.recovery is not None:
            yield (
                f"  then recovery without faults: {describe_recovery_phase(timeline.recovery)}",
                False,
            )
        if not is_shown:
            if not is_recovery:
                yield f"  {'':>{width}}  ({format_count(len(group), 'step')} omitted)", False
            continue
        for number in group:
            step = timeline.steps[number]
            fault = f" [fault: {', '.join(dict.fromkeys(step.faults))}]" if step.faults else ""
            before = timeline.steps[number - 1].state
            text = (
                step.text
                if step.action is None
                else timeline.scene.describe_action(before, step.action)
            )
            yield from ((f"  {call}", False) for call in step.calls)
            yield truncate_line(f"  {number:>{width}}. {text}{fault}"), True
            for at, each in enumerate(summaries[number]):
                if (number, at) in details:
                    yield (
                        truncate_line(f"  {'':>{width}}    {describe_event(timeline, each.event)}"),
                        False,
                    )
    yield from ((f"  {call}", False) for call in timeline.final_calls)
