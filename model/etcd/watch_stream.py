"""Several watches of one client on one stream, as etcd's API has them (``api/v3rpc/watch.go``).

Rules of this file: what a watch is told is decided in ``watch.py``; here are its number, and what
the client hears of its beginning and its end. Nothing waits: what there is to tell is told with
the next response.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.model.etcd.errors import COMPACTED, EMPTY_WATCH, GRPC_CODES, WATCH_EXISTS
from wavetank.model.etcd.mvcc import Event, Store
from wavetank.model.etcd.permissions import why_denied
from wavetank.model.etcd.records import encoded_key
from wavetank.model.etcd.requests import TO_THE_END, KeyValue, Range
from wavetank.model.etcd.watch import (
    Cancelled,
    Progress,
    Response,
    Watch,
    fill_stream,
    notify_progress,
)
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import Revision

FRAGMENT_BYTES = 2 * 1024 * 1024
"""Bytes of a response from which on it is too large: a request's most, and gRPC's overhead."""

NO_WATCH = -1
"""As ``watch_id``: none, or all of the stream (``InvalidWatchID``)."""


@frozen
class WatchCreate:
    """Open a watch.

    ``key``, ``range_end``: of which keys, as in a range; "" as the key for the smallest there is.
    ``start_revision``: from which on; 0 for what comes now.
    ``prev_kv``: the keys as they were before each change, too.
    ``filters``: kinds of events that are not wanted, ``put`` or ``delete``.
    ``watch_id``: its number; 0 for one that the server chooses.
    ``progress_notify``: it is told from time to time how far it is, while nothing happens.
    ``fragment``: a response that is too large comes in several.
    """

    key: str
    range_end: str = ""
    start_revision: Revision = 0
    prev_kv: bool = False
    filters: tuple[str, ...] = ()
    watch_id: int = 0
    progress_notify: bool = False
    fragment: bool = False

    def sentence(self) -> str:
        """``watch a from revision 3``."""
        since = f" from revision {self.start_revision}" if self.start_revision else ""
        return f"watch {self.key}{' to ' + self.range_end if self.range_end else ''}{since}"


@frozen
class WatchCancel:
    """Close the watch of this number (``watch_id``)."""

    watch_id: int

    def sentence(self) -> str:
        """``cancel watch 1``."""
        return f"cancel watch {self.watch_id}"


@frozen
class WatchProgress:
    """Ask up to which revision all watches of the stream have been told everything."""

    def sentence(self) -> str:
        """``ask how far the watches are``."""
        return "ask how far the watches are"


WatchRequest = WatchCreate | WatchCancel | WatchProgress
"""What a client says on the stream."""


@frozen
class WatchedEvent:
    """A change as a client is told of it.

    ``kind``: ``put`` or ``delete``. ``kv``: the key afterwards; of a deleted one its name and the
    revision. ``prev_kv``: the key before; None where there was none, or nobody asked.
    """

    kind: str
    kv: KeyValue
    prev_kv: KeyValue | None = None


@frozen
class WatchResponse:
    """What a client hears on the stream.

    ``watch_id``: of which watch. ``events``: what has changed, oldest first.
    ``created``, ``canceled``: it has begun, it has ended, or both for one that cannot begin.
    ``revision``: the store's, where it begins or is closed.
    ``compact_revision``: what it still needs was compacted away up to here.
    ``cancel_reason``: why it ends, in etcd's words.
    ``fragment``: its events go on in the next response.
    """

    watch_id: int
    events: tuple[WatchedEvent, ...] = ()
    created: bool = False
    canceled: bool = False
    revision: Revision = 0
    compact_revision: Revision = 0
    cancel_reason: str = ""
    fragment: bool = False


@frozen
class Opened:
    """A ``watch`` of the stream; ``asked``: how it was opened.

    ``is_idle``: it has told no event since the last interval of progress notifications.
    """

    watch: Watch
    asked: WatchCreate
    is_idle: bool = True


@frozen
class WatchStream:
    """The ``watches`` of the stream by number, and the ``next_id`` that the server would give.

    ``user``: whose token it was opened with; "" for none.
    """

    watches: FrozenMap[int, Opened] = FrozenMap()
    next_id: int = 0
    user: str = ""

    def ask(self, request: WatchRequest, store: Store) -> tuple[WatchStream, WatchResponse | None]:
        """The stream after the request, and the response to it; None where there is none."""
        match request:
            case WatchCreate():
                return self._create(request, store)
            case WatchCancel(watch_id):
                if watch_id not in self.watches:
                    return self, None
                left = evolve(self, watches=self.watches.discard(watch_id))
                return left, WatchResponse(watch_id, canceled=True, revision=store.revision)
            case WatchProgress():
                watches = tuple([opened.watch for opened in self.watches.values()])
                if not is_told_of_progress(watches, store.revision):
                    return self, None
                return self, WatchResponse(NO_WATCH, revision=store.revision)

    def _create(self, request: WatchCreate, store: Store) -> tuple[WatchStream, WatchResponse]:
        key, end = request.key or "\0", request.range_end
        if refuses_to_start(request.start_revision):
            reason = COMPACTED
            return self, WatchResponse(NO_WATCH, (), True, True, store.revision, 0, reason)
        denied = why_denied(store, self.user, watched_range(key, end))
        if denied:
            number, reason = id_when_denied(request.watch_id), reason_when_denied(denied)
            return self, WatchResponse(number, (), True, True, store.revision, 0, reason)
        why = EMPTY_WATCH if end and end != TO_THE_END and key >= end else ""
        number, next_id = request.watch_id, self.next_id
        if not number:
            while next_id in self.watches:
                next_id += 1
            number, next_id = next_id, next_id + 1
        elif number in self.watches:
            why = why or WATCH_EXISTS
        if why:
            refused = WatchResponse(NO_WATCH, (), True, True, store.revision, 0, why)
            return self, refused
        start = request.start_revision or store.revision + 1
        watch = Watch(key, start - 1, range_end=end, filters=request.filters)
        watches = self.watches.set(number, Opened(watch, request))
        response = WatchResponse(number, created=True, revision=store.revision)
        return WatchStream(watches, next_id, self.user), response

    def tell(self, store: Store) -> tuple[WatchStream, tuple[WatchResponse, ...]]:
        """The stream once it has told everything, and what that is; by number of the watch."""
        watches, told = self.watches, []
        for number, opened in self.watches.items():
            if opened.watch.is_cancelled:
                continue
            filled = fill_stream(opened.watch, store, store.revision)
            for response in filled.stream:
                whole = _told(number, response, opened.asked.prev_kv, store.compact_revision)
                told += fragments(whole) if opened.asked.fragment else [whole]
            stream = filled.stream if filled.is_cancelled else ()
            is_idle = opened.is_idle and not filled.stream
            watches = watches.set(
                number, Opened(evolve(filled, stream=stream), opened.asked, is_idle)
            )
        return evolve(self, watches=watches), tuple(told)

    def after_interval(self, store: Store) -> tuple[WatchStream, tuple[WatchResponse, ...]]:
        """The stream once the interval of progress notifications has passed, and those."""
        told = [
            WatchResponse(number, revision=store.revision)
            for number, each in self.watches.items()
            if each.asked.progress_notify
            and each.is_idle
            and notify_progress(each.watch, store.revision)
        ]
        idle = {number: evolve(each, is_idle=True) for number, each in self.watches.items()}
        return evolve(self, watches=FrozenMap(idle)), tuple(told)


def fragments(whole: WatchResponse) -> list[WatchResponse]:
    """The response in parts of less than ``FRAGMENT_BYTES``; one event is never split."""
    parts: list[list[WatchedEvent]] = [[]]
    room = FRAGMENT_BYTES
    for event in whole.events:
        size = sum(len(encoded_key(kv)) for kv in (event.kv, event.prev_kv) if kv is not None)
        if parts[-1] and size >= room:
            parts.append([])
            room = FRAGMENT_BYTES
        parts[-1].append(event)
        room -= size
    return [evolve(whole, events=tuple(part), fragment=part is not parts[-1]) for part in parts]


def watched_range(key: str, range_end: str) -> Range:
    """What somebody must have leave to read who opens this watch."""
    return Range(key, range_end)


def reason_when_denied(error: str) -> str:
    """The error with its code, as gRPC prints it."""
    return f"rpc error: code = {GRPC_CODES[error].title().replace('_', '')} desc = {error}"


def id_when_denied(asked_for: int) -> int:
    """Under which number a watch is refused for want of leave."""
    return NO_WATCH


def is_told_of_progress(watches: tuple[Watch, ...], revision: Revision) -> bool:
    """Whether a client hears how far its watches are: all have told everything, and have begun."""
    return bool(watches) and all(
        not watch.is_cancelled and watch.sent <= revision for watch in watches
    )


def refuses_to_start(start_revision: int) -> bool:
    """Whether there can be no watch from this revision."""
    return start_revision < 0


def _told(number: int, response: Response, prev_kv: bool, compacted: Revision) -> WatchResponse:
    match response:
        case Cancelled(compact_revision):
            return WatchResponse(number, canceled=True, compact_revision=compact_revision)
        case Progress(revision):
            return WatchResponse(number, revision=revision)
    were = {event.key: event.previous for event in reversed(response) if prev_kv}
    events = tuple([_as_told(event, were.get(event.key), compacted) for event in response])
    return WatchResponse(number, events)


def has_a_past(event: Event) -> bool:
    """Whether the key before is looked up: not for one that is created."""
    return event.previous is not None


def _as_told(event: Event, was: KeyValue | None, compacted: Revision) -> WatchedEvent:
    """The key before is that of the revision before, which is gone before a compaction."""
    before = was if has_a_past(event) and event.revision - 1 >= compacted else None
    if event.kind == "put":
        return WatchedEvent("put", event.current, before)
    return WatchedEvent("delete", KeyValue(event.key, "", 0, event.revision, 0), before)
