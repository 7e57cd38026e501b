"""What must hold between the control plane and the etcd below it."""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter
from typing import Any

from wavetank.invariants.etcd.servers import describe_changed_keys, stores_to_converge
from wavetank.invariants.invariant import eventually, sometimes, transition
from wavetank.model.api.kinds import store_key
from wavetank.model.apiserver.api_server import ApiServer
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Action
from wavetank.model.worlds.full_world import FullWorld


def cached_objects(server: ApiServer) -> FrozenMap[str, tuple[Any, int]]:
    """What the cache of an API server shows: object and resourceVersion, by key in the store."""
    assert server.cache is not None
    return FrozenMap(
        {
            store_key(kind, key): (cached.obj, cached.resource_version)
            for kind, objects in server.cache.objects.items()
            for key, cached in objects.items()
        }
    )


def stored_objects(keys: FrozenMap[str, KeyValue]) -> FrozenMap[str, tuple[Any, int]]:
    """The same of what a store has."""
    return FrozenMap({key: (kv.value, kv.mod_revision) for key, kv in keys.items()})


_servers_and_store = attrgetter("plane.servers", "plane.store")


@transition(
    "full",
    source="design: what is shown over the atomic store holds over the real one",
    when=_servers_and_store,
)
def api_servers_show_what_etcd_has(
    before: FullWorld, action: Action, after: FullWorld
) -> Iterator[str]:
    """The cache of an API server that has come as far as etcd shows exactly what etcd has."""
    plane = after.plane
    for name, server in plane.servers.items():
        if server.cache is None or server.cache.revision != plane.store.revision:
            continue
        shows, has = cached_objects(server), stored_objects(plane.store.keys)
        if shows != has:
            yield (
                f"at revision {plane.store.revision} {name} shows: "
                f"{describe_changed_keys(shows, has)}"
            )


@transition(
    "full",
    source="Kubernetes: resourceVersion is etcd's revision, and only grows",
    when=attrgetter("plane.servers"),
)
def api_servers_never_go_back(before: FullWorld, action: Action, after: FullWorld) -> Iterator[str]:
    """An API server that runs never goes back, whichever member of etcd it is connected to."""
    for name, server in after.plane.servers.items():
        was, now = before.plane.servers[name].cache, server.cache
        if was is not None and now is not None and now.revision < was.revision:
            yield f"{name} went from revision {was.revision} to {now.revision}"


@sometimes("full", source="etcd documentation: a member may lag", when=_servers_and_store)
def an_api_server_is_behind_etcd(world: FullWorld) -> bool:
    """Etcd has taken a write that an API server has not seen."""
    return any(world.plane.is_behind(name) for name in world.plane.servers)


@sometimes(
    "full",
    source="Kubernetes: a request that times out may have taken effect",
    when=attrgetter("plane.servers", "plane.sent"),
)
def a_write_outlives_its_request(world: FullWorld) -> bool:
    """A transaction is under way in etcd for which nobody waits any more."""
    waited_for = {
        handling.call
        for server in world.plane.servers.values()
        for handling in server.handling.values()
    }
    return any(call not in waited_for for call in world.plane.sent)


@sometimes(
    "full",
    source="Raft paper, section 5.2",
    when=attrgetter("plane.servers", "etcd.group.members"),
)
def etcd_changes_its_leader_under_an_api_server(world: FullWorld) -> bool:
    """The member of an API server knows a leader of a later term than the first."""
    for server in world.plane.servers.values():
        node = world.etcd.group.node(server.member)
        if node is not None and node.term > 1 and node.leader != 0:
            return True
    return False


@eventually("full", source="design: what is shown over the atomic store holds", within=40)
def etcds_members_agree(world: FullWorld) -> Iterator[str]:
    """All members of etcd have come as far as the one that has applied most."""
    store = world.plane.store
    for server_id, its_store in stores_to_converge(world.etcd).items():
        if its_store.revision != store.revision:
            yield (
                f"member {server_id} is at revision {its_store.revision}, "
                f"another has come to {store.revision}"
            )
