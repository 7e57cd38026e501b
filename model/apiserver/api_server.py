"""One API server: a client of etcd, with a watch cache that follows it, and the requests in hand.

Rules of this file: an API server has nothing on disk; what it forgets when it dies it asks etcd for
when it starts. There can be several: each follows etcd on its own, and a process is connected to
one of them.
"""

from __future__ import annotations

from typing import Any

from attrs import frozen

from wavetank.model.apiserver.asks import Ask
from wavetank.model.apiserver.requests import Request, Response
from wavetank.model.apiserver.watch_cache import WatchCache, fill, receive
from wavetank.model.etcd.mvcc import Store
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Waiting
from wavetank.model.sorts import MemberId, ProcessName


@frozen
class Handling:
    """A request that the server is working on.

    ``request``: what was asked; ``waiting``: where its handler stands, between two asks; ``call``:
    the id of its call of etcd whose answer it waits for, "" over the atomic store.
    """

    request: Request
    waiting: Waiting[Ask, Any, Response]
    call: str = ""


@frozen(slots=False)
class ApiServer:
    """One API server.

    ``name``: ``api-1``, ``api-2``...; ``cache``: what it has seen of etcd, None while it is down;
    ``handling``: the requests that it is working on, by process and number of its program.
    ``member``: the member of etcd that it is connected to, 0 over the atomic store; ``listing``:
    the id of the call by which it lists everything, "" when it does not.
    """

    name: str
    cache: WatchCache | None = None
    handling: FrozenMap[tuple[ProcessName, int], Handling] = FrozenMap()
    member: MemberId = MemberId(0)
    listing: str = ""


def start_api_server(server: ApiServer, store: Store) -> ApiServer:
    """The server up, its cache filled by a list of all that etcd has."""
    return evolve(server, cache=fill(store.revision, store.keys.values()))


def has_missed_changes(cache: WatchCache, store: Store) -> bool:
    """Whether the cache's next change was compacted away, so that its watch of etcd is cancelled.

    A watch may begin at the very revision of the compaction.
    """
    return cache.revision < store.compact_revision - 1


def follow(server: ApiServer, store: Store, capacity: int) -> ApiServer:
    """The server receives etcd's next events, those of one revision.

    Where etcd has compacted them away it lists again, and all its watchers with it. ``capacity``:
    how many changes a window of the cache holds.
    """
    cache = server.cache
    assert cache is not None
    if has_missed_changes(cache, store):
        return start_api_server(server, store)
    events = store.events_after(cache.revision, cache.revision + 1)
    events = events or store.events_after(cache.revision)  # where a revision has no event
    for event in events:
        if event.revision != events[0].revision:
            break
        cache = receive(cache, event, capacity)
    return evolve(server, cache=cache)
