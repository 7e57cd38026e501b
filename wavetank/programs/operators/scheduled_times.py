"""The future times that an operator has written, such as that of the next backup.

Final states omit all times, because most record when something has happened. A time that is in
the future when it is written follows from the spec instead, so an edit may have to change it.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from wavetank.invariants.served.final_state import object_name
from wavetank.manifests.field_values import walk_fields
from wavetank.model.api.meta import key_of
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.times import parse_time
from wavetank.programs.operators.records import RunRecords
from wavetank.programs.operators.request_text import is_kopf_state_field
from wavetank.programs.operators.spec_edits import format_path

_TIME = re.compile(r"(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d)?(?:[.,]\d+)?(Z|[+-]\d\d:\d\d)?")
_EPOCH = re.compile(r"\d{10,13}(\.\d+)?")
_MAX_EPOCH_LEAD_S = 10 * 365 * 86400
"""How far from the clock a number may be to count as seconds or milliseconds since 1970."""
_JITTER_S = 2
"""The least difference that counts, if times differ between two runs of the same spec."""


class ScheduledTime(NamedTuple):
    """A future ``time``, by how many seconds it was ahead, and after how many user operations."""

    time: float
    lead: float
    operations: int


Schedule = dict[tuple[str, str], ScheduledTime]
"""Future times, by the name of an object and the path in it."""


def _time_in(value: Any, now: float) -> float | None:
    """Return the time that a text contains, or that a number stands for."""
    if found := _TIME.search(text := str(value)):
        return parse_time(f"{found[1]}T{found[2]}{found[3] or ':00'}{found[4] or 'Z'}")
    seconds = (float(text) / unit for unit in (1, 1000) if _EPOCH.fullmatch(text))
    return next((each for each in seconds if abs(each - now) < _MAX_EPOCH_LEAD_S), None)


def _written_fields(obj: Any, *, is_child: bool) -> Iterator[tuple[str, Any]]:
    """Yield the path and value of each scalar. Users write the spec of their own resources."""
    data = encode_object(obj)
    parts = dict(data) if is_child else {"status": data.get("status")}
    parts["metadata"] = {key: data["metadata"].get(key) for key in ("annotations", "labels")}
    for path, value, _ in walk_fields(parts, {}):
        if isinstance(value, str | int | float):
            yield format_path(path), value


def scheduled_times(records: RunRecords) -> Schedule:
    """Return the future times that the operator has last written to the objects that exist."""
    by_object: dict[str, dict[str, ScheduledTime]] = {}
    for now, operations, obj in records.versions:
        if records.session.plane.stored_object(obj.kind, key_of(obj)) is None:
            continue
        earlier = by_object.get(object_name(obj), {})
        times = by_object[object_name(obj)] = {}
        for path, value in _written_fields(obj, is_child=obj.metadata.uid in records.made):
            time = _time_in(value, now)
            if time is None or is_kopf_state_field(path, value):
                continue
            if path in earlier and earlier[path].time == time:
                times[path] = earlier[path]
            elif time > now + _JITTER_S:
                times[path] = ScheduledTime(time, time - now, operations)
    return {(name, path): e for name, times in by_object.items() for path, e in times.items()}


def unchanged_times(
    edited: RunRecords,
    before: RunRecords,
    fresh: RunRecords,
    repeat: Callable[[], RunRecords],
) -> Iterator[tuple[str, str]]:
    """Yield the places of the times that follow an edit in a ``fresh`` start, but not in a run.

    The edit is the run's last request of a user. ``before`` is the fresh start without it, and
    ``repeat`` makes another such run.
    """
    operations = edited.operation_count
    kept = [key for key, each in scheduled_times(edited).items() if each.operations < operations]
    old, new = (scheduled_times(each) if kept else {} for each in (before, fresh))
    changed = [e for e in kept if e in old and e in new and _distance(old[e], new[e])]
    again = scheduled_times(repeat()) if changed else {}
    for place in (each for each in changed if each in again):
        is_exact = again[place] == old[place]
        jitter = 0 if is_exact else max(_JITTER_S, 4 * _distance(old[place], again[place]))
        if min(_distance(each[place], new[place]) for each in (old, again)) > jitter:
            yield place


def _distance(one: ScheduledTime, other: ScheduledTime) -> float:
    """Return by how much two times differ, be they fixed on the calendar or relative to the run."""
    return min(abs(one.time - other.time), abs(one.lead - other.lead))
