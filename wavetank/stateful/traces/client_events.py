"""What a trace's page needs to know about the clients of a procedure, besides their actions."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.core.traces.places import Interruption, Place, When
from wavetank.core.traces.trace import FailedCheck, WaitingCall
from wavetank.stateful.calls.call_records import NOT_RETURNED, CallRecord
from wavetank.stateful.calls.failure_moments import moment_of
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.claims.own_invariants import original_error
from wavetank.stateful.execution.scripts import MachineFailure
from wavetank.stateful.user_code.call_sites import is_wait, method_of

_WATCH_READS = ("watch_events", "poll")
"""The methods that wait for events, which a healthy client does for most of its time."""


def _client_of(call: CallRecord) -> str:
    return call.caller if call.client else ""


def affected_clients(log: RuleLog) -> tuple[str, ...]:
    """Return the client at whose call each injection has happened, or "" for the procedure."""
    calls: dict[tuple[Place, object], CallRecord] = {
        (each.place, each.event): call for call in log.records for each in call.injected
    }
    found = (calls.get((each.place, each.interruption)) for each in log.injected)
    names = tuple(_client_of(call) if call else "" for call in found)
    return names if any(names) else ()


def waiting_calls(log: RuleLog) -> Iterator[WaitingCall]:
    """Yield the requests of clients that were sent, and have no result at the end."""
    held_back = {id(each.interrupted) for each in log.records if _holds_back(each)}
    for call in log.records:
        is_open = call.result == NOT_RETURNED and not (call.is_interruption or call.is_killed)
        is_request = not (is_wait(call.name) or method_of(call.name).endswith(_WATCH_READS))
        if call.client and is_open and is_request and id(call) not in held_back:
            yield WaitingCall(call.steps, _client_of(call), call.method_and_line())


def _holds_back(mark: CallRecord) -> bool:
    """Return whether a record marks a pause or a switch before a request is sent."""
    return mark.is_interruption and any(
        each.event in (Interruption.PAUSE, Interruption.SWITCH) and each.place.when is When.BEFORE
        for each in mark.injected
    )


def failed_check(failure: MachineFailure, actions: int) -> FailedCheck | None:
    """Return where the user's code has failed, if that is within a trace of this length."""
    moment = None if failure.is_built_in else moment_of(original_error(failure.error))
    if moment is None or moment.steps > actions:
        return None
    calls = (each for _, log in failure.procedures[-1:] for each in log.records)
    own = (each for each in calls if each.client == moment.client and not each.is_background)
    return FailedCheck(moment.steps, next(map(_client_of, own), ""))
