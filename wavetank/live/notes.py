"""The history of a run: all that is judged, in the lines in which it is saved.

A line is a JSON object as ``wavetank linearizable`` reads it, with the ``time`` in seconds of a
monotonic clock. What is no call of a register has the type ``info``; docs/live.md lists the kinds.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator
from itertools import groupby
from operator import attrgetter
from threading import Lock
from typing import Any

from attrs import astuple

from wavetank.model.etcd.mvcc import Event
from wavetank.model.etcd.requests import DeleteRange, KeyValue, Put, Txn
from wavetank.model.etcd.watch_stream import WatchedEvent

Line = dict[str, Any]


class Notes:
    """The lines of the history, in the order in which they happened. Any thread may write."""

    def __init__(self) -> None:
        self.lines: list[Line] = []
        self._lock = Lock()
        self._began = time.monotonic()
        self._values = 0

    @property
    def now(self) -> float:
        """Seconds since the beginning."""
        return round(time.monotonic() - self._began, 6)

    def note(self, process: str, kind: str, f: str, key: str = "", value: Any = None) -> None:
        """One more line."""
        with self._lock:
            line = {"process": process, "type": kind, "f": f, "key": key, "value": value}
            self.lines.append({**line, "time": self.now})

    def tell(self, process: str, f: str, **value: Any) -> None:
        """One more line that is no call of a register."""
        self.note(process, "info", f, value=value)

    def fresh(self) -> str:
        """A value that nobody has written yet."""
        with self._lock:
            self._values += 1
            return str(self._values)


def told(lines: Iterable[Line], f: str) -> Iterator[tuple[str, Any]]:
    """Who has told something of this kind, and what."""
    return ((line["process"], line["value"]) for line in lines if line["f"] == f)


def rows_of(events: Iterable[WatchedEvent]) -> list[Any]:
    """Events as they are saved: kind, key afterwards, key before."""
    return [astuple(event) for event in events]


def batches_of(rows: Iterable[Any]) -> list[tuple[Event, ...]]:
    """Saved events as the model has them, those of a revision together."""
    events = []
    for kind, now, before in rows:
        kv, was = KeyValue(*now), None if before is None else KeyValue(*before)
        events.append(Event(kind, kv.mod_revision, kv if kind == "put" else was or kv, was))
    return [tuple(batch) for _, batch in groupby(events, attrgetter("revision"))]


def write_of(batch: Iterable[Event]) -> Txn:
    """What writes these values and deletes these keys."""
    return Txn(
        success=tuple(
            Put(e.key, e.current.value, e.current.lease) if e.kind == "put" else DeleteRange(e.key)
            for e in batch
        )
    )


def stored_by_members(lines: Iterable[Line]) -> dict[str, list[tuple[Event, ...]]]:
    """All changes that each member has in the end."""
    return {member: batches_of(said["events"]) for member, said in told(lines, "stored")}
