"""Draws what befalls the clients of a user's procedure and takes no step of the model.

That is a cut-off, a pause, a kill, a request that is still waiting, and the check that fails.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import TYPE_CHECKING

from attrs import evolve

from wavetank.core.scene import Arrow, Event, Fate, Note
from wavetank.core.traces.places import (
    ABSENCE_EVENTS,
    DELAY_EVENTS,
    InjectionRecord,
    Interruption,
    format_seconds,
)
from wavetank.core.traces.trace import MachineRecord, RuleCall, WaitingCall
from wavetank.report.client_lanes import lane_of_client
from wavetank.report.model_views.kube_lanes import is_outside_client

if TYPE_CHECKING:
    from wavetank.report.timeline import Timeline

_NO_FAULTS = (None, Interruption.SWITCH, Interruption.TURN, Interruption.REPAIR, *DELAY_EVENTS)
"""None stands for an action of the model, which is a step."""

_DRAWN_AS_ARROWS = (Interruption.LOST_REQUEST, Interruption.LOST_REPLY, Interruption.LATE_WRITE)

_NOTES = {
    Interruption.CUT_OFF: "cut off for {} s",
    Interruption.PAUSE: "paused for {} s",
    Interruption.KILL: "killed",
}

_CLIENT_IN_PLACE = re.compile(r"\bclient \d+$")


def mark_client_faults(timeline: Timeline, machine: MachineRecord) -> None:
    """Add the faults of a machine's calls to the steps after which they happen."""
    for call in machine.calls:
        for record, client in _injections_with_clients(call):
            if record.interruption not in _NO_FAULTS and record.step < len(timeline.steps):
                _mark_injection(timeline, record, client)
        for waiting in call.waiting:
            if waiting.step < len(timeline.steps):
                _mark_waiting(timeline, waiting)


def mark_failed_check(timeline: Timeline, machine: MachineRecord, line: str) -> None:
    """Move the violation to the step after which the user's ``line`` has failed."""
    failed = machine.failed_check
    if failed is None or failed.step >= len(timeline.steps) or not timeline.findings:
        return
    number = failed.step
    if failed.client:
        while _is_idle(timeline, number):
            number -= 1
        lane = lane_of_client(timeline, failed.client)
        _add(timeline, number, Note(lane, "its check fails", line, warning=True))
    timeline.failing_step = number


def _is_idle(timeline: Timeline, number: int) -> bool:
    """Return whether a step only updates caches, as the controllers do after each request."""
    step = timeline.steps[number]
    if not number or timeline.scene.cluster is None or step.faults or step.events_after:
        return False
    before = timeline.control_plane(number - 1)
    after = timeline.control_plane(number)
    is_unchanged = after.store is before.store and after.machines is before.machines
    arrows = (each for each in step.events() if isinstance(each, Arrow))
    has_client = any(is_outside_client(lane) for e in arrows for lane in (e.source, e.target))
    return is_unchanged and after.clock == before.clock and not has_client


def _injections_with_clients(call: RuleCall) -> Iterator[tuple[InjectionRecord, str]]:
    """A trace before format 17 has a client's number only in the name of the place."""
    if call.affected:
        yield from zip(call.inside, call.affected, strict=True)
        return
    names = {name.partition(" (")[0]: name for _, name in reversed(call.clients)}
    for record in call.inside:
        found = _CLIENT_IN_PLACE.search(record.place.call)
        yield record, names.get(found[0], found[0]) if found else ""


def _mark_injection(timeline: Timeline, record: InjectionRecord, client: str) -> None:
    event = record.interruption
    assert event is not None
    lane = lane_of_client(timeline, client)
    name = "cut-off" if event is Interruption.CUT_OFF else event.value
    _count_fault(timeline, record.step, name, client)
    if event not in _DRAWN_AS_ARROWS:
        text = _NOTES.get(event, name).format(format_seconds(record.place.pause))
        _add(timeline, record.step, Note(lane, text, warning=True), is_first=True)
    if event in (*ABSENCE_EVENTS, Interruption.KILL):
        _mark_absence(timeline, record.step, lane)


def _mark_waiting(timeline: Timeline, waiting: WaitingCall) -> None:
    lane = lane_of_client(timeline, waiting.client)
    _count_fault(timeline, waiting.step, "waiting request", waiting.client)
    text = f"{waiting.call} is still waiting when the run ends"
    _add(timeline, waiting.step, Note(lane, text, warning=True))


def _mark_absence(timeline: Timeline, start: int, lane: str) -> None:
    """A client counts as absent until it next sends or gets a message."""
    for number in range(start + 1, len(timeline.steps)):
        step = timeline.steps[number]
        arrows = (each for each in step.events() if isinstance(each, Arrow))
        if any(lane in (e.source, e.target) and e.fate is not Fate.LOST for e in arrows):
            break
        timeline.steps[number] = evolve(step, absent=(*step.absent, lane))


def _count_fault(timeline: Timeline, number: int, name: str, client: str) -> None:
    step = timeline.steps[number]
    label = f"{name} of {client.partition(' (')[0]}" if client else name
    timeline.steps[number] = evolve(step, faults_after=(*step.faults_after, label))


def _add(timeline: Timeline, number: int, event: Event, *, is_first: bool = False) -> None:
    """With ``is_first``, it goes before the lost messages, which it explains."""
    step = timeline.steps[number]
    notes = sum(isinstance(each, Note) for each in step.events_after)
    position = notes if is_first else len(step.events_after)
    events = (*step.events_after[:position], event, *step.events_after[position:])
    timeline.steps[number] = evolve(step, events_after=events)
