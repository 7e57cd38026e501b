"""Consistency between the API servers' watch caches and the replicated etcd cluster."""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter
from typing import Any

from wavetank.invariants.differences import describe_differences
from wavetank.invariants.etcd.servers import describe_changed_keys
from wavetank.invariants.invariant import sometimes, transition
from wavetank.model.api.kinds import store_key
from wavetank.model.apiserver.api_server import ApiServer
from wavetank.model.assembled.full_state import FullState
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action


def cached_objects(server: ApiServer) -> FrozenMap[str, tuple[Any, int]]:
    """Return the API server's watch cache as (object, resourceVersion) by etcd key."""
    assert server.cache is not None
    return FrozenMap(
        {
            store_key(kind, key): (cached.obj, cached.resource_version)
            for kind, objects in server.cache.objects.items()
            for key, cached in objects.items()
        }
    )


def stored_objects(keys: FrozenMap[str, KeyValue]) -> FrozenMap[str, tuple[Any, int]]:
    """Return the store's contents as (object, mod_revision) by etcd key."""
    return FrozenMap({key: (kv.value, kv.mod_revision) for key, kv in keys.items()})


_EMPTY: FrozenMap[str, Any] = FrozenMap()

_last_matches: dict[str, tuple[FrozenMap[str, Any], FrozenMap[str, KeyValue]]] = {}
"""By API server, the cached objects and the keys that last matched. No result depends on them."""


def _cache_matches(server: ApiServer, keys: FrozenMap[str, KeyValue]) -> bool:
    """Return whether a watch cache has exactly these keys. Equal changes preserve a match."""
    assert server.cache is not None
    old_objects, old_keys = _last_matches.get(server.name, (_EMPTY, _EMPTY))
    cache_changes = {
        store_key(kind, key): cached and (cached.obj, cached.resource_version)
        for kind, old, new in server.cache.objects.changes_from(old_objects)
        for key, _, cached in (new or _EMPTY).changes_from(old or _EMPTY)
    }
    store_changes = {
        key: kv and (kv.value, kv.mod_revision) for key, _, kv in keys.changes_from(old_keys)
    }
    if cache_changes != store_changes and cached_objects(server) != stored_objects(keys):
        return False
    _last_matches[server.name] = server.cache.objects, keys
    return True


_servers_and_store = attrgetter("plane.servers", "plane.store")


def _store_and_caches(state: FullState) -> tuple[object, ...]:
    return state.plane.store, *(each.cache for each in state.plane.servers.values())


@transition(
    "full",
    source="wavetank design: replicated etcd behaves like a single atomic store",
    when=_store_and_caches,
)
def watch_cache_matches_etcd_at_same_revision(
    before: FullState, action: Action, after: FullState
) -> Iterator[str]:
    """An API server's watch cache equals etcd's contents when both are at the same revision."""
    plane = after.plane
    for name, server in plane.servers.items():
        if server.cache is None or server.cache.revision != plane.store.revision:
            continue
        if not _cache_matches(server, plane.store.keys):
            in_cache = cached_objects(server)
            in_etcd = stored_objects(plane.store.keys)
            yield (
                f"the watch cache of {name} differs from etcd at revision {plane.store.revision} "
                "(resourceVersion in the cache and in etcd, 0 if absent): "
                f"{describe_changed_keys(in_cache, in_etcd)}"
            )
            for key, cached, stored in in_etcd.changes_from(in_cache):
                # Each is (object, resourceVersion). At equal versions, show how the objects differ.
                if cached and stored and cached[1] == stored[1]:
                    yield f"in the cached {key}, {describe_differences(cached[0], stored[0])}"


@transition(
    "full",
    source="Kubernetes: resourceVersion is etcd's revision, which never decreases",
    when=attrgetter("plane.servers"),
)
def watch_cache_revision_never_decreases(
    before: FullState, action: Action, after: FullState
) -> Iterator[str]:
    """A running API server's cache revision never decreases, whichever etcd member it uses."""
    for name, server in before.plane.servers.items():
        old = server.cache
        new = after.plane.servers[name].cache
        if old is not None and new is not None and new.revision < old.revision:
            yield (
                f"the watch cache of {name} went backwards from revision {old.revision} to "
                f"{new.revision}"
            )


@sometimes("full", source="etcd documentation: a member may lag", when=_servers_and_store)
def apiserver_behind_etcd_write(state: FullState) -> bool:
    """An API server has not yet observed a write that etcd has applied."""
    return any(state.plane.is_behind(name) for name in state.plane.servers)


@sometimes(
    "full",
    source="Kubernetes: a request that times out may have taken effect",
    when=attrgetter("plane.servers", "plane.sent"),
)
def etcd_txn_in_flight_after_request_ended(state: FullState) -> bool:
    """A transaction is in flight in etcd, but no API request is waiting for it any more."""
    waited_for = {
        handling.call
        for server in state.plane.servers.values()
        for handling in server.handling.values()
    }
    return any(call not in waited_for for call in state.plane.sent)


@sometimes(
    "full",
    source="Raft paper, section 5.2",
    when=attrgetter("plane.servers", "etcd.group.members"),
)
def etcd_leader_changed_under_apiserver(state: FullState) -> bool:
    """An API server's etcd member knows a leader in a term later than the first."""
    for server in state.plane.servers.values():
        node = state.etcd.group.node(server.member)
        if node is not None and node.term > 1 and node.leader != 0:
            return True
    return False
