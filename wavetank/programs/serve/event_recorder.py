"""Buffers the Events of the built-in components until a client reads or watches Events.

Like client-go's recorder, it writes asynchronously and merges repeats into one Event with a count.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import count
from typing import Any

from attrs import define

from wavetank.model.api.times import format_time
from wavetank.model.cluster.events import EventRecord, event_json

MAX_EVENTS = 1000
"""Maximum number of distinct Events that are remembered. The oldest are dropped."""

EVENT_TTL_S = 3600
"""The default of the API server's ``--event-ttl``."""

SendWriteRequest = Callable[[str, str, str, dict[str, Any]], int]
"""Sends a request, given its field manager, method, path and body, and returns the status code."""


@define
class _EventSeries:
    """The occurrences of one Event. ``written`` is the count that the stored Event has."""

    name: str
    first: int
    last: int
    count: int = 0
    written: int = 0


class EventRecorder:
    """The recent Events of one session."""

    def __init__(self) -> None:
        self._series: dict[EventRecord, _EventSeries] = {}
        self._numbers = count(1)
        self._has_unwritten = False

    def record(self, report: EventRecord, now: int) -> None:
        """Count one occurrence."""
        series = self._series.pop(report, None)
        if series is None:
            series = _EventSeries(
                f"{report.subject.name[:230]}.{next(self._numbers):016x}", now, now
            )
        series.last, series.count = now, series.count + 1
        self._series[report], self._has_unwritten = series, True
        if len(self._series) > MAX_EVENTS:
            del self._series[next(iter(self._series))]

    def forget_namespace(self, namespace: str) -> None:
        """Drop the Events of a deleted namespace."""
        self._series = {r: s for r, s in self._series.items() if r.subject.namespace != namespace}

    def flush(self, write: SendWriteRequest) -> None:
        """Create or update the Events that have occurred since the last flush."""
        if not self._has_unwritten:
            return
        self._has_unwritten = False
        for report, series in tuple(self._series.items()):
            if series.written < series.count:
                _write_event(report, series, write)
                series.written = series.count


def _write_event(report: EventRecord, series: _EventSeries, write: SendWriteRequest) -> None:
    subject, component = report.subject, report.component
    managers = {"kubelet": "kubelet", "default-scheduler": "kube-scheduler"}
    manager = managers.get(component, "kube-controller-manager")
    path = f"/api/v1/namespaces/{subject.namespace or 'default'}/events"
    latest = {"count": series.count, "lastTimestamp": format_time(series.last)}
    if series.written and write(manager, "PATCH", f"{path}/{series.name}", latest) != 404:
        return
    write(manager, "POST", path, event_json(report, series.name, series.first) | latest)
