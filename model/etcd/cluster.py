"""Etcd servers over a Raft group, and their clients, as one world.

Rules of this file: the servers are the group's application (``server.py``), the group's own rules
run unchanged (``lift``); what is here is how calls and watches get to a server, and how what a
server has to say gets to its clients. A call that writes travels to the leader as a message, and
its log entry carries it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from attrs import frozen

from wavetank.model.etcd.auth import secured
from wavetank.model.etcd.backend import Backend, committed_index
from wavetank.model.etcd.call import Call
from wavetank.model.etcd.client import Client, Subscription, answered, taken
from wavetank.model.etcd.config import OperatorConfig, ServerConfig
from wavetank.model.etcd.hosting import backend_of, founded, hosting, saving, server_of, servers_of
from wavetank.model.etcd.lease_requests import LeaseGrant
from wavetank.model.etcd.lessor import following
from wavetank.model.etcd.maintenance import with_move_answered
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.observed import (
    GaveUp,
    Invoked,
    ProgressSeen,
    Returned,
    WatchCancelled,
    Watched,
    WatchOpened,
)
from wavetank.model.etcd.requests import Reply, Request
from wavetank.model.etcd.server import EtcdServers, Server
from wavetank.model.etcd.serving import serve
from wavetank.model.etcd.watch import Cancelled, Progress, Response, Watch, start_position
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.config import REPLICATION_ONLY, RaftConfig
from wavetank.model.raft.group.group import RaftGroup, start_group
from wavetank.model.raft.node import NONE, Node
from wavetank.model.sorts import MemberId, Revision
from wavetank.model.world import Observation, Transition

Moved = Transition["EtcdWorld"]

CHOSEN_LEASES = 101
"""The first id that servers choose for a lease."""


@frozen
class EtcdConfig:
    """How many clients ask how often, about which keys; and the group below.

    ``clients``: how many there are at the start.
    ``at_once``: calls that one client has under way at most.
    ``requests``: calls that a run may make in all.
    ``watches``: watches that a run may open in all.
    ``watch_ids``: what clients call their watches; one of each is open at most.
    ``keys``: the keys that they write.
    ``stream_capacity``: responses that a watch's stream holds; a slow client's watch waits then.
    ``raft``: the group below. Its members can change where ``changes`` is not 0.
    ``servers``: what they are started with. ``operator``: what he asks of them.
    ``lease_ttl``: seconds that clients want their own leases for.
    ``filters``: kinds of event, of which a watch may ask to be spared one.
    """

    clients: int = 2
    at_once: int = 1
    requests: int = 12
    watches: int = 4
    watch_ids: tuple[str, ...] = ("w1",)
    keys: tuple[str, ...] = ("a", "b")
    stream_capacity: int = 2
    raft: RaftConfig = evolve(REPLICATION_ONLY, terms=3, entries_max=4, snapshots=2)
    servers: ServerConfig = ServerConfig()
    operator: OperatorConfig = OperatorConfig()
    lease_ttl: int = 2
    filters: tuple[str, ...] = ()


@frozen(slots=False)
class EtcdWorld:
    """The group, whose members' applications are the servers, and the clients.

    It keeps the contract of :class:`wavetank.model.etcd.client.Etcd`.

    ``config``: how it is set up.
    ``group``: the members with their disks, and the network.
    ``clients``: by name.
    ``asked``: calls made so far.
    ``watched``: watches opened so far.
    """

    config: EtcdConfig
    group: RaftGroup
    clients: FrozenMap[str, Client]
    asked: int = 0
    watched: int = 0

    def server(self, server_id: MemberId) -> Server | None:
        """The running server; None while it is down."""
        return server_of(self.group.members[server_id])

    def backend(self, server_id: MemberId) -> Backend:
        """What a server that starts again finds of its keys."""
        return backend_of(self.group.members[server_id])

    def servers(self) -> Iterator[tuple[MemberId, Server]]:
        """(id, server) of those that run, ascending."""
        return servers_of(self.group.members)

    def with_server(self, server_id: MemberId, server: Server) -> EtcdWorld:
        """The same with another state of a server that runs."""
        return evolve(self, group=hosting(self.group, server))

    def with_client(self, name: str, client: Client) -> EtcdWorld:
        """The same with another state of a client."""
        return evolve(self, clients=self.clients.set(name, client))

    def client(self, name: str) -> Client:
        """What the client holds now; an empty one for a name that is not known."""
        return self.clients.get(name, _NOBODY)

    def call(self, name: str, call_id: str, request: Request, server: MemberId) -> Moved:
        """The client sends a request to a server."""
        return send(self, Call(call_id, name, request), server)

    def give_up(self, name: str, call_id: str) -> Moved:
        """The client waits no longer for an answer."""
        return give_up(self, name, call_id)

    def take_answer(self, name: str, call_id: str) -> tuple[EtcdWorld, Reply]:
        """The client takes an answer that has arrived."""
        client, reply = taken(self.client(name), call_id)
        return self.with_client(name, client), reply

    def open_watch(
        self,
        name: str,
        watch_id: str,
        prefix: str,
        after: Revision,
        server: MemberId,
        *filters: str,
    ) -> Moved:
        """The client watches ``prefix`` on a server for changes after the revision ``after``.

        The server must be up. ``filters``: the kinds of event that are not wanted.
        """
        world = self.close_watch(name, watch_id)
        there = world.server(server)
        assert there is not None
        watch = Watch(prefix, start_position(after, there.store.revision), filters=filters)
        world = world.with_watch(there, name, watch_id, watch)
        world = world._subscribed(name, watch_id, Subscription(prefix, server, after))
        opened = WatchOpened(name, server, prefix, after, watch_id, filters)
        return Transition(evolve(world, watched=world.watched + 1), (opened,))

    def close_watch(self, name: str, watch_id: str) -> EtcdWorld:
        """The client closes a watch; what is on its stream is lost."""
        world, client = self._without_watch(name, watch_id), self.client(name)
        if watch_id not in client.watches:
            return world
        return world.with_client(name, evolve(client, watches=client.watches.discard(watch_id)))

    def next_response(self, name: str, watch_id: str) -> Response | None:
        """What the client would receive next on a watch; None when nothing is there."""
        found = self.watch_of(name, watch_id)
        return found[1].stream[0] if found is not None and found[1].stream else None

    def receive(self, name: str, watch_id: str) -> Moved:
        """The client receives the next response on a watch, which must be there."""
        found = self.watch_of(name, watch_id)
        assert found is not None
        server, watch = found
        first, rest = watch.stream[0], watch.stream[1:]
        world = self.with_watch(server, name, watch_id, evolve(watch, stream=rest))
        known = self.client(name).watches[watch_id]
        seen: ProgressSeen | Watched | WatchCancelled
        match first:
            case Progress():
                known = evolve(known, seen=max(known.seen, first.revision))
                seen = ProgressSeen(name, first.revision, watch_id)
            case Cancelled():
                world = world._without_watch(name, watch_id)
                known = evolve(known, server=NONE, seen=max(known.seen, first.compact_revision - 1))
                seen = WatchCancelled(name, first.compact_revision, watch_id)
            case _:
                known = evolve(known, seen=max(known.seen, first[0].revision))
                seen = Watched(name, watch.key, first, watch_id)
        return Transition(world._subscribed(name, watch_id, known), (seen,))

    def is_open(self, name: str, watch_id: str) -> bool:
        """Whether a server still has the watch."""
        return self.watch_of(name, watch_id) is not None

    def watch_of(self, name: str, watch_id: str) -> tuple[Server, Watch] | None:
        """The server and the watch of a client, while both exist."""
        subscription = self.client(name).watches.get(watch_id)
        server = self.server(subscription.server) if subscription and subscription.server else None
        if server is None:
            return None
        watch = server.watches.get((name, watch_id))
        return None if watch is None else (server, watch)

    def with_watch(self, server: Server, name: str, watch_id: str, watch: Watch) -> EtcdWorld:
        """The same with another state of a watch of that server."""
        watches = server.watches.set((name, watch_id), watch)
        return self.with_server(server.id, evolve(server, watches=watches))

    def _without_watch(self, name: str, watch_id: str) -> EtcdWorld:
        found = self.watch_of(name, watch_id)
        if found is None:
            return self
        server = found[0]
        watches = server.watches.discard((name, watch_id))
        return self.with_server(server.id, evolve(server, watches=watches))

    def _subscribed(self, name: str, watch_id: str, known: Subscription) -> EtcdWorld:
        client = self.client(name)
        watches = client.watches.set(watch_id, known)
        return self.with_client(name, evolve(client, watches=watches))


_NOBODY = Client()


def start_etcd(config: EtcdConfig, store: Store | None = None) -> EtcdWorld:
    """All servers up, all clients idle; every server's disk has the same ``store``, empty if None.

    The store stands for a backup that all members were restored from.
    """
    store, raft = Store() if store is None else store, config.raft
    clients = FrozenMap({f"client {i + 1}": Client() for i in range(config.clients)})
    if (raft.changes or raft.learners) and not store.membership.peers:
        store = evolve(store, membership=founded(raft.founders()))
    if "auth" in config.operator.subjects and clients:
        store = evolve(store, auth=secured(clients))
    servers = EtcdServers(config.servers.works_behind)
    return EtcdWorld(config, start_group(raft, servers, Backend(store)), clients)


def react(world: EtcdWorld, moved: Transition[RaftGroup]) -> Moved:
    """The world after a step of its group: what servers have to say reaches their clients."""
    before = world.group.members
    world = evolve(world, group=moved.world)
    if moved.world.members is before:
        return Transition(world, moved.observed)
    seen: list[Observation] = [*moved.observed]
    for member_id, member in moved.world.members.items():
        if member is not before[member_id] and member.memory is not None:
            server = member.memory.state
            if server.moving is not None or world.config.servers.counts_leases:
                server = _knowing_who_leads(server, member.memory.node, world.config.servers)
                world = world.with_server(member_id, server)
            if server.answers:
                world = _with_answers(world, member_id, server, seen)
    return Transition(world, tuple(seen))


def _knowing_who_leads(server: Server, node: Node, config: ServerConfig) -> Server:
    lessor = following(server.lessor, node, server.store.leases) if config.counts_leases else None
    if lessor is not server.lessor:
        server = evolve(server, lessor=lessor)
    return with_move_answered(server, node)


def _with_answers(
    world: EtcdWorld, server_id: MemberId, server: Any, seen: list[Observation]
) -> EtcdWorld:
    """The clients that still wait have the answers of a server."""
    for call, reply in server.answers:
        client = world.client(call.client)
        if call.id in client.calls:
            world = world.with_client(call.client, answered(client, call.id, reply))
            seen.append(Returned(call, server_id, reply))
    return world.with_server(server_id, evolve(server, answers=()))


def send(world: EtcdWorld, call: Call, server_id: MemberId) -> Moved:
    """A client sends a call to a server; a lease that has no id gets one."""
    if isinstance(call.request, LeaseGrant) and not call.request.id:
        call = evolve(call, request=evolve(call.request, id=CHOSEN_LEASES + world.asked))
    client = world.client(call.client)
    client = evolve(client, calls=client.calls.set(call.id, call))
    world = evolve(world.with_client(call.client, client), asked=world.asked + 1)
    moved = react(world, serve(world.group, world.config.servers, server_id, call))
    return Transition(moved.world, (Invoked(call, server_id), *moved.observed))


def give_up(world: EtcdWorld, name: str, call_id: str) -> Moved:
    """The client waits no longer: the call may have taken effect, may yet, or never will."""
    client = world.client(name)
    call = client.calls[call_id]
    client = evolve(
        client,
        calls=client.calls.discard(call_id),
        gave_up=client.gave_up if call.is_read else call,
    )
    return Transition(world.with_client(name, client), (GaveUp(call),))


def cannot_commit_backend(world: EtcdWorld, server_id: MemberId) -> str | None:
    """Why a commit of this server's backend would change nothing; None when it would."""
    server = world.server(server_id)
    if server is None:
        return f"server {server_id} is down"
    if world.backend(server_id).consistent_index >= server.applied:
        return f"the backend of server {server_id} has all that is applied"
    return None


def commit_backend(world: EtcdWorld, server_id: MemberId) -> EtcdWorld:
    """The server's backend commits: what is applied is on disk, with its consistent index."""
    server, node = world.server(server_id), world.group.running(server_id)
    assert server is not None
    being_applied = server.applied + 1 if node.commit > server.applied else server.applied
    index = committed_index(server.applied, being_applied)
    return evolve(world, group=saving(world.group, server, index))
