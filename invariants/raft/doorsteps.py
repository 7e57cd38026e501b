"""Coverage targets that lead up to rare node inputs, for runs of Raft without etcd."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import combinations

from wavetank.invariants.invariant import sometimes
from wavetank.invariants.raft.quorums import members_of, nodes_of
from wavetank.model.raft.group.application import ValueList
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.member import Member
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import NONE, Node, Role
from wavetank.model.sorts import Index, MemberId

HIGH_FAULT_LIMIT = 4
"""Minimum limit on compactions or reorderings for a run to pursue the long scenarios about them."""


def _raft_alone_with(*bounds: str) -> Callable[[RaftGroup], bool]:
    """Return a predicate: Raft runs without etcd, and each of these configuration fields is set."""
    return lambda group: (
        all(getattr(group.config, name) for name in bounds)
        and isinstance(group.members[group.ids[0]].application, ValueList)
    )


def _in_flight(group: RaftGroup, kind: MessageType) -> Iterator[tuple[Message, Node]]:
    """Yield in-flight messages of a type with their receivers, omitting those of a stale term."""
    for queue in group.network.queues.values():
        for message in queue:
            if message.type is kind:
                node = group.node(message.target)
                if node is not None and node.term <= message.term:
                    yield message, node


def _has_unapplied_change(node: Node, index: int) -> bool:
    return any(e.change and e.index <= index for e in node.log.entries_after(node.applied))


@sometimes(
    "raft", source="Raft paper, figure 2: AppendEntries", needs=_raft_alone_with("proposals")
)
def an_append_is_late(group: RaftGroup) -> bool:
    """An append is in flight to a member whose log is already longer and not fully committed."""
    return any(
        node.log.last_index > max(node.commit, message.index + len(message.entries))
        for message, node in _in_flight(group, MessageType.APP)
    )


@sometimes(
    "raft", source="Raft paper, section 7", needs=_raft_alone_with("snapshots"), when=members_of
)
def a_leader_has_applied_what_a_follower_may_lack(group: RaftGroup) -> bool:
    """A leader would have to send a follower a snapshot if it compacted its log now."""
    return any(
        progress.next <= node.applied
        for node in nodes_of(group.members)
        if node.role is Role.LEADER and node.applied
        for progress in node.progress.values()
    )


@sometimes("raft", source="Raft paper, figure 13, step 6", needs=_raft_alone_with("snapshots"))
def a_snapshot_meets_a_log(group: RaftGroup) -> bool:
    """A snapshot is in flight to a member with an uncommitted entry at or beyond the snapshot's
    index.
    """
    return any(
        message.snapshot and node.log.last_index >= max(message.snapshot.index, node.commit + 1)
        for message, node in _in_flight(group, MessageType.SNAP)
    )


@sometimes(
    "raft",
    source="Raft paper, figure 13, step 8",
    needs=_raft_alone_with("snapshots"),
    when=members_of,
)
def a_follower_lags_in_log_and_application(group: RaftGroup) -> bool:
    """A member has unapplied committed entries, and another has applied past the end of its log."""
    nodes = nodes_of(group.members)
    return any(
        node.log.last_index < other.applied
        for node in nodes
        if node.applied < node.commit
        for other in nodes
    )


@sometimes(
    "raft",
    source="etcd-io/raft log_unstable.go",
    needs=_raft_alone_with("snapshots"),
    each=members_of,
)
def a_snapshot_waits_for_the_disk(member_id: MemberId, member: Member) -> bool:
    """A node has accepted a snapshot that storage has not yet acknowledged."""
    return member.memory is not None and member.memory.node.unstable.snapshot is not None


@sometimes("raft", source="dissertation 4.1", needs=_raft_alone_with("changes"), each=members_of)
def a_follower_has_a_change_to_apply(member_id: MemberId, member: Member) -> bool:
    """A follower has a committed configuration change that it has not yet applied."""
    node = None if member.memory is None else member.memory.node
    return (
        node is not None and node.role is Role.FOLLOWER and _has_unapplied_change(node, node.commit)
    )


@sometimes("raft", source="dissertation 4.3", needs=_raft_alone_with("changes"), each=members_of)
def a_follower_votes_only_in_the_outgoing_half(member_id: MemberId, member: Member) -> bool:
    """A follower is a voter only in the outgoing half of a joint configuration."""
    node = None if member.memory is None else member.memory.node
    if node is None or node.role is not Role.FOLLOWER:
        return False
    return member_id in node.configuration.outgoing and member_id not in node.configuration.voters


@sometimes(
    "raft",
    source="dissertation 3.10",
    needs=_raft_alone_with("changes", "transfers"),
    each=members_of,
)
def a_leader_hands_over_during_a_change(member_id: MemberId, member: Member) -> bool:
    """A leader is transferring leadership while it has an unapplied configuration change."""
    node = None if member.memory is None else member.memory.node
    return (
        node is not None
        and node.transferee != NONE
        and _has_unapplied_change(node, node.log.last_index)
    )


def _compacts_often(group: RaftGroup) -> bool:
    return group.config.snapshots >= HIGH_FAULT_LIMIT and _raft_alone_with()(group)


def _reorders_often(group: RaftGroup) -> bool:
    return group.config.faults.get("reorder", 0) >= HIGH_FAULT_LIMIT and _raft_alone_with(
        "proposals"
    )(group)


@sometimes("raft", source="Raft paper, figure 13", needs=_compacts_often)
def a_snapshot_is_on_its_way(group: RaftGroup) -> bool:
    """A snapshot is in flight to a running member that is not in a later term."""
    return any(_in_flight(group, MessageType.SNAP))


@sometimes("raft", source="Raft paper, figure 13, step 6", needs=_compacts_often)
def a_snapshot_is_late(group: RaftGroup) -> bool:
    """A snapshot is in flight to a member whose commit index already covers it."""
    return any(
        message.snapshot and message.snapshot.index <= node.commit
        for message, node in _in_flight(group, MessageType.SNAP)
    )


@sometimes("raft", source="etcd-io/raft raft.go MsgSnapStatus", needs=_compacts_often)
def an_append_follows_a_snapshot(group: RaftGroup) -> bool:
    """An in-flight snapshot is followed by an append of entries that were committed after it."""
    return any(
        first.snapshot and later.entries and first.snapshot.index == later.index < later.commit
        for queue in group.network.queues.values()
        for first, later in combinations(queue, 2)
    )


@sometimes("raft", source="etcd-io/raft raft.go MsgHeartbeatResp", needs=_compacts_often)
def a_snapshot_is_outdated_on_its_way(group: RaftGroup) -> bool:
    """A leader has committed past an in-flight snapshot, whose receiver has sent a heartbeat
    response.
    """
    return any(
        snap.snapshot and response.source == snap.target and leader.commit > snap.snapshot.index
        for snap, _ in _in_flight(group, MessageType.SNAP)
        for response, leader in _in_flight(group, MessageType.HEARTBEAT_RESP)
    )


_HAS_LATE_REPORTS = _raft_alone_with("late_reports", "snapshots")


@sometimes("raft", source="etcd issue 18055", needs=_HAS_LATE_REPORTS, when=members_of)
def a_snapshot_is_outdated_before_it_is_written(group: RaftGroup) -> bool:
    """A member is still persisting a snapshot, and the leader has already compacted past it."""
    nodes = nodes_of(group.members)
    begins = max((each.log.compacted for each in nodes if each.role is Role.LEADER), default=0)
    return any(node.unstable.snapshot and node.log.last_index < begins for node in nodes)


@sometimes("raft", source="etcd issue 18055", needs=_HAS_LATE_REPORTS)
def two_snapshots_are_under_way(group: RaftGroup) -> bool:
    """A snapshot is in flight to a member that has not yet persisted an earlier one."""
    ends = {(node.id, node.unstable.snapshot) for node in nodes_of(group.members)}
    ends |= {(node.id, each.snapshot) for each, node in _in_flight(group, MessageType.SNAP)}
    receivers = [member for member, snapshot in ends if snapshot]
    return len(receivers) > len({*receivers})


def _log_conflicts(group: RaftGroup) -> Iterator[tuple[Node, Node, Index]]:
    """Yield (leader, member, index) where the member's entry is of an older term than the
    leader's.
    """
    nodes = nodes_of(group.members)
    for leader in nodes:
        for node in nodes if leader.role is Role.LEADER else ():
            for entry in node.log.entries_after(node.commit):
                if entry.term < (leader.log.term_at(entry.index) or 0):
                    yield leader, node, entry.index
                    break


@sometimes("raft", source="Raft paper, figure 13, step 7", needs=_compacts_often, when=members_of)
def a_leader_has_applied_what_a_member_has_otherwise(group: RaftGroup) -> bool:
    """A member has a conflicting entry at the leader's applied index, where a snapshot would
    end.
    """
    return any(
        at <= leader.applied <= node.log.last_index for leader, node, at in _log_conflicts(group)
    )


@sometimes("raft", source="Raft paper, figure 13, step 7", needs=_compacts_often, when=members_of)
def a_leader_has_compacted_what_a_member_has_otherwise(group: RaftGroup) -> bool:
    """A member has a conflicting entry that the leader has compacted, so only a snapshot can fix
    it.
    """
    return any(at == leader.log.compacted for leader, _, at in _log_conflicts(group))


_HAS_ASYNC_WRITES = _raft_alone_with("async_storage_writes", "proposals", "snapshots")


@sometimes("raft", source="etcd-io/raft log_unstable.go", needs=_HAS_ASYNC_WRITES, when=members_of)
def a_member_has_a_part_of_what_another_still_writes(group: RaftGroup) -> bool:
    """One member's log ends within the unstable entries of another member."""
    nodes = nodes_of(group.members)
    return any(
        a.unstable.offset <= b.log.last_index < a.log.last_index for a in nodes for b in nodes
    )


@sometimes("raft", source="etcd-io/raft log_unstable.go", needs=_HAS_ASYNC_WRITES, when=members_of)
def a_part_of_what_is_being_written_must_give_way(group: RaftGroup) -> bool:
    """A leader's log matches the first of a member's unstable entries and conflicts with a later
    one.
    """
    return any(node.unstable.offset < at for _, node, at in _log_conflicts(group))


@sometimes("raft", source="etcd-io/raft tracker/progress.go MaybeDecrTo", needs=_reorders_often)
def a_rejection_is_on_its_way(group: RaftGroup) -> bool:
    """A follower's rejection of an append is in flight to the leader."""
    return any(message.reject for message, _ in _in_flight(group, MessageType.APP_RESP))


@sometimes("raft", source="etcd-io/raft tracker/progress.go MaybeDecrTo", needs=_reorders_often)
def a_rejection_is_outdated(group: RaftGroup) -> bool:
    """A follower has received the missing entry while its rejection of an append is still in
    flight.
    """
    return any(
        message.reject and group.members[message.source].disk.synced.log.last_index >= message.index
        for message, _ in _in_flight(group, MessageType.APP_RESP)
    )


@sometimes("raft", source="etcd-io/raft tracker/progress.go MaybeDecrTo", needs=_reorders_often)
def a_rejection_is_overtaken(group: RaftGroup) -> bool:
    """A leader's match index for a follower has reached the index of a rejection still in
    flight.
    """
    return any(
        message.source in node.progress and node.progress[message.source].match == message.index
        for message, node in _in_flight(group, MessageType.APP_RESP)
        if message.reject
    )


@sometimes(
    "raft", source="Raft paper, figure 8 (b)", needs=_raft_alone_with("transfers"), when=members_of
)
def an_overruled_member_could_lead_again(group: RaftGroup) -> bool:
    """Only the leader has written an entry that conflicts with an older one, and another term
    remains.

    This target applies only to the large configurations, those with leadership transfers, where
    many targets compete.
    """
    for leader, node, at in _log_conflicts(group):
        terms = [each.disk.written.log.term_at(at) for each in group.members.values()]
        if terms.count(leader.term) == 1 and node.term <= leader.term < group.config.terms:
            return True
    return False
