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
    """Yield each line, and whether it is the title of a step.

    Steps are chosen in this order: the required ones (the violation, faults, rule calls and the
    first difference from the correct model), those before the recovery phase, key steps, later
    steps. The remaining lines go to the highest-scoring events of the chosen key steps.
    """
    timeline = focus.timeline
    numbers = range(1, len(timeline.steps))
    summaries = {number: focus.summary(number) for number in numbers}
    divergence_step = focus.divergence.step if focus.divergence else None
    recovery_start = next((n for n in numbers if timeline.steps[n].phase != "trace"), None)

    def rank(number: int) -> tuple[bool, bool, bool, int]:
        step = timeline.steps[number]
        is_in_trace = step.phase == "trace"
        is_key = bool(summaries[number]) and focus.is_key(number, summaries[number])
        is_needed = (
            (step.violated and is_in_trace)
            or bool(step.faults or step.calls)
            or number == divergence_step
        )
        return is_needed, is_in_trace, is_key, number

    ranked = [n for n in sorted(numbers, key=rank, reverse=True) if any(rank(n)[:3])]
    max_steps = MAX_LINES - _MIN_DETAIL_LINES if len(ranked) > MAX_LINES else MAX_LINES
    if len(ranked) > max_steps and timeline.scene.cluster is not None:
        max_steps = _MAX_KEY_STEPS_WITH_GAPS  # key steps lie apart, and each gap takes a line
    shown = set(
        ranked[: max_steps if recovery_start is None else min(max_steps, recovery_start + 4)]
    )
    # A short trace shows every required step, even beyond the limit.
    shown.update(n for n in ranked if rank(n)[0] and len(timeline.steps) <= 2 * MAX_LINES)
    candidates = [
        (each.score, number, index)
        for number in shown
        for index, each in enumerate(summaries[number])
        if rank(number)[2]
    ]
    best = sorted(candidates, reverse=True)[: max(MAX_LINES - len(shown), _MIN_DETAIL_LINES)]
    details = {(number, index) for _, number, index in best}
    width = len(str(len(numbers)))
    for (is_shown, is_recovery), run in groupby(
        numbers, lambda n: (n in shown, n >= (recovery_start or len(timeline.steps)))
    ):
        group = list(run)
        if group[0] == recovery_start and timeline.recovery is not None:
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
            before = timeline.steps[number - 1].state
            text = (
                step.text
                if step.action is None
                else timeline.scene.describe_action(before, step.action)
            )
            yield from ((f"  {call}", False) for call in step.calls)
            yield truncate_line(f"  {number:>{width}}. {text}{step.fault_tag}"), True
            for index, each in enumerate(summaries[number]):
                if (number, index) in details:
                    yield (
                        truncate_line(f"  {'':>{width}}    {describe_event(timeline, each.event)}"),
                        False,
                    )
    yield from ((f"  {call}", False) for call in timeline.final_calls)
