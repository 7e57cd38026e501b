"""Rules that etcd adds to those of its Raft group: clients, watches and server backends."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.etcd.backend import after_batch
from wavetank.model.etcd.client_actions import ASK_FOR_ALL, CLIENT_RULES
from wavetank.model.etcd.cluster import EtcdWorld, cannot_commit_backend, commit_backend
from wavetank.model.etcd.lease_actions import LEASE_RULES, PassSecond, RunLessor, counts_leases
from wavetank.model.etcd.operator_actions import OPERATE
from wavetank.model.etcd.quiescence import REPLICATE, REPLICATE_AROUND
from wavetank.model.etcd.raft_adapter import newest_configuration
from wavetank.model.etcd.snapshot_actions import (
    HEAL_LATE,
    OPEN_SNAPSHOT,
    OpenSnapshot,
    works_behind,
)
from wavetank.model.etcd.watch_actions import WATCH_RULES
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action, Row, Rule, Transition
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen


@frozen
class CommitBackend(Action):
    """A server commits its backend, making everything it has applied durable.

    ``server``: the server's member id.
    """

    server: MemberId

    def sentence(self) -> str:
        return f"server {self.server} commits its backend"


def _commit(world: EtcdWorld, action: CommitBackend) -> Transition[EtcdWorld]:
    return Transition(commit_backend(world, action.server))


@frozen
class RunCompaction(Action):
    """The background compaction on ``server`` runs and commits its next batch."""

    server: MemberId

    def sentence(self) -> str:
        return f"server {self.server} commits the next batch of its compaction"


def _cannot_run(world: EtcdWorld, action: RunCompaction) -> str | None:
    server = world.server(action.server)
    runs = server is not None and server.file.finished < server.store.compact_revision
    return None if runs else f"server {action.server} has no compaction in progress"


def _run(world: EtcdWorld, action: RunCompaction) -> Transition[EtcdWorld]:
    server = world.server(action.server)
    assert server is not None
    server = evolve(server, file=after_batch(server.store, server.file))
    return Transition(commit_backend(world.with_server(server.id, server), server.id))


def chores(world: EtcdWorld) -> Iterator[Action]:
    """Yield the servers' background actions for a fair round. Time passes while leases exist.

    Leases on a removed server are ignored, because that server never learns of their expiry.
    """
    ids = world.group.ids
    if works_behind(world):
        yield from (kind(each) for kind in (OpenSnapshot, RunCompaction) for each in ids)
    if counts_leases(world):
        members = newest_configuration(world.group).members()
        stores = [server.store for each, server in world.servers() if each in members]
        ttls = {n: lease.ttl for store in stores for n, lease in store.leases.items()}
        yield from (RunLessor(each) for each in ids for _ in ttls)
        if any(ttl <= world.config.lease_ttl for ttl in ttls.values()):
            yield PassSecond()
    yield from map(CommitBackend, ids)


SERVER_RULES: tuple[Rule[EtcdWorld], ...] = (
    Rule(
        CommitBackend,
        _commit,
        lambda world: (world.group.ids,),
        lambda world, action: cannot_commit_backend(world, action.server),
        weight=2,
    ),
    Rule(RunCompaction, _run, lambda world: (world.group.ids,), _cannot_run, allowed=works_behind),
    OPEN_SNAPSHOT,
    OPERATE,
)
"""Rules for the servers' background work and for operator requests."""

RULES: tuple[Row[EtcdWorld], ...] = (
    *CLIENT_RULES,
    *WATCH_RULES,
    *SERVER_RULES,
    REPLICATE,
    HEAL_LATE,
    *LEASE_RULES,
    REPLICATE_AROUND,
    ASK_FOR_ALL,
)
"""All rules that etcd adds to those of its Raft group."""
