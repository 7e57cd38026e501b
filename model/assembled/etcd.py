"""The ``etcd`` model: clients that read, write and watch on servers replicated by Raft."""

from __future__ import annotations

from collections.abc import Hashable, Iterator

from wavetank.model.assembled.raft import calm_raft
from wavetank.model.etcd.actions import RULES, chores
from wavetank.model.etcd.call import Call
from wavetank.model.etcd.client_actions import GiveUp, oldest_call
from wavetank.model.etcd.cluster import EtcdConfig, EtcdState, react, start_etcd
from wavetank.model.etcd.compound_actions import STORIES
from wavetank.model.etcd.raft_adapter import newest_configuration
from wavetank.model.etcd.watch_actions import FillStream, OpenWatch, ReceiveWatch
from wavetank.model.interface import Action, Component, Model, Row, Schedule, Transition
from wavetank.model.raft.group.canonical_form import form_of
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.rules import CONSENSUS_RULES
from wavetank.model.raft.group.storage_actions import COMPACT
from wavetank.model.raft.group.symmetry import of_members
from wavetank.model.raft.group.transport import REPORT_SNAPSHOT, REPORT_UNREACHABLE
from wavetank.model.raft.log import Entry
from wavetank.model.raft.node import Node, Role
from wavetank.model.renaming import Symmetry

OF_THE_TRANSPORT = (REPORT_UNREACHABLE, REPORT_SNAPSHOT)


def _group(world: EtcdState) -> RaftGroup:
    return world.group


def _with_group(world: EtcdState, moved: Transition[RaftGroup]) -> Transition[EtcdState]:
    return react(world, moved)


def _lifted(row: Row[RaftGroup]) -> Row[EtcdState]:
    return row.lift(_group) if isinstance(row, Schedule) else row.lift(_group, _with_group)


def lifted_raft_rules() -> tuple[Row[EtcdState], ...]:
    """Return the Raft group's own rules. In this model, its requests come from etcd clients.

    Raft log compaction gets a name prefix, to distinguish it from a client's compaction of the
    key-value history.
    """
    return (
        *map(_lifted, (*CONSENSUS_RULES, *OF_THE_TRANSPORT)),
        COMPACT.lift(_group, _with_group, prefix="raft"),
    )


def calm_etcd(world: EtcdState) -> tuple[Action, ...]:
    """Return one fair round: a Raft round, backend commits, then delivery of all watch events.

    A client whose watch died with its server reopens it on the first server. A client whose request
    can no longer get a response gives up.
    """
    actions: list[Action] = list(calm_raft(world.group))
    actions.extend(chores(world))
    for name, client in world.clients.items():
        for watch_id, watch in client.watches.items():
            if watch.server and not world.is_open(name, watch_id):
                actions.append(OpenWatch(name, world.group.ids[0], watch.prefix, watch_id))
            actions.append(FillStream(name, watch_id))
            most = world.config.stream_capacity + 1
            actions.extend(ReceiveWatch(name, watch_id) for _ in range(most))
        oldest = oldest_call(client)
        if oldest is not None and not _may_be_answered(world, oldest):
            actions.append(GiveUp(name))
    return tuple(actions)


def _may_be_answered(world: EtcdState, call: Call) -> bool:
    """Return whether a response is still possible: a server awaits it and Raft has not lost it."""
    group = world.group
    members = newest_configuration(group).members()
    servers = [server for server_id, server in world.servers() if server_id in members]
    waiting = [server.applied for server in servers if call.id in server.writes]
    if waiting:  # a server does not apply the entries in a snapshot that it installs
        return any(
            entry.data == call and (not entry.index or entry.index > min(waiting))
            for entry in _entries(group)
        )
    if any(call.id in server.reads for server in servers):
        return (
            any(call.id in server.ready for server in servers)
            or any(message.context == call.id for _, _, message in group.network.in_flight())
            or any(_is_asked(node, call.id) for node in _nodes(group) if node.role is Role.LEADER)
        )
    return False


def _nodes(group: RaftGroup) -> list[Node]:
    """Return the Raft nodes of the running members. The state of a removed member is irrelevant."""
    nodes = map(group.node, newest_configuration(group).members())
    return [node for node in nodes if node is not None]


def _entries(group: RaftGroup) -> Iterator[Entry]:
    """Yield the entries in all logs and in-flight messages, including proposals."""
    for node in _nodes(group):
        yield from node.log.entries
    for _, _, message in group.network.in_flight():
        yield from message.entries


def _is_asked(node: Node, context: str) -> bool:
    pending = any(read.context == context for read in node.pending_reads)
    return pending or any(message.context == context for message in node.postponed_reads)


def etcd_shape(world: EtcdState) -> Hashable:
    """Return the state that determines future fair rounds: the group, its servers, the clients."""
    return (form_of(world.group), world.clients)


ETCD: Model[EtcdState] = Model(
    name="etcd",
    config=EtcdConfig,
    start=start_etcd,
    rules=(*RULES, *lifted_raft_rules(), *STORIES),
    components=(
        Component("raft", _group),
        Component("etcd", lambda world: world),
        Component("watch", lambda world: world),
        Component("lease", lambda world: world),
    ),
    recovery=calm_etcd,
    shape=etcd_shape,
    symmetries=(of_members(_group), Symmetry("clients", str, lambda start: start.clients)),
)
