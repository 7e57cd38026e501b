"""Finds the first step at which a run with an injected bug differs from the correct model.

The same actions are taken in the correct model. The first difference in the events or in the
displayed state is reported. If there is none, the first difference in any state field is.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import islice, zip_longest
from typing import Any

import attrs
from attrs import frozen

from wavetank.core.algorithms.differences import Difference, find_differences
from wavetank.core.defects.defect import Anomaly
from wavetank.core.runs.run import why_not_enabled
from wavetank.core.scene import Event, diff_cards
from wavetank.core.traces.drift import SkippedStep
from wavetank.core.traces.replay import defect_of
from wavetank.core.traces.trace import Trace
from wavetank.report.timeline import Step, Timeline, describe_event

_MAX_JOINED_LENGTH = 130
_MAX_VALUE_LENGTH = 60


@frozen
class Divergence:
    """The first difference from the correct model.

    - ``step``: the step's number.
    - ``buggy``, ``correct``: what happens with the bug and without it; empty if nothing does.
    - ``events``: the step's events that occur only with the bug.
    """

    step: int
    buggy: tuple[str, ...]
    correct: tuple[str, ...]
    events: tuple[Event, ...] = ()

    def sides(self) -> tuple[str, str]:
        """Describe what happens with the bug, and what happens in the correct model."""
        buggy, correct = (_join_if_short(each[:2]) for each in (self.buggy, self.correct))
        nothing = "does not happen at this point"
        return buggy or nothing, correct or nothing


def _join_if_short(lines: tuple[str, ...]) -> str:
    text = "; ".join(lines)
    return text if len(text) <= _MAX_JOINED_LENGTH else lines[0]


def find_divergence(trace: Trace, buggy: Timeline) -> Divergence | None:
    """Compare a trace's timeline with the correct model. The defect must not be injected.

    Returns None if the trace has no injected bug, or if the runs are equal.
    """
    defect = defect_of(trace)
    if defect is None or isinstance(defect, Anomaly):
        return None
    correct = Timeline(trace.model, trace.config)
    for number, step in enumerate(buggy.steps):
        if number:
            if step.action is None:
                break
            if isinstance(step.action, SkippedStep):
                correct.add(step.action, ())
                continue
            why = why_not_enabled(correct.model, correct.state, step.action)
            if why is not None:
                return Divergence(number, (step.text,), (f"this step is not possible: {why}",))
            transitions = correct.model.transitions(correct.state, step.action)
            # The buggy run stopped at the violation, so compare no further transitions.
            is_cut_short = step.violated and step.small and step.phase == "trace"
            correct.add(
                step.action, list(islice(transitions, len(step.small) if is_cut_short else None))
            )
        if (found := _visible_difference(number, buggy, step, correct)) is not None:
            return found
    for number, (buggy_step, correct_step) in enumerate(
        zip(buggy.steps, correct.steps, strict=False)
    ):
        for path, actual, expected in find_differences(
            "state", buggy_step.state, correct_step.state, _pair_state_parts
        ):
            return Divergence(
                number,
                (f"{path}: {_format_short_value(actual)}",),
                (f"{path}: {_format_short_value(expected)}",),
            )
    return None


def _visible_difference(
    number: int, buggy: Timeline, step: Step, correct: Timeline
) -> Divergence | None:
    """Return the first difference in a step's events, or else in its displayed state."""
    correct_step = correct.steps[-1]
    for buggy_part, correct_part in zip_longest(step.small, correct_step.small):
        buggy_events = (
            {describe_event(buggy, e): e for e in buggy_part.events} if buggy_part else {}
        )
        correct_texts = (
            [describe_event(correct, e) for e in correct_part.events] if correct_part else []
        )
        extra = {text: event for text, event in buggy_events.items() if text not in correct_texts}
        missing = tuple(text for text in correct_texts if text not in buggy_events)
        if extra or missing:
            return Divergence(number, tuple(extra)[::-1], missing[::-1], tuple(extra.values()))
    # Changes that affect only minor facts come last.
    changes = sorted(
        diff_cards(correct_step.cards, step.cards),
        key=lambda c: all(f is None or f.minor for f in (c.was, c.now)),
    )
    if not changes:
        return None
    buggy_facts, correct_facts = (
        tuple(f"{c.lane.title} {c.label}: {'none' if f is None else f.words}" for c, f in side)
        for side in ([(c, c.now) for c in changes], [(c, c.was) for c in changes])
    )
    lanes = {change.lane.identity for change in changes}
    return Divergence(
        number, buggy_facts, correct_facts, tuple(n for n in step.changes if n.lane in lanes)
    )


def _pair_state_parts(path: str, one: Any, two: Any) -> list[Difference] | None:
    """Pair the parts of two values of the model, ignoring functions."""
    if callable(one):
        return []
    if type(one) is type(two) and attrs.has(type(one)):
        names = (field.name for field in attrs.fields(type(one)) if field.eq)
        return [(f"{path}.{name}", getattr(one, name), getattr(two, name)) for name in names]
    if isinstance(one, Mapping) and isinstance(two, Mapping):
        return [(f"{path}[{key}]", one.get(key), two.get(key)) for key in {**one, **two}]
    if isinstance(one, tuple) and isinstance(two, tuple):
        return [(f"{path}[{index}]", *pair) for index, pair in enumerate(zip_longest(one, two))]
    return None


def _format_short_value(value: Any) -> str:
    text = "none" if value in (None, "") else str(value)
    return text if len(text) <= _MAX_VALUE_LENGTH and not attrs.has(type(value)) else "set"
