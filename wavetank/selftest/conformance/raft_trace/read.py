"""Parser for state traces: one JSON object per line, as the loggers in etcd's tests write them.

A line is an event, or an object with the event under ``event`` (and with ``tag`` equal to
``trace``, if it has a tag). Other objects are ordinary log lines and are skipped.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from wavetank.core.support.errors import BadInput, did_you_mean, errors_at
from wavetank.model.semantic_types import Index, MemberId, Term
from wavetank.selftest.conformance.raft_trace.event import (
    CONF_CHANGE_ACTIONS,
    EVENT_NAME_ALIASES,
    EVENT_NAMES,
    MESSAGE_TYPES,
    ROLES,
    SourceLocation,
    TraceMessage,
    TracingEvent,
)

KNOWN_EVENT_NAMES = (*EVENT_NAMES, *EVENT_NAME_ALIASES)

EVENTS_WITH_MESSAGE = tuple(name for name in EVENT_NAMES if name.startswith(("Send", "Receive")))


def read_trace(path: str, passed_over: Counter[str] | None = None) -> tuple[TracingEvent, ...]:
    """Return the events of a file, in order. Raises ``BadInput`` with the line and the field.

    If ``passed_over`` is given, events with names unknown to etcd's tracer are counted in it
    instead of being rejected.
    """
    with errors_at(f"{path}: cannot be read as text", OSError, UnicodeDecodeError):
        lines = Path(path).read_text(encoding="utf-8-sig").split("\n")
    return parse_trace(lines, path, passed_over)


def parse_trace(
    lines: Iterable[str], file: str, passed_over: Counter[str] | None = None
) -> tuple[TracingEvent, ...]:
    """Return the events in ``lines``. ``file`` is the name to use in errors."""
    events = []
    for number, line in enumerate(lines, start=1):
        if not line.strip():
            continue
        location = SourceLocation(file, number)
        found = _extract_event_json(line, location)
        if found is None:
            continue
        name = found.get("name") if isinstance(found, dict) else None
        if passed_over is not None and isinstance(name, str) and name not in KNOWN_EVENT_NAMES:
            passed_over[name] += 1
            continue
        events.append(_EventFieldReader(location).event(found))
    if not events:
        raise BadInput(
            f"{file}: no state trace events; expected lines like "
            f'{{"event":{{"name":"InitState","nid":"1","state":{{...}},...}}}}'
        )
    return tuple(events)


def _extract_event_json(line: str, location: SourceLocation) -> Any:
    """Return the event in a line as JSON data, or None if the line has none."""
    try:
        value = json.loads(line)
    except ValueError as error:
        raise BadInput(
            f"{location.sentence()}: invalid JSON ({error}); expected one object per line"
        ) from (None)
    except RecursionError:
        raise BadInput(f"{location.sentence()}: nested too deeply; expected an event") from None
    if not isinstance(value, dict):
        raise BadInput(f"{location.sentence()}: expected an object, found {_describe_value(value)}")
    if "event" in value:
        return value["event"] if value.get("tag", "trace") == "trace" else None
    return value if "name" in value and "nid" in value else None


def _describe_value(value: object) -> str:
    kinds: dict[type, str] = {
        dict: "an object",
        list: "a list",
        str: f"the string {value!r}",
        bool: f"{str(value).lower()}",
        type(None): "null",
    }
    return kinds.get(type(value), f"the number {value}")


class _EventFieldReader:
    """Parses the fields of one line, and reports errors with its location."""

    def __init__(self, place: SourceLocation) -> None:
        self.place = place

    def type_error(self, where: str, expected: str, value: object) -> BadInput:
        return BadInput(
            f"{self.place.sentence()}: {where}: expected {expected}, found {_describe_value(value)}"
        )

    def object(self, value: Any, where: str) -> dict[str, Any]:
        if not isinstance(value, dict):
            raise self.type_error(where, "an object", value)
        return value

    def get(self, value: dict[str, Any], name: str, where: str) -> Any:
        if name not in value:
            raise BadInput(f"{self.place.sentence()}: {where} has no field {name!r}")
        return value[name]

    def number(self, value: dict[str, Any], name: str, where: str) -> int:
        found = self.get(value, name, where)
        if type(found) is not int or found < 0:
            raise self.type_error(f"{where}.{name}", "a non-negative integer", found)
        return found

    def id(self, found: Any, where: str) -> MemberId:
        """Parse a member ID, which is a decimal number in quotes."""
        if isinstance(found, str) and found.isascii() and found.isdigit():
            return MemberId(int(found))
        raise self.type_error(where, 'a quoted ID such as "1"', found)

    def ids(self, found: Any, where: str) -> tuple[MemberId, ...]:
        if not isinstance(found, list):
            raise self.type_error(where, "a list of IDs", found)
        return tuple(sorted(self.id(each, where) for each in found))

    def one_of(self, found: Any, where: str, known: tuple[str, ...]) -> str:
        if not isinstance(found, str):
            raise self.type_error(where, "a string", found)
        if found not in known:
            raise BadInput(
                f"{self.place.sentence()}: {where}: unknown value "
                f"{found!r}{did_you_mean(found, known)}; choose from: {', '.join(known)}"
            )
        return found

    def event(self, found: Any) -> TracingEvent:
        value = self.object(found, "event")
        name = self.one_of(self.get(value, "name", "event"), "event.name", KNOWN_EVENT_NAMES)
        name = EVENT_NAME_ALIASES.get(name, name)
        state = self.object(self.get(value, "state", "event"), "event.state")
        conf = self.get(value, "conf", "event")
        if not isinstance(conf, list) or len(conf) != 2:
            raise self.type_error("event.conf", "two lists of IDs", conf)
        message = value.get("msg")
        if (message is not None) != (name in EVENTS_WITH_MESSAGE):
            requirement = (
                "must have a 'msg' field" if message is None else "must not have a 'msg' field"
            )
            raise BadInput(f"{self.place.sentence()}: event.msg: a {name} event {requirement}")
        properties = self.object(value.get("prop") or {}, "event.prop")
        change = value.get("cc") or properties.get("cc") or {}
        applied = "applied" if "applied" in value else "Applied"
        return TracingEvent(
            name,
            self.id(self.get(value, "nid", "event"), "event.nid"),
            Term(self.number(state, "term", "event.state")),
            self.id(self.get(state, "vote", "event.state"), "event.state.vote"),
            Index(self.number(state, "commit", "event.state")),
            self.one_of(self.get(value, "role", "event"), "event.role", ROLES),
            self.number(value, "log", "event"),
            (self.ids(conf[0], "event.conf[0]"), self.ids(conf[1], "event.conf[1]")),
            None if message is None else self.message(message),
            self.changes(change, name),
            self.ids(self.object(change, "cc").get("newconf") or [], "cc.newconf"),
            self.number(properties, "match", "event.prop") if "match" in properties else None,
            self.number(properties, "next", "event.prop") if "next" in properties else None,
            self.number(value, applied, "event") if applied in value else None,
            self.place,
        )

    def message(self, found: Any) -> TraceMessage:
        where = "event.msg"
        value = self.object(found, where)
        reject = self.get(value, "reject", where)
        if not isinstance(reject, bool):
            raise self.type_error(f"{where}.reject", "true or false", reject)
        return TraceMessage(
            self.one_of(self.get(value, "type", where), f"{where}.type", MESSAGE_TYPES),
            Term(self.number(value, "term", where)),
            self.id(self.get(value, "from", where), f"{where}.from"),
            self.id(self.get(value, "to", where), f"{where}.to"),
            self.number(value, "entries", where),
            Term(self.number(value, "logTerm", where)),
            Index(self.number(value, "index", where)),
            Index(self.number(value, "commit", where)),
            self.id(self.get(value, "vote", where), f"{where}.vote"),
            reject,
            Index(self.number(value, "rejectHint", where)),
        )

    def changes(self, found: Any, name: str) -> tuple[tuple[int, str], ...]:
        changes = self.object(found, "cc").get("changes") or []
        if not isinstance(changes, list) or (name == "ChangeConf" and not changes):
            raise self.type_error("cc.changes", "a list of at least one change", changes)
        return tuple(self.change(self.object(each, "cc.changes")) for each in changes)

    def change(self, value: dict[str, Any]) -> tuple[int, str]:
        where = "cc.changes"
        member = self.id(self.get(value, "nid", where), f"{where}.nid")
        return member, self.one_of(
            self.get(value, "action", where), f"{where}.action", CONF_CHANGE_ACTIONS
        )
