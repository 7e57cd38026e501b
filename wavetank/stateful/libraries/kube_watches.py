"""Streams a Kubernetes watch to a library. Each delivery is a call, at which it can break."""

from __future__ import annotations

from collections.abc import Sequence
from math import inf
from typing import NamedTuple

from wavetank.core.traces.places import WatchBreak
from wavetank.http_api.handler import WatchStream, encode_watch_events
from wavetank.http_api.wire import encode_chunk, encode_stream_head
from wavetank.model.apiserver.watching import Watch, WatchEvent, expired_event, next_events
from wavetank.model.cluster.clients import (
    Bookmark,
    Deliver,
    HangUp,
    WatchEventsDelivered,
    has_pending_watch_events,
    open_client_watches,
)
from wavetank.model.cluster.cluster import CLIENTS_PROCESS
from wavetank.stateful.clients.network import watch_break
from wavetank.stateful.libraries.calls import BROKEN_CONNECTION, Calls, Outcome
from wavetank.stateful.libraries.kube_backend import RunBackend
from wavetank.stateful.libraries.kube_texts import describe_events


class DroppedEvents:
    """The events that the API server has dropped because the search has let a watch expire."""

    def __init__(self) -> None:
        self._up_to: dict[str, int] = {}

    def drop(self, watch: Watch, events: Sequence[WatchEvent]) -> None:
        """Drop the events of a watch's kind, up to the last of these."""
        last = events[-1].object["metadata"]["resourceVersion"]
        self._up_to[watch.route.row.name] = int(last)

    def are_needed_by(self, watch: Watch) -> bool:
        """Return whether a watch is too old to go on."""
        return not watch.begins and watch.position < self._up_to.get(watch.route.row.name, 0)


class _Delivery(NamedTuple):
    """Some ``events``, after which the stream may end."""

    events: Sequence[WatchEvent]
    is_last: bool


class ServedWatch:
    """A watch that the model has opened."""

    def __init__(
        self, calls: Calls, backend: RunBackend, stream: WatchStream, dropped: DroppedEvents
    ) -> None:
        self._calls = calls
        self._backend = backend
        self._stream = stream
        self._dropped = dropped
        self._time = calls.execution.time
        self._deadline = self._time.after(stream.seconds) if stream.seconds else inf

    def serve(self, target: str) -> None:
        """Send its events, until it ends or the client closes the connection."""
        __tracebackhide__ = True
        peer = self._calls.peer
        peer.send(encode_stream_head())
        is_first = True
        while self._await_news():
            delivery = self._calls.deliver("api.watch_events", target, self._take).response
            if delivery is None:
                peer.reset()
                break
            for event in delivery.events:  # some clients expect one in each chunk
                line = encode_watch_events(self._backend, self._stream, [event], is_first)
                peer.send(encode_chunk(line))
                is_first = False
            if delivery.is_last:
                peer.send(encode_chunk(b""))
                break
        with self._calls.execution.as_one_step():
            self._calls.execution.advance(HangUp(self._stream.watch), as_is=True)

    @property
    def _watch(self) -> Watch:
        return open_client_watches(self._backend.plane)[self._stream.watch].watch

    def _has_events(self) -> bool:
        return has_pending_watch_events(self._backend.plane, self._stream.watch)

    def _await_news(self) -> bool:
        """Wait for something to deliver. Return False if the client closes the connection."""
        __tracebackhide__ = True
        peer = self._calls.peer

        def has_news() -> bool:
            is_down = self._backend.plane.cache_for(CLIENTS_PROCESS) is None
            return peer.is_closed or is_down or self._has_events()

        if not self._dropped.are_needed_by(self._watch):
            seconds = max(self._deadline - self._time.now, 0)
            peer.wait(has_news, None if seconds == inf else seconds)
        return not peer.is_closed

    def _take(self) -> Outcome[_Delivery]:
        __tracebackhide__ = True
        with self._calls.execution.as_one_step():
            return self._next_delivery()

    def _next_delivery(self) -> Outcome[_Delivery]:
        __tracebackhide__ = True
        watch = self._watch
        cache = self._backend.plane.cache_for(CLIENTS_PROCESS)
        if cache is None:
            return Outcome(None, f"{BROKEN_CONNECTION}: the API server is down", is_ok=False)
        pending = next_events(watch, cache)[1]
        ways = [WatchBreak.RESET, WatchBreak.CLOSED]
        may_expire = bool(pending) and not watch.begins and pending[-1].type != "ERROR"
        if may_expire:
            ways.append(WatchBreak.EXPIRED)
        way = watch_break(self._calls.execution, ways) if pending else None
        if way is WatchBreak.RESET:
            return Outcome(None, BROKEN_CONNECTION, is_ok=False)
        if way is WatchBreak.CLOSED:
            return Outcome(_Delivery((), is_last=True), "the server ends the watch", is_ok=True)
        if way is WatchBreak.EXPIRED and may_expire:
            self._dropped.drop(watch, pending)
        if self._dropped.are_needed_by(watch):
            expired = _Delivery([expired_event(watch, cache)], is_last=True)
            return Outcome(expired, describe_events(expired.events), is_ok=False)
        if self._has_events():
            events = self._events_of(Deliver(self._stream.watch))
            delivery = _Delivery(events, is_last=self._watch.is_over)
            return Outcome(delivery, describe_events(events), is_ok=not delivery.is_last)
        has_timed_out = self._time.now >= self._deadline
        has_bookmark = has_timed_out and watch.bookmarks
        events = self._events_of(Bookmark(self._stream.watch)) if has_bookmark else ()
        text = "its timeoutSeconds are over" if has_timed_out else describe_events(())
        return Outcome(_Delivery(events, has_timed_out), text, is_ok=True)

    def _events_of(self, action: Deliver | Bookmark) -> Sequence[WatchEvent]:
        delivered = self._backend.act(action, WatchEventsDelivered)
        assert delivered is not None
        return delivered.events
