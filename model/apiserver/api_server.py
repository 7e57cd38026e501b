"""State of one API server: its etcd connection, watch cache and in-flight requests.

An API server has no persistent state; after a restart it rebuilds its cache from etcd. There can be
several API servers. Each watches etcd independently, and each process is connected to one of them.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.apiserver.effects import HandlerEffect
from wavetank.model.apiserver.requests import Request, Response
from wavetank.model.apiserver.watch_cache import WatchCache, apply_etcd_event, init_watch_cache
from wavetank.model.etcd.mvcc import Store
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import SuspendedProgram
from wavetank.model.semantic_types import MemberId, Moment, ProcessName, Term
from wavetank.model.values import frozen

ETCD_WATCH_ID = "objects"
"""The id of an API server's watch on etcd."""


@frozen
class InFlightRequest:
    """An in-flight request.

    - ``request``: the client's request.
    - ``waiting``: the suspended handler.
    - ``call``: the id of the etcd call that the handler awaits; "" with the atomic store, and while
      no member can take the call.
    - ``member``, ``term``, ``attempt_ends``: in a timed control plane, the member that the call is
      for, that member's term when it took the call, and when it gives up on the call.
    """

    request: Request
    waiting: SuspendedProgram[HandlerEffect, Any, Response]
    call: str = ""
    member: MemberId = MemberId(0)
    term: Term = Term(0)
    attempt_ends: Moment = 0


@frozen
class ApiServer:
    """The state of one API server.

    - ``name``: ``api-1``, ``api-2`` and so on.
    - ``cache``: the watch cache, or None while the server is down.
    - ``handling``: the in-flight requests, by client process and the number of its program.
    - ``member``: the etcd member that the server is connected to; 0 with the atomic store.
    - ``listing``: the id of the pending etcd call that lists all keys, or "" if there is none.
    - ``last_called``: in a timed control plane, the member that got its last call. Calls go to its
      members in turn, and ``member`` has only the watch.
    - ``is_initializing``: whether the cache has given up on its etcd watch, and so refuses lists.
    """

    name: str
    cache: WatchCache | None = None
    handling: FrozenMap[tuple[ProcessName, int], InFlightRequest] = FrozenMap()
    member: MemberId = MemberId(0)
    listing: str = ""
    last_called: MemberId = MemberId(0)
    is_initializing: bool = False

    def _short_repr(self) -> str:
        return f"<ApiServer {self.name}, with {self.cache!r}>"


def start_api_server(server: ApiServer, store: Store) -> ApiServer:
    """Return the server started, with its watch cache filled from a full list of etcd."""
    return evolve(server, cache=init_watch_cache(store.revision, store.keys.values()))


def is_watch_compacted(cache: WatchCache, store: Store) -> bool:
    """Return whether the cache's next revision was compacted, which cancels its etcd watch.

    A watch may start exactly at the compaction revision.
    """
    return cache.revision < store.compact_revision - 1


def advance_watch_cache(server: ApiServer, store: Store, capacity: int) -> ApiServer:
    """Deliver the events of etcd's next revision to the server's watch cache.

    If they have been compacted, the server relists, which forces all its watchers to relist.
    ``capacity`` is the maximum number of changes in one window of the cache.
    """
    cache = server.cache
    assert cache is not None
    if is_watch_compacted(cache, store):
        return start_api_server(server, store)
    events = store.events_after(cache.revision, cache.revision + 1)
    events = events or store.events_after(cache.revision)  # a revision may have no events
    for event in events:
        if event.revision != events[0].revision:
            break
        cache = apply_etcd_event(cache, event, capacity)
    return evolve(server, cache=cache)
