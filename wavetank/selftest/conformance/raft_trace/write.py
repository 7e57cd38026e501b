"""Writes events as etcd's Raft library does (the JSON tags in its ``state_trace.go``)."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Any

from wavetank.selftest.conformance.raft_trace.event import TraceMessage, TracingEvent


def as_lines(events: Iterable[TracingEvent]) -> str:
    """Return the trace as text, with one event per line."""
    return "".join(format_event_line(event) + "\n" for event in events)


def format_event_line(event: TracingEvent) -> str:
    """Return one event as a line, with the tag that the library's TLA+ specification expects."""
    return json.dumps({"tag": "trace", "event": _encode_event(event)}, separators=(",", ":"))


def _encode_event(event: TracingEvent) -> dict[str, Any]:
    value: dict[str, Any] = {
        "name": event.name,
        "nid": str(event.node),
        "state": {"term": event.term, "vote": str(event.vote), "commit": event.commit},
        "role": event.role,
        "log": event.log,
        "conf": [[str(member) for member in half] for half in event.conf],
    }
    if event.message is not None:
        value["msg"] = _encode_message(event.message)
    properties = _encode_properties(event)
    if properties:
        value["prop"] = properties
    return value


def _encode_properties(event: TracingEvent) -> dict[str, Any]:
    if event.name in ("ChangeConf", "ApplyConfChange"):
        change: dict[str, Any] = {}
        if event.changes:
            change["changes"] = [
                {"nid": str(member), "action": action} for member, action in event.changes
            ]
        if event.newconf:
            change["newconf"] = [str(member) for member in event.newconf]
        return {"cc": change}
    return {} if event.match is None else {"match": event.match, "next": event.next}


def _encode_message(message: TraceMessage) -> dict[str, Any]:
    return {
        "type": message.type,
        "term": message.term,
        "from": str(message.source),
        "to": str(message.target),
        "entries": message.entries,
        "logTerm": message.log_term,
        "index": message.index,
        "commit": message.commit,
        "vote": str(message.vote),
        "reject": message.reject,
        "rejectHint": message.reject_hint,
    }
