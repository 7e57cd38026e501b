"""Buffers the Events of the built-in components until a client reads or watches Events.

Like client-go's recorder, it writes asynchronously and merges repeats into one Event with a count.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import count
from typing import Any

from attrs import define

from wavetank.model.api.times import format_time
from wavetank.model.cluster.events import EventRecord, event_json, event_name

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
    """The last ``limit`` Events of one cluster, or all. ``has_uids`` is for a realistic one."""

    def __init__(self, limit: int | None, *, has_uids: bool) -> None:
        self._limit = limit
        self._has_uids = has_uids
        self._series: dict[EventRecord, _EventSeries] = {}
        self._numbers = count(1)
        self._has_unwritten = False

    def record(self, report: EventRecord, now: int) -> None:
        """Count one occurrence."""
        series = self._series.pop(report, None)
        if series is None:
            series = _EventSeries(event_name(report, next(self._numbers)), now, now)
        series.last = now
        series.count += 1
        self._series[report] = series
        self._has_unwritten = True
        if self._limit is not None and len(self._series) > self._limit:
            del self._series[next(iter(self._series))]

    def forget_namespace(self, namespace: str) -> None:
        """Drop the Events of a deleted namespace."""
        self._series = {r: s for r, s in self._series.items() if r.subject.namespace != namespace}

    def flush(self, write: SendWriteRequest) -> None:
        """Create or update the Events that have occurred since the last flush.

        It stops at an error of the server, and leaves the rest to the next flush.
        """
        if not self._has_unwritten:
            return
        self._has_unwritten = False
        for report, series in tuple(self._series.items()):
            if series.written < series.count:
                if self._write_event(report, series, write) >= 500:
                    self._has_unwritten = True
                    return
                series.written = series.count

    def _write_event(
        self, report: EventRecord, series: _EventSeries, write: SendWriteRequest
    ) -> int:
        managers = {"kubelet": "kubelet", "default-scheduler": "kube-scheduler"}
        manager = managers.get(report.component, "kube-controller-manager")
        path = f"/api/v1/namespaces/{report.subject.namespace or 'default'}/events"
        latest = {"count": series.count, "lastTimestamp": format_time(series.last)}
        if series.written:
            code = write(manager, "PATCH", f"{path}/{series.name}", latest)
            if code != 404:
                return code
        has_uid = self._has_uids and not series.written  # a deleted Event's UID is not reused
        body = event_json(report, series.name, series.first, has_uid=has_uid)
        return write(manager, "POST", path, body | latest)
