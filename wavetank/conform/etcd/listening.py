"""What a real etcd's watches say, against what the model's would have said by then.

Rules of this file: a real watch may take its time, and may tell several revisions in one response;
what counts is what each watch has told in the end, and in which order.
"""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Iterable
from typing import TYPE_CHECKING

from attrs import evolve

from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.watch_stream import (
    NO_WATCH,
    WatchCreate,
    WatchedEvent,
    WatchProgress,
    WatchRequest,
    WatchResponse,
    WatchStream,
)

if TYPE_CHECKING:
    from wavetank.real_etcd.client import Client, Watches

LATE = 1.0
"""Seconds without a response that is expected, after which it will not come."""

CATCHING_UP = 0.15
"""Seconds in which a watch that begins in the past has caught up (``syncWatchersLoop``: 0.1)."""

Told = WatchedEvent | WatchResponse
"""A change, or what else is said of a watch: that it has begun, that it has ended."""


class Expected:
    """The model's watches; ``told``: all that each has said."""

    def __init__(self) -> None:
        self._stream: WatchStream | None = None
        self.told: dict[int, list[Told]] = defaultdict(list)

    @property
    def keys(self) -> tuple[str, ...]:
        """The first key of each watch that is open."""
        watches = () if self._stream is None else self._stream.watches.values()
        return tuple([opened.watch.key for opened in watches])

    def ask(self, request: WatchRequest, store: Store, user: str) -> None:
        """Say something on the stream, which is that of the first user who does."""
        self._stream, response = (self._stream or WatchStream(user=user)).ask(request, store)
        self._note(() if response is None else (response,))
        self.moved_on(store)

    def moved_on(self, store: Store) -> None:
        """The store has changed: the watches say so."""
        if self._stream is not None:
            self._stream, told = self._stream.tell(store)
            self._note(told)

    def waited(self, store: Store) -> None:
        """Intervals of progress notifications have passed."""
        self.moved_on(store)
        if self._stream is not None:
            self._stream, told = self._stream.after_interval(store)
            self._note(told)

    def _note(self, responses: Iterable[WatchResponse]) -> None:
        for response in responses:
            self.told[response.watch_id].extend(_parts(response))


class Listening:
    """The watches of one sequence of requests, the ``expected`` and what was really ``heard``."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._real: Watches | None = None
        self.expected = Expected()
        self.heard: dict[int, list[Told]] = defaultdict(list)
        self._synced_at = 0.0
        self._token = ""

    @property
    def has_another_token(self) -> bool:
        """Whether the stream was opened with a token that the client shows no longer."""
        return self._real is not None and self._token != self._client.token

    def waited(self, store: Store) -> str:
        """Intervals of progress notifications have passed; how the two differ, as in ``say``."""
        self.expected.waited(store)
        return self.settled()

    def _note(self, response: WatchResponse) -> None:
        """How often an idle watch is told the same depends on clocks; once counts."""
        heard = self.heard[response.watch_id]
        is_progress = response == WatchResponse(response.watch_id, revision=response.revision)
        if not (is_progress and response.watch_id != NO_WATCH and heard[-1:] == [response]):
            heard.extend(_parts(response))

    def say(self, request: WatchRequest, store: Store, user: str) -> str:
        """Say something on both streams; how they differ, "" where they do not."""
        if self._real is None:
            self._real = self._client.watches()
            self._token = self._client.token
        if isinstance(request, WatchProgress):
            time.sleep(max(0.0, self._synced_at - time.monotonic()))
        if isinstance(request, WatchCreate) and request.start_revision:
            self._synced_at = time.monotonic() + CATCHING_UP
        self.expected.ask(request, store, user)
        self._real.say(request)
        return self.settled()

    def settled(self, before_compaction: bool = False) -> str:
        """Wait for what the model expects; how what was heard differs, "" where it does not."""
        if self._real is None:
            return ""
        if before_compaction:
            time.sleep(max(0.0, self._synced_at - time.monotonic()))
        while any(len(self.heard[of]) < len(told) for of, told in self.expected.told.items()):
            response = self._real.hear(LATE)
            if response is None:
                break
            self._note(response)
        while (response := self._real.hear(0)) is not None:
            self._note(response)
        for number in sorted({*self.heard, *self.expected.told}):
            heard, expected = self.heard[number], self.expected.told[number]
            if heard != expected:
                return _difference(number, heard, expected)
        return ""

    def close(self) -> None:
        """End the real stream."""
        if self._real is not None:
            self._real.close()


def _parts(response: WatchResponse) -> Iterable[Told]:
    if response.events:
        yield from response.events
    rest = evolve(response, events=())
    if not response.events or rest != WatchResponse(response.watch_id):
        yield rest


def _difference(number: int, heard: list[Told], expected: list[Told]) -> str:
    place = next(
        (n for n, pair in enumerate(zip(heard, expected, strict=False)) if pair[0] != pair[1]),
        min(len(heard), len(expected)),
    )
    said = heard[place] if place < len(heard) else "nothing more"
    wanted = expected[place] if place < len(expected) else "nothing more"
    where = f"watch {number}, number {place + 1} of what it says"
    return f"{where}: {said!s:.400}; the model: {wanted!s:.400}"
