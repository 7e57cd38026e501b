"""What must hold of the watch caches of the API servers, however far each is behind.

Rules of this file: a cache is held against etcd's history, one step of it at a time: if it was
right before, it is right after when just what has happened in between has changed.
"""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.reads import versions_at
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.watch_cache import Cached, WatchCache
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.etcd.mvcc import Store
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Action

EVERYTHING = "/registry/"
NOTHING: FrozenMap[str, Cached] = FrozenMap()


@transition(
    "kube",
    source="Kubernetes API server, storage/cacher; etcd issue 15220 [STORE-2, WATCH-3]",
    when=attrgetter("servers"),
)
def a_watch_cache_shows_a_state_that_was(
    before: ControlPlane, action: Action, after: ControlPlane
) -> Iterator[str]:
    """An API server that says to be at a resourceVersion has all that had happened by then."""
    for name, server in after.servers.items():
        cache, was = server.cache, before.servers[name].cache
        if cache is None or cache is was:
            continue
        if (
            was is None
            or was.since != cache.since
            or was.revision < after.store.compact_revision - 1
        ):
            differs = _as_a_whole(after.store, cache)
        else:
            differs = _step_by_step(after.store, was, cache)
        for key, version in differs:
            how = f"not at {version}" if version else "still there"
            yield f"{name} has seen everything up to {cache.revision}, and {key} is {how}"


def _as_a_whole(store: Store, cache: WatchCache) -> Iterator[tuple[str, int]]:
    """Where a cache that was just filled differs: the key and its version, 0 for not there."""
    if not store.compact_revision <= cache.revision <= store.revision:
        return
    was = versions_at(store, EVERYTHING, cache.revision)
    there = {
        store_key(kind, key): cached.resource_version
        for kind, objects in cache.objects.items()
        for key, cached in objects.items()
    }
    for key in sorted(was.keys() | there.keys()):
        if was.get(key) != there.get(key):
            yield key, was.get(key, 0)


def _step_by_step(store: Store, was: WatchCache, now: WatchCache) -> Iterator[tuple[str, int]]:
    """Where a cache that has gone on differs from what has happened in between."""
    happened: dict[tuple[str, str], int] = {}
    for event in store.events_after(was.revision, now.revision):
        obj = event.current.value
        happened[obj.kind, key_of(obj)] = 0 if event.kind == "delete" else event.revision
    for (kind, name), version in happened.items():
        cached = now.objects.get(kind, NOTHING).get(name)
        if version != (0 if cached is None else cached.resource_version):
            yield store_key(kind, name), version
    for kind, objects in now.objects.items():
        earlier = was.objects.get(kind, NOTHING)
        if objects is not earlier:
            for name, old, _ in objects.changes_from(earlier):
                if (kind, name) not in happened:
                    yield store_key(kind, name), 0 if old is None else old.resource_version
