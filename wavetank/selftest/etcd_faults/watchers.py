"""Watch workload: records watches on real members and resumes them from their last revision."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from functools import partial
from threading import Event as Flag
from typing import Any

from attrs import define

from wavetank.model.etcd.requests import prefix_range
from wavetank.model.etcd.watch_stream import WatchCreate, WatchedEvent, WatchResponse
from wavetank.programs.etcd.client import EtcdClient
from wavetank.selftest.etcd_faults.history import HistoryRecorder, encode_events

POLL_INTERVAL = 0.2
"""Seconds between checks of the stop flag."""

IDLE_TIMEOUT = 3.0
"""Seconds without a response after which a watch is reopened."""


@define
class Watcher:
    """A watch on all keys of one member.

    - ``name``: its process name in the history.
    - ``address``: the member's address.
    - ``filters``: the event types to filter out.
    - ``revision``: the last revision it has seen.
    """

    name: str
    address: str
    notes: HistoryRecorder
    filters: tuple[str, ...] = ()
    revision: int = 1

    def watch(self, over: Flag) -> None:
        """Watch, reopening as needed, until ``over`` is set."""
        while not over.wait(POLL_INTERVAL):
            self.once(over)

    def once(self, over: Flag) -> None:
        """Open one watch and record it until it is cancelled, times out or ``over`` is set."""
        record = partial(self.notes.tell, self.name)
        record("watch-opened", after=self.revision, filters=self.filters)
        for response in _stream_watch_responses(self.address, self.revision, self.filters, over):
            if response.events:
                record("watch-events", events=encode_events(response.events))
                self.revision = max(self.revision, response.events[-1].kv.mod_revision)
            elif response.canceled:
                record("watch-cancelled", compact_revision=response.compact_revision)
                return
            elif not response.created:
                record("watch-progress", revision=response.revision)
                self.revision = max(self.revision, response.revision)


def _stream_watch_responses(
    address: str, after: int, filters: tuple[str, ...], stop: Flag
) -> Iterator[WatchResponse]:
    with closing(EtcdClient(address)) as client, closing(client.watches()) as stream:
        stream.say(WatchCreate(*prefix_range(""), after + 1, True, filters, progress_notify=True))
        idle_seconds = 0.0
        while not stop.is_set() and idle_seconds < IDLE_TIMEOUT:
            response = stream.hear(POLL_INTERVAL)
            idle_seconds = 0.0 if response is not None else idle_seconds + POLL_INTERVAL
            if response is not None:
                yield response


def fetch_changes(address: str, revision: int) -> list[Any] | None:
    """Return a member's encoded events up to ``revision``, or None if it stops sending them."""
    events: list[WatchedEvent] = []
    for response in _stream_watch_responses(address, 1, (), Flag()):
        events += response.events
        if (events[-1].kv.mod_revision if events else 1) >= revision:
            return encode_events(events)
        if not response.events and not response.created:
            break
    return None
