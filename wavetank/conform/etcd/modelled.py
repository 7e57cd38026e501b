"""The model's side: the ``etcd`` world itself, in which every call is let run to its end."""

from __future__ import annotations

from contextlib import suppress

from attrs import frozen

from wavetank.model.etcd.atomic import FIRST
from wavetank.model.etcd.auth import Auth
from wavetank.model.etcd.call import Call
from wavetank.model.etcd.cluster import EtcdConfig, send, start_etcd
from wavetank.model.etcd.config import ServerConfig
from wavetank.model.etcd.hosting import newest_configuration
from wavetank.model.etcd.lease_actions import PassSecond, RunLessor
from wavetank.model.etcd.member_requests import Peer
from wavetank.model.etcd.membership import Membership
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.quiet import Replicate
from wavetank.model.etcd.requests import Reply, Request
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.config import RaftConfig
from wavetank.model.raft.group.rules import Crash, Restart, Tick, TimeOut
from wavetank.model.sorts import MemberId
from wavetank.model.world import Action, NotEnabled
from wavetank.model.worlds.etcd import ETCD

SPARES = 3
"""Members that a sequence can add."""

MAX_REQUEST_BYTES = 3 * 512 * 1024
"""What a real server takes at most unless it is told otherwise."""


@frozen
class Beginning:
    """A member whose last key was deleted at ``revision``, where it is compacted.

    ``quota``: bytes, 0 for the usual.
    """

    revision: int
    auth_revision: int
    peer_url: str
    quota: int = 0

    def store(self) -> Store:
        """What it holds."""
        alone = Membership(FrozenMap({FIRST: Peer(FIRST, (self.peer_url,))}))
        store = Store(self.revision - 2, auth=Auth(revision=self.auth_revision), membership=alone)
        return store.put("a", "").delete("a").compact(self.revision)


class Modelled:
    """A cluster of one member; spares are down until they are turned to.

    ``world``: how it stands. ``member``: who is asked.
    """

    def __init__(self, beginning: Beginning) -> None:
        store, quota = beginning.store(), beginning.quota
        servers = ServerConfig(counts_leases=True, quota=quota, max_request_bytes=MAX_REQUEST_BYTES)
        raft = RaftConfig(
            members=1, spares=SPARES, entries_max=64, faults=FrozenMap({"crash": SPARES})
        )
        self.world = start_etcd(EtcdConfig(clients=0, raft=raft, servers=servers), store)
        self.member = FIRST
        self._take(*map(Crash, self.world.group.ids[1:]), TimeOut(FIRST), Replicate())

    @property
    def store(self) -> Store:
        """That of the member that is asked."""
        server = self.world.server(self.member)
        assert server is not None
        return server.store

    @property
    def agrees_with_raft(self) -> bool:
        """Whether those are listed as voters who vote; a bug of some releases lists more."""
        return self.store.membership.voters() == newest_configuration(self.world.group).voters

    def ask(self, request: Request, user: str) -> Reply | None:
        """The answer; None where there is none."""
        call = Call(f"q{self.world.asked}", "client", request, user=user)
        self.world = send(self.world, call, self.member).world
        self._take(Replicate())
        return self.world.client(call.client).answers.get(call.id)

    def wait(self, seconds: int) -> None:
        """Leases grow older, and those end whose time is up."""
        for _ in range(seconds):
            self._take(PassSecond(), *map(RunLessor, self.world.group.ids), Replicate())

    def turn_to(self, member: MemberId) -> None:
        """The member runs, has heard from the leader, and is asked from now on."""
        self._take(Restart(member), Tick(self.world.group.running(self.member).leader), Replicate())
        self.member = member

    def _take(self, *actions: Action) -> None:
        for action in actions:
            with suppress(NotEnabled):
                self.world = ETCD.step(self.world, action).world
