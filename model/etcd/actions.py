"""Rules that etcd adds to those of its Raft group: clients, watches and server backends."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.etcd.backend import run_compaction_batch
from wavetank.model.etcd.client_actions import ALL_PREDEFINED_SCHEDULE, CLIENT_RULES
from wavetank.model.etcd.cluster import EtcdState, commit_backend, why_not_commit_backend
from wavetank.model.etcd.lease_actions import (
    LEASE_RULES,
    PassSecond,
    RunLessor,
    tracks_lease_expiry,
)
from wavetank.model.etcd.operator_actions import OPERATOR_TASK_RULE
from wavetank.model.etcd.quiescence import REPLICATE_SCHEDULE, STALLED_APPLY_SCHEDULE
from wavetank.model.etcd.raft_adapter import newest_configuration
from wavetank.model.etcd.snapshot_actions import (
    LATE_HEAL_SCHEDULE,
    OPEN_SNAPSHOT_RULE,
    OpenSnapshot,
    has_async_background_work,
)
from wavetank.model.etcd.subjects import OfServer
from wavetank.model.etcd.watch_actions import WATCH_RULES
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action, Row, Rule, Transition
from wavetank.model.values import frozen


@frozen
class CommitBackend(OfServer):
    """A server commits its backend, making everything it has applied durable."""

    def sentence(self) -> str:
        return f"server {self.server} commits its backend"


def _commit_backend_step(state: EtcdState, action: CommitBackend) -> Transition[EtcdState]:
    return Transition(commit_backend(state, action.server))


@frozen
class RunCompaction(OfServer):
    """The background compaction on ``server`` runs and commits its next batch."""

    def sentence(self) -> str:
        return f"server {self.server} commits the next batch of its compaction"


def _why_not_run_compaction(state: EtcdState, action: RunCompaction) -> str | None:
    server = state.server(action.server)
    in_progress = server is not None and server.file.finished < server.store.compact_revision
    return None if in_progress else f"server {action.server} has no compaction in progress"


def _run_compaction_batch(state: EtcdState, action: RunCompaction) -> Transition[EtcdState]:
    server = state.running_server(action.server)
    server = evolve(server, file=run_compaction_batch(server.store, server.file))
    return Transition(commit_backend(state.with_server(server.id, server), server.id))


def background_actions(state: EtcdState) -> Iterator[Action]:
    """Yield the servers' background actions for one round of the fair scheduler.

    Time passes while a lease with a TTL of at most ``lease_ttl`` exists. Leases on a removed server
    are ignored, because that server never learns of their expiry.
    """
    ids = state.group.ids
    if has_async_background_work(state):
        yield from (kind(each) for kind in (OpenSnapshot, RunCompaction) for each in ids)
    if tracks_lease_expiry(state):
        members = newest_configuration(state.group).members()
        stores = [server.store for each, server in state.servers() if each in members]
        ttls = {lease_id: lease.ttl for store in stores for lease_id, lease in store.leases.items()}
        yield from (RunLessor(each) for each in ids for _ in ttls)
        if any(ttl <= state.config.lease_ttl for ttl in ttls.values()):
            yield PassSecond()
    yield from map(CommitBackend, ids)


SERVER_RULES: tuple[Rule[EtcdState], ...] = (
    Rule(
        CommitBackend,
        _commit_backend_step,
        lambda state: (state.group.ids,),
        lambda state, action: why_not_commit_backend(state, action.server),
        weight=2,
    ),
    Rule(
        RunCompaction,
        _run_compaction_batch,
        lambda state: (state.group.ids,),
        _why_not_run_compaction,
        allowed=has_async_background_work,
    ),
    OPEN_SNAPSHOT_RULE,
    OPERATOR_TASK_RULE,
)
"""Rules for the servers' background work and for operator requests."""

ETCD_RULES: tuple[Row[EtcdState], ...] = (
    *CLIENT_RULES,
    *WATCH_RULES,
    *SERVER_RULES,
    REPLICATE_SCHEDULE,
    LATE_HEAL_SCHEDULE,
    *LEASE_RULES,
    STALLED_APPLY_SCHEDULE,
    ALL_PREDEFINED_SCHEDULE,
)
"""All rules that etcd adds to those of its Raft group."""
