"""What has decided the failure of a procedure, besides the events that the search has injected."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from math import inf
from traceback import walk_tb
from typing import NamedTuple

from wavetank.core.modules.frames import package_of
from wavetank.core.secrets.secret_texts import hide_in_message
from wavetank.core.traces.places import Interruption, format_seconds
from wavetank.stateful.calls.call_records import NOT_RETURNED, CallRecord, Remark, Topic
from wavetank.stateful.calls.concurrency.uncaught import position_in_package
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.user_code.call_sites import STATE_READ, is_users_file, is_wait, method_of

MAX_REMARKS = 3
"""The most remarks in a cause, which has the last ones."""

MAX_LINE_LENGTH = 240

_WRITES = ("put", "create", "update", "patch", "apply", "delete")
_READS = ("get", "list")

_NO_LIBRARIES = sys.stdlib_module_names | {"pytest", "_pytest"}


def explain_by_remarks(log: RuleLog, remarks: Sequence[Remark]) -> list[str]:
    """Return a line for each event, such as an expiry, without which the run might have passed."""
    latest = {(e.topic, e.client, e.subject): e for e in remarks if _may_decide(e, log)}
    in_order = sorted(latest.values(), key=lambda each: each.second)
    decided = _first_decisive_second(log, in_order)
    relevant = [e for e in in_order if e.topic is not Topic.LEASE or e.second <= decided]
    return [_describe(each, log) for each in relevant[-MAX_REMARKS:]]


def _first_decisive_second(log: RuleLog, remarks: Sequence[Remark]) -> float:
    """Return when keys or a write were lost. A later expiry that deletes nothing is no cause."""
    seconds = [each.second for each in remarks if each.topic is Topic.LEASE_WITH_KEYS]
    if (overlap := _last_overlap(log)) is not None:
        seconds.append(overlap.write.second)
    return min(seconds, default=inf)


def _may_decide(remark: Remark, log: RuleLog) -> bool:
    # What is routine counts only if the failure needs nothing else.
    match remark.topic:
        case Topic.LEASE_WITH_KEYS | Topic.FAILED_POD | Topic.CRASH:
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
        return f"{moment}, {remark}; {_describe_renewal(remark, log)}{_describe_block(remark, log)}"
    if remark.topic is Topic.CRASH:
        return f"{moment}, {remark.subject}, in {remark.client_name}"
    if remark.topic is Topic.LEASE_OBJECT:
        return f"{moment}, {remark}{_describe_block(remark, log)}"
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


def _describe_block(expiry: Remark, log: RuleLog) -> str:
    """Name a sleep during which the lease has expired, and no task of its holder's loop ran."""
    earlier = log.records[: expiry.position]
    holder = next((each for each in reversed(earlier) if _holds(each, expiry)), None)
    if holder is None:
        return ""
    for call in earlier:
        is_blocking = call.blocked_seconds and call.second + call.blocked_seconds >= expiry.second
        is_killed = any(each.event is Interruption.KILL for each in call.injected)
        if is_blocking and not is_killed and _have_same_thread(call, holder):
            return f"; {call.request} on {call.line} blocks the event loop of {call.caller}"
    return ""


def _have_same_thread(sleep: CallRecord, request: CallRecord) -> bool:
    # Of the procedure's own calls, only a library's request has the name of a function.
    if sleep.client or sleep.is_background or request.is_background:
        return sleep.caller == request.caller
    return not request.client


def _holds(call: CallRecord, expiry: Remark) -> bool:
    """Return whether a call has obtained or renewed the lease."""
    if call.error or call.is_interruption:
        return False
    if expiry.topic is Topic.LEASE_OBJECT:
        resource, _, name = call.target.partition(" ")[0].partition("/")
        return _verb(call) in _WRITES and resource == "leases" and f"/{name} " in expiry.subject
    is_grant = _verb(call) == "lease_grant" and call.result.startswith(f"lease {expiry.subject},")
    return is_grant or (_verb(call) == "lease_keep_alive" and _has_renewed(call, expiry))


def _has_renewed(call: CallRecord, expiry: Remark) -> bool:
    is_late = call.answered is not None and call.answered[1] >= expiry.second
    has_succeeded = not (call.error or is_late or call.result == NOT_RETURNED)
    return has_succeeded and expiry.subject in (call.contents, *map(str, call.values))


def explain_missed_events(log: RuleLog) -> list[str]:
    """Name the events that each broken or silent watch was about to deliver."""
    calls = (each for each in log.records if each.missed)
    return [hide_and_shorten(f"the watch on {e.line} does not deliver {e.missed}") for e in calls]


class _Overlap(NamedTuple):
    """The ``rival`` has written between another caller's ``read`` and its ``write``."""

    read: CallRecord
    rival: CallRecord
    write: CallRecord


def explain_overlap(log: RuleLog) -> list[str]:
    """Describe the last write that has succeeded although another came after the read before it."""
    if (overlap := _last_overlap(log)) is None:
        return []
    read, rival, write = overlap
    between = f"between {read.method_and_line()} and {write.method_and_line()}"
    return [f"{rival.caller} writes {write.target} while {write.caller} is {between}"]


def _last_overlap(log: RuleLog) -> _Overlap | None:
    reads: dict[tuple[str, str], CallRecord] = {}
    rivals: dict[tuple[str, str], CallRecord] = {}
    last = None
    for call in filter(is_request, log.records):
        key = call.caller, call.target
        if _verb(call) in _READS and call.target:
            reads[key] = call
            rivals.pop(key, None)
        elif _verb(call) in _WRITES and not call.error:
            read = reads.pop(key, None)
            if read is not None and (rival := rivals.pop(key, None)) is not None:
                last = _Overlap(read, rival, call)
            rivals.update((each, call) for each in reads if each[1] == call.target)
    return last


def describe_last_request(log: RuleLog, error: BaseException) -> list[str]:
    """Describe what the code has last learnt from the cluster, if nothing else explains it."""
    last = next(filter(is_request, reversed(log.records)), None)
    if last is None:
        return []
    subject = f"{last.request} on {last.line}"
    if last.result == NOT_RETURNED:
        return [f"{last.caller} is still waiting for {subject}"]
    origin = [] if last.error else _describe_librarys_error(error)
    return [*origin, f"the last call of {last.caller} is {subject} -> {last.result or None}"]


def _describe_librarys_error(error: BaseException) -> list[str]:
    """Name the line of the library that the user's code has called, if that has raised."""
    entries = list(walk_tb(error.__traceback__))
    own = [n for n, (frame, _) in enumerate(entries) if is_users_file(frame.f_code.co_filename)]
    below = entries[own[-1] + 1 :] if own else []
    packages = [package_of(frame) for frame, _ in below]
    if not below or "wavetank" in packages or packages[0] in _NO_LIBRARIES:
        return []
    return [f"{packages[0]} raises {type(error).__name__} at {position_in_package(below)}"]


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
