"""One API server over an atomic store, for whoever sends it requests one after the other."""

from __future__ import annotations

from typing import Any

from attrs import define, field

from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.api_server import ApiServer, follow
from wavetank.model.apiserver.atomic import Handled, Running, ask_itself, to_the_end
from wavetank.model.apiserver.http import ON_BY_DEFAULT, HttpRequest, HttpResponse, serve
from wavetank.model.apiserver.release import CURRENT, Release
from wavetank.model.apiserver.transaction import Mint
from wavetank.model.apiserver.watch_cache import WatchCache, fill
from wavetank.model.apiserver.watching import Watch, WatchEvent, next_events, open_watch
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.requests import Txn
from wavetank.model.program import Waiting, begin, resume

EVENTS_KEPT = 10_000


@define
class OneApiServer:
    """An API server that has seen all that its store did.

    ``release``: as which it answers. ``now``: its clock, in seconds. ``store``, ``mint``,
    ``cache``: as in a world. ``admission``: who has a say in what is written. ``lags``: the
    cache hears nothing for now.
    """

    release: Release = CURRENT
    now: int = 1_000_000_000
    store: Store = Store()
    mint: Mint = Mint()
    cache: WatchCache = WatchCache()
    admission: Admission = ON_BY_DEFAULT
    lags: bool = False
    _open: list[tuple[Watch, list[WatchEvent]]] = field(factory=list)

    @property
    def revision(self) -> int:
        """Of the last write."""
        return self.store.revision

    def answer(self, request: HttpRequest) -> HttpResponse:
        """The answer to a request, all of whose writes are made at once."""
        return self.finish(begin(serve, request, self.now, self.release, self.admission))

    def hold(self, request: HttpRequest, key: str) -> Running:
        """The request's handler, gone on until it is about to write a key with this text in it."""
        running: Any = begin(serve, request, self.now, self.release, self.admission)
        while True:
            handled = ask_itself(Handled(running, self.mint), self.cache)
            running, self.mint = handled.running, handled.mint
            asked: Any = running.asked if isinstance(running, Waiting) else None
            writes: Any = asked.success if isinstance(asked, Txn) else ()
            if asked is None or any(key in each.key for each in writes):
                self.follow()
                return handled.running
            self.store, reply = self.store.do(asked)
            running = resume(running, reply)

    def finish(self, running: Running) -> HttpResponse:
        """The answer of a handler that has begun."""
        handled = Handled(running, self.mint)
        self.store, self.mint, response = to_the_end(self.store, self.cache, handled)
        self.follow()
        found: HttpResponse = response
        return found

    def follow(self) -> None:
        """The cache and the open watches receive what has happened."""
        while not self.lags and self.store.events_after(self.cache.revision):
            followed: Any = follow(ApiServer("", self.cache), self.store, EVENTS_KEPT)
            self.cache = followed.cache
        for place, (watch, received) in enumerate(self._open):
            further, events = next_events(watch, self.cache)
            received.extend(events)
            self._open[place] = further, received

    def open(self, request: HttpRequest) -> HttpResponse | list[WatchEvent]:
        """What a watch receives, in a list that grows."""
        watch = open_watch(request, self.cache, self.release, self.admission)
        if isinstance(watch, HttpResponse):
            return watch
        self._open.append((watch, []))
        self.follow()
        return self._open[-1][1]

    def forget(self) -> None:
        """Etcd is compacted, and the server starts again."""
        self.store = self.store.compact(self.store.revision)
        self.cache = fill(self.store.revision, self.store.keys.values())

    def watch(self, request: HttpRequest) -> HttpResponse | tuple[WatchEvent, ...]:
        """What a watch receives at once."""
        watch = open_watch(request, self.cache, self.release, self.admission)
        return watch if isinstance(watch, HttpResponse) else next_events(watch, self.cache)[1]
