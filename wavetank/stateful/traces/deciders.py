"""What has decided the failure of a procedure, besides the events that the search has injected."""

from __future__ import annotations

from collections.abc import Sequence

from wavetank.core.secrets.secret_texts import hide_in_message
from wavetank.core.traces.places import format_seconds
from wavetank.stateful.calls.call_records import NOT_RETURNED, CallRecord, Remark, Topic
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.user_code.call_sites import STATE_READ, is_wait, method_of

MAX_REMARKS = 3
"""A cause has only the last ones."""

MAX_LINE_LENGTH = 240

_WRITES = ("put", "create", "update", "patch", "apply", "delete")
_READS = ("get", "list")


def explain_by_remarks(log: RuleLog, remarks: Sequence[Remark]) -> list[str]:
    """Return a line for each lease, pod or timeout without which the run might have passed."""
    latest = {(e.topic, e.client, e.subject): e for e in remarks if _may_decide(e, log)}
    in_order = sorted(latest.values(), key=lambda each: each.second)
    return [_describe(each, log) for each in in_order[-MAX_REMARKS:]]


def _may_decide(remark: Remark, log: RuleLog) -> bool:
    """What is routine counts only if the failure needs nothing else."""
    match remark.topic:
        case Topic.LEASE_WITH_KEYS | Topic.FAILED_POD:
            return True
        case Topic.LEASE_OBJECT:
            absences = log.clients.absences if log.clients else ()
            return not any(remark.subject in each.leases for each in absences)
        case Topic.TIMEOUT:
            return not (log.injected and _is_retried(remark, log))
        case Topic.WATCH_TIMEOUT:
            return not _is_retried(remark, log)
        case Topic.LEASE | Topic.FINISHED_POD:
            return not log.injected
    return False


def _is_retried(timeout: Remark, log: RuleLog) -> bool:
    later = log.records[timeout.position :]
    return any((e.client, e.request) == (timeout.client, timeout.subject) for e in later)


def _describe(remark: Remark, log: RuleLog) -> str:
    moment = f"at {format_seconds(remark.second)} s"
    if remark.topic in (Topic.TIMEOUT, Topic.WATCH_TIMEOUT):
        return f"{moment}, {remark.caller} {remark} (its own timeout, on {remark.line})"
    if remark.topic in (Topic.LEASE, Topic.LEASE_WITH_KEYS):
        return f"{moment}, {remark}; {_describe_renewal(remark, log)}"
    return f"{moment}, {remark}"


def _describe_renewal(expiry: Remark, log: RuleLog) -> str:
    renewals = [
        each
        for each in log.records[: expiry.position]
        if _verb(each) == "lease_keep_alive" and _has_renewed(each, expiry)
    ]
    if not renewals:
        return "it was never renewed"
    return f"it was last renewed at {format_seconds(renewals[-1].second)} s"


def _has_renewed(call: CallRecord, expiry: Remark) -> bool:
    is_late = call.answered is not None and call.answered[1] >= expiry.second
    has_succeeded = not (call.error or is_late or call.result == NOT_RETURNED)
    return has_succeeded and expiry.subject in (call.contents, *map(str, call.values))


def explain_overlap(log: RuleLog) -> list[str]:
    """Describe the last write that has succeeded although another came after the read before it."""
    reads: dict[tuple[str, str], CallRecord] = {}
    rivals: dict[tuple[str, str], CallRecord] = {}
    lines = []
    for call in filter(is_request, log.records):
        key = call.caller, call.target
        if _verb(call) in _READS and call.target:
            reads[key] = call
            rivals.pop(key, None)
        elif _verb(call) in _WRITES and not call.error:
            read = reads.pop(key, None)
            if read is not None and (rival := rivals.pop(key, None)) is not None:
                lines.append(
                    f"{rival.caller} writes {call.target} while {call.caller} is between "
                    f"{read.method_and_line()} and {call.method_and_line()}"
                )
            rivals.update((each, call) for each in reads if each[1] == call.target)
    return lines[-1:]


def describe_last_request(log: RuleLog) -> list[str]:
    """Describe what the code has last learnt from the cluster, if nothing else explains it."""
    last = next(filter(is_request, reversed(log.records)), None)
    if last is None:
        return []
    subject = f"{last.request} on {last.line}"
    if last.result == NOT_RETURNED:
        return [f"{last.caller} is still waiting for {subject}"]
    return [f"the last call of {last.caller} is {subject} -> {last.result or None}"]


def hide_and_shorten(line: str) -> str:
    """Return a line of a cause without Secrets' values. A long one is truncated."""
    line = hide_in_message(line)
    if len(line) <= MAX_LINE_LENGTH:
        return line
    return f"{line[: MAX_LINE_LENGTH - 1].rstrip()}…"


def is_request(call: CallRecord) -> bool:
    """Return whether the program's own code asks a server for something."""
    is_other = is_wait(call.name) or method_of(call.name) in ("concurrently", STATE_READ)
    return not (is_other or call.is_interruption or call.is_of_fixture)


def _verb(call: CallRecord) -> str:
    return method_of(call.name).rpartition(".")[2]
