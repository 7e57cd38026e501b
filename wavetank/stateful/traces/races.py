"""The cause of a failure of concurrent clients: what each interruption has let happen."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from wavetank.core.secrets.secret_texts import hide_in_message
from wavetank.core.traces.places import (
    ABSENCE_EVENTS,
    MAX_DELAY_SECONDS,
    SCHEDULE_EVENTS,
    Interruption,
    When,
    format_seconds,
)
from wavetank.report.step_text import truncate_line
from wavetank.stateful.calls.call_records import CallRecord
from wavetank.stateful.calls.concurrency.client_log import Absence
from wavetank.stateful.calls.rule_log import RuleLog

_FENCING = (
    "a paused client cannot know that its lease has ended; fence its writes, so that they succeed "
    "only while it still holds the lock"
)

_PAUSE_OPTION = "if no client is ever that slow, give concurrently a lower pause=, or pause=0"

_CUT_OFF = (
    "a client that is cut off goes on running; its calls time out, and its watches get no events"
)

_LONG_LOOP = "if that is only a long wait, give the procedure a time limit with within="

_SHORT_PAUSE = "any client can be that slow, so a lower pause= would only hide the race"


def explain_race(log: RuleLog) -> Iterator[str]:
    """Yield the lines for a procedure that has had clients."""
    return (truncate_line(hide_in_message(each)) for each in _explain(log))


def _explain(log: RuleLog) -> Iterator[str]:
    assert log.clients is not None
    for call in log.clients.stuck:
        yield f"{name_of_client(call)} never leaves its loop with {call.method_and_line()}"
    absences = iter(log.clients.absences)
    for position, mark in enumerate(log.records):
        if mark.is_interruption and mark.injected[0].event is Interruption.TURN:
            yield mark.describe_interruption()
        elif mark.is_interruption:
            is_absence = mark.injected[0].event in ABSENCE_EVENTS
            outlasted = _outlasted(next(absences)) if is_absence else ""
            clause = outlasted and f", which outlasts {outlasted}"
            clause += mark.injected[0].describe_length()
            event = mark.injected[0].describe_event(name_of_client(mark))
            yield f"{event} {_describe_moment(mark, log.records[:position])}{clause}"
    if log.clients.cut_offs:
        yield _CUT_OFF
    if any(each.leases for each in log.clients.pauses):
        yield _FENCING
    if pauses_seconds := [each.length for each in log.clients.pauses]:
        yield _PAUSE_OPTION if max(pauses_seconds) > MAX_DELAY_SECONDS else _SHORT_PAUSE
    others = (each for each in log.injected if each.interruption not in SCHEDULE_EVENTS)
    yield from (each.text for each in others)
    if all(each.interruption is Interruption.TURN for each in log.injected):
        yield "it needs no interruption: each client runs until it waits or returns"
    if log.clients.stuck:
        yield _LONG_LOOP


def name_of_client(call: CallRecord) -> str:
    """Return a text such as ``client 1 (deposit)``."""
    return f"{call.client_name} ({call.function})" if call.function else call.client_name


def _describe_moment(mark: CallRecord, earlier: Sequence[CallRecord]) -> str:
    """An interruption before a call has left the client between two of them."""
    if mark.injected[0].place.when is When.AFTER:
        return f"{mark.injected[0].describe_moment()} {mark.method_and_line()}"
    own = (e for e in reversed(earlier) if (e.client, e.function) == (mark.client, mark.function))
    if (previous := next((each for each in own if not each.is_interruption), None)) is None:
        return f"before {mark.method_and_line()}"
    return f"between {previous.method_and_line()} and {mark.method_and_line()}"


def _outlasted(absence: Absence) -> str:
    if absence.leases or absence.event is Interruption.CUT_OFF:
        return " and ".join(absence.leases)
    waits = list(absence.waits.values())
    timeouts = [each for each in waits if each.result] or waits  # a sleep has no result
    if not timeouts:
        return f"any timeout below {format_seconds(absence.length)} s"
    texts = (f"{e} of client {e.client} on line {e.site[-1].number}" for e in timeouts[:2])
    return " and ".join(texts)
