"""The ``etcd`` model: clients that read, write and watch on servers replicated by Raft.

To *lift* a rule of the Raft group is to make it a rule of this model, which contains the group. A
*fair round* is a fixed sequence of actions, without faults, that lets every component make
progress.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator

from wavetank.model.assembled.raft import raft_recovery_round
from wavetank.model.etcd.actions import ETCD_RULES, background_actions
from wavetank.model.etcd.call import InFlightCall
from wavetank.model.etcd.client import WatchSubscription
from wavetank.model.etcd.client_actions import GiveUp, oldest_pending_call
from wavetank.model.etcd.cluster import EtcdConfig, EtcdState, apply_raft_transition, start_etcd
from wavetank.model.etcd.compound_actions import COMPOUND_ACTIONS
from wavetank.model.etcd.lease_actions import WAIT_RULES
from wavetank.model.etcd.own_clients import OWN_CLIENT_RULES, OpenOwnWatch
from wavetank.model.etcd.raft_adapter import newest_configuration
from wavetank.model.etcd.watch_actions import FillStream, OpenWatch, ReceiveWatch
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action, Component, Model, Row, lift_row
from wavetank.model.raft.group.canonical_form import group_canonical_form
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.rules import CONSENSUS_RULES
from wavetank.model.raft.group.storage_actions import COMPACT_LOG_RULE
from wavetank.model.raft.group.symmetry import member_symmetry
from wavetank.model.raft.group.transport import REPORT_SNAPSHOT_RULE, REPORT_UNREACHABLE_RULE
from wavetank.model.raft.log import Entry
from wavetank.model.raft.node import Node, Role
from wavetank.model.renaming import Symmetry

TRANSPORT_RULES = (REPORT_UNREACHABLE_RULE, REPORT_SNAPSHOT_RULE)


def _get_raft_group(state: EtcdState) -> RaftGroup:
    return state.group


def lifted_raft_rules() -> tuple[Row[EtcdState], ...]:
    """Return the Raft group's own rules. In this model, its requests come from etcd clients.

    Raft log compaction gets a name prefix, to distinguish it from a client's compaction of the
    key-value history.
    """
    return (
        *(
            lift_row(rule, _get_raft_group, apply_raft_transition)
            for rule in (*CONSENSUS_RULES, *TRANSPORT_RULES)
        ),
        COMPACT_LOG_RULE.lift(_get_raft_group, apply_raft_transition, prefix="raft"),
    )


def etcd_recovery_round(state: EtcdState) -> tuple[Action, ...]:
    """Return one fair round: a Raft round, backend commits, then delivery of all watch events.

    A client whose watch died with its server reopens it on another. A client whose request can
    no longer get a response gives up.
    """
    actions: list[Action] = list(raft_recovery_round(state.group))
    actions.extend(background_actions(state))
    for name, client in state.clients.items():
        for watch_id, watch in client.watches.items():
            if watch.server and not state.is_open(name, watch_id):
                actions.append(_resume_watch(state, name, watch_id, watch))
            actions.append(FillStream(name, watch_id))
            max_receives = state.config.stream_capacity + 1
            actions.extend(ReceiveWatch(name, watch_id) for _ in range(max_receives))
        oldest = oldest_pending_call(client)
        if oldest is not None and not _may_get_response(state, oldest):
            actions.append(GiveUp(name))
    return tuple(actions)


def _resume_watch(state: EtcdState, name: str, watch_id: str, watch: WatchSubscription) -> Action:
    first = state.group.ids[0]
    if watch.request is None:
        return OpenWatch(name, first, watch.prefix, watch_id)
    server = state.leader() or next((each for each, _ in state.servers()), first)
    request = evolve(watch.request, start_revision=watch.seen + 1)
    return OpenOwnWatch(name, server, watch_id, request)


def _may_get_response(state: EtcdState, call: InFlightCall) -> bool:
    """Return whether a response is still possible: a server awaits it and Raft has not lost it."""
    group = state.group
    members = newest_configuration(group).members()
    servers = [server for server_id, server in state.servers() if server_id in members]
    applied_indexes = [server.applied for server in servers if call.id in server.writes]
    if applied_indexes:  # a server does not apply the entries in a snapshot that it installs
        return any(
            # An entry with index 0 is a proposal that no leader has appended yet.
            entry.data == call and (not entry.index or entry.index > min(applied_indexes))
            for entry in _all_log_entries(group)
        )
    if any(call.id in server.reads for server in servers):
        return (
            any(call.id in server.ready for server in servers)
            or any(message.context == call.id for _, _, message in group.network.in_flight())
            or any(
                _has_pending_read(node, call.id)
                for node in _running_raft_nodes(group)
                if node.role is Role.LEADER
            )
        )
    return False


def _running_raft_nodes(group: RaftGroup) -> list[Node]:
    """Return the Raft nodes of the running members. The state of a removed member is irrelevant."""
    nodes = map(group.node, newest_configuration(group).members())
    return [node for node in nodes if node is not None]


def _all_log_entries(group: RaftGroup) -> Iterator[Entry]:
    """Yield the entries in all logs and in-flight messages, including proposals."""
    for node in _running_raft_nodes(group):
        yield from node.log.entries
    for _, _, message in group.network.in_flight():
        yield from message.entries


def _has_pending_read(node: Node, context: str) -> bool:
    pending = any(read.context == context for read in node.pending_reads)
    return pending or any(message.context == context for message in node.postponed_reads)


def etcd_canonical_form(state: EtcdState) -> Hashable:
    """Return the state that determines future fair rounds: the group, its servers, the clients."""
    return (group_canonical_form(state.group), state.clients)


ETCD: Model[EtcdState] = Model(
    name="etcd",
    config=EtcdConfig,
    start=start_etcd,
    rules=(
        *ETCD_RULES,
        *lifted_raft_rules(),
        *COMPOUND_ACTIONS,
        *OWN_CLIENT_RULES,
        *WAIT_RULES,
    ),
    components=(
        Component("raft", _get_raft_group),
        Component("etcd", lambda state: state),
        Component("watch", lambda state: state),
        Component("lease", lambda state: state),
    ),
    recovery=etcd_recovery_round,
    shape=etcd_canonical_form,
    symmetries=(
        member_symmetry(_get_raft_group),
        Symmetry("clients", str, lambda start: start.clients),
    ),
)
