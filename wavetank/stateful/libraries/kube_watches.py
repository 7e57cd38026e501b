"""Streams a Kubernetes watch to a library. Each delivery is a call, at which it can break."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import partial
from math import inf
from typing import NamedTuple

from wavetank.core.traces.places import WatchBreak
from wavetank.http_api.handler import WatchStream, encode_watch_events
from wavetank.http_api.wire import encode_chunk, encode_stream_head
from wavetank.model.apiserver.watching import (
    BOOKMARK_SECONDS,
    MIN_WATCH_SECONDS,
    Watch,
    WatchEvent,
    expired_event,
    next_events,
)
from wavetank.model.cluster.clients import (
    Bookmark,
    Deliver,
    HangUp,
    WatchEventsDelivered,
    has_pending_watch_events,
    open_client_watches,
)
from wavetank.model.cluster.cluster import CLIENTS_PROCESS
from wavetank.stateful.clients.network import events_get_through, watch_break
from wavetank.stateful.libraries.calls import BROKEN_CONNECTION, SERVER_DOWN, Calls, Outcome
from wavetank.stateful.libraries.kube_backend import RunBackend
from wavetank.stateful.libraries.kube_texts import describe_events

MAX_AWAITED_TIMEOUTS = 2
"""The number of timeouts for which a client may be waiting for the server to end its watch.

After that it evidently reopens the watch, so the server's timeout is no reason to go on waiting.
"""


class WatchHistory:
    """What the earlier watches of a run mean for the later ones.

    The API server has dropped some events if the search has let a watch expire.
    """

    def __init__(self) -> None:
        self._up_to: dict[str, int] = {}
        self._timeouts: Counter[str] = Counter()

    def note_timeout(self, watch: Watch) -> None:
        """Record that the server's own timeout has ended a watch."""
        self._timeouts[watch.route.row.name] += 1

    def is_reopened(self, watch: Watch) -> bool:
        """Return whether the client evidently reopens a watch of this kind after each timeout."""
        return self._timeouts[watch.route.row.name] >= MAX_AWAITED_TIMEOUTS

    def drop(self, watch: Watch, events: Sequence[WatchEvent]) -> None:
        """Drop the events of a watch's kind, up to the last of these."""
        last = events[-1].object["metadata"]["resourceVersion"]
        self._up_to[watch.route.row.name] = int(last)

    def has_expired(self, watch: Watch) -> bool:
        """Return whether a watch is too old to go on."""
        return not watch.begins and watch.position < self._up_to.get(watch.route.row.name, 0)


class _Delivery(NamedTuple):
    """Some ``events``, after which the stream may end."""

    events: Sequence[WatchEvent]
    is_last: bool


class ServedWatch:
    """A watch that the model has opened."""

    def __init__(
        self, calls: Calls, backend: RunBackend, stream: WatchStream, history: WatchHistory
    ) -> None:
        self._calls = calls
        self._backend = backend
        self._stream = stream
        self._history = history
        self._time = calls.time
        self._seconds = stream.seconds or MIN_WATCH_SECONDS
        self._deadline = self._time.after(self._seconds)
        self._next_bookmark = self._time.after(BOOKMARK_SECONDS) if self._watch.bookmarks else inf
        self._is_first_event = True

    def serve(self, target: str) -> None:
        """Send the watch's events, until the watch ends or the client closes the connection."""
        __tracebackhide__ = True
        execution = self._calls.execution
        self._calls.note_watch()
        with execution.calls.timing_watch(self._stream.watch, self._seconds):
            self._stream_events(target)
        with execution.as_one_step():
            execution.advance(HangUp(self._stream.watch), as_is=True)

    def _stream_events(self, target: str) -> None:
        __tracebackhide__ = True
        peer = self._calls.peer
        peer.send(encode_stream_head(keeps=True))
        while self._await_news():
            delivery = self._calls.deliver(
                "api.watch_events", target, self._take, self._describe_pending
            ).response
            if delivery is None:
                peer.reset()
                break
            self._send(delivery.events)
            if delivery.is_last:
                peer.send(encode_chunk(b""))
                break

    def _send(self, events: Sequence[WatchEvent]) -> None:
        for event in events:  # some clients expect one in each chunk
            line = encode_watch_events(self._backend, self._stream, [event], self._is_first_event)
            self._calls.peer.send(encode_chunk(line))
            self._is_first_event = False

    @property
    def _watch(self) -> Watch:
        return open_client_watches(self._backend.plane)[self._stream.watch].watch

    def _has_events(self) -> bool:
        return has_pending_watch_events(self._backend.plane, self._stream.watch)

    def _describe_pending(self) -> str:
        cache = self._backend.plane.cache_for(CLIENTS_PROCESS)
        pending = () if cache is None else next_events(self._watch, cache)[1]
        return describe_events(pending) if pending else ""

    def _await_news(self) -> bool:
        """Wait for something to deliver. Return False if the client closes the connection."""
        __tracebackhide__ = True
        peer = self._calls.peer
        if not self._history.has_expired(self._watch):
            wait = partial(self._backend.await_news, self._stream.watch, peer, self._has_news)
            while not wait(self._seconds_to_next_timer()):
                self._send_bookmark()
        return not peer.is_closed

    def _has_news(self) -> bool:
        if self._calls.peer.is_closed or self._time.now >= self._deadline:
            return True
        return self._backend.is_down or self._has_events()

    def _seconds_to_next_timer(self) -> float | None:
        """Return the time to the next bookmark or timeout, or None if the client blocks forever."""
        is_awaited = self._stream.seconds or not self._history.is_reopened(self._watch)
        moment = min(self._next_bookmark, self._deadline if is_awaited else inf)
        return None if moment == inf else max(moment - self._time.now, 0)

    def _send_bookmark(self) -> None:
        """Send the periodic bookmark if it is due. It changes nothing, and so is no call."""
        __tracebackhide__ = True
        if self._time.now < self._next_bookmark:
            return
        execution = self._calls.execution
        events_get_through(execution, inf)
        self._next_bookmark = self._time.after(BOOKMARK_SECONDS)
        if not self._has_news():
            with execution.as_one_step():
                self._send(self._events_of(Bookmark(self._stream.watch)))

    def _take(self) -> Outcome[_Delivery]:
        __tracebackhide__ = True
        with self._calls.execution.as_one_step():
            return self._next_delivery()

    def _next_delivery(self) -> Outcome[_Delivery]:
        __tracebackhide__ = True
        watch = self._watch
        cache = self._backend.plane.cache_for(CLIENTS_PROCESS)
        if cache is None:
            return Outcome(None, SERVER_DOWN, is_ok=False)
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
            self._history.drop(watch, pending)
        if self._history.has_expired(watch):
            expired = _Delivery([expired_event(watch, cache)], is_last=True)
            return Outcome(expired, describe_events(expired.events), is_ok=False)
        if self._has_events():
            events = self._events_of(Deliver(self._stream.watch))
            delivery = _Delivery(events, is_last=self._watch.is_over)
            text = describe_events(events)
            if delivery.is_last and not any(each.type == "ERROR" for each in events):
                text += ", and the server ends the watch"
            return Outcome(delivery, text, is_ok=not delivery.is_last)
        if self._time.now < self._deadline:
            return Outcome(_Delivery((), is_last=False), describe_events(()), is_ok=True)
        return self._time_out(watch)

    def _time_out(self, watch: Watch) -> Outcome[_Delivery]:
        __tracebackhide__ = True
        events = self._events_of(Bookmark(self._stream.watch)) if watch.bookmarks else ()
        text = "its timeoutSeconds are over"
        if self._stream.seconds:
            self._calls.peer.note_watch_timeout(self._seconds)
        else:
            self._history.note_timeout(watch)
            text = "the server ends the watch after its own timeout"
        return Outcome(_Delivery(events, is_last=True), text, is_ok=True)

    def _events_of(self, action: Deliver | Bookmark) -> Sequence[WatchEvent]:
        delivered = self._backend.act(action, WatchEventsDelivered)
        assert delivered is not None
        return delivered.events
