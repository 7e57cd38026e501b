"""Coverage targets for Raft: states that a run should reach, and that drivers restart from."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain

from wavetank.invariants.invariant import sometimes
from wavetank.invariants.raft.quorums import (
    Members,
    disks_of,
    diverging_pairs,
    is_quorum,
    is_voting_leader,
    members_in,
    members_of,
    nodes_of,
)
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.member import Member
from wavetank.model.raft.log import Entry, shared_by
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import NONE, Node, Role
from wavetank.model.raft.progress import ProgressState
from wavetank.model.same import once
from wavetank.model.sorts import MemberId


def _allows_conf_changes(group: RaftGroup) -> bool:
    return group.config.changes > 0


def _allows_snapshots(group: RaftGroup) -> bool:
    return group.config.snapshots > 0


def _node_if_leader(member: Member) -> Node | None:
    """Return the member's node if it is leader, otherwise None."""
    memory = member.memory
    return memory.node if memory is not None and memory.node.role is Role.LEADER else None


@once
def _leaders(members: Members) -> tuple[Node, ...]:
    """Return all current leaders. Cached, because most targets need them for the same state."""
    return tuple([node for node in nodes_of(members) if node.role is Role.LEADER])


def _oldest_uncommitted(node: Node) -> Entry | None:
    """Return the leader's first uncommitted entry if it is from an earlier term, otherwise None."""
    entry = node.log.at(node.commit + 1)
    return entry if entry is not None and entry.term < node.term else None


@sometimes("raft", source="Raft paper, section 5.4.2: the situation of figure 8", each=members_of)
def a_leader_holds_an_uncommitted_entry_of_an_older_term(
    member_id: MemberId, member: Member
) -> bool:
    """A leader has an uncommitted entry from an earlier term."""
    node = _node_if_leader(member)
    return node is not None and _oldest_uncommitted(node) is not None


@sometimes("raft", source="Raft paper, figure 8 (b) and (c)", reads=members_of)
def a_rival_log_could_overwrite_an_older_entry(members: Members) -> bool:
    """A leader has an old uncommitted entry at an index where another log has one of a later
    term.
    """
    for node in _leaders(members):
        entry = _oldest_uncommitted(node)
        if entry is not None and any(
            (member.disk.synced.log.term_at(entry.index) or 0) > entry.term
            for member in members.values()
        ):
            return True
    return False


@sometimes("raft", source="Raft paper, figure 8 (c)", reads=members_of)
def an_older_entry_is_on_a_majority_and_not_committed(members: Members) -> bool:
    """A leader has an uncommitted entry from an earlier term that a majority has persisted."""
    for node in _leaders(members):
        entry = _oldest_uncommitted(node)
        if entry is None:
            continue
        have = [
            i
            for i, member in members.items()
            if member.disk.synced.log.term_at(entry.index) == entry.term
        ]
        if is_quorum(node.configuration, have):
            return True
    return False


@sometimes(
    "raft", source="Raft paper, section 5.2: split votes and stale leaders", reads=members_of
)
def two_members_believe_they_lead(members: Members) -> bool:
    """Two members are leaders at the same time, in different terms."""
    return len(_leaders(members)) > 1


@sometimes("raft", source="Raft paper, section 5.3", reads=members_of, when=disks_of)
def logs_have_diverged(members: Members) -> bool:
    """Two members' logs have conflicting entries at the same index."""
    logs = {i: m.disk.written.log for i, m in members.items()}
    return any(
        ours.term != theirs.term
        for one, two in diverging_pairs(members)
        for ours, theirs in zip(*shared_by(logs[one], logs[two]), strict=True)
    )


@sometimes("raft", source="Raft paper, section 6", needs=_allows_conf_changes, each=members_of)
def a_configuration_is_joint(member_id: MemberId, member: Member) -> bool:
    """A leader is in a joint configuration."""
    node = _node_if_leader(member)
    return node is not None and node.configuration.is_joint


@sometimes("raft", source="Raft paper, section 6", needs=_allows_conf_changes, each=members_of)
def a_leader_was_elected_while_joint(member_id: MemberId, member: Member) -> bool:
    """A leader was elected in a joint configuration and has not yet left it."""
    node = _node_if_leader(member)
    return (
        node is not None
        and node.configuration.is_joint
        and node.log.last_term == node.term
        and node.log.term_at(node.applied) != node.term
    )


@sometimes("raft", source="dissertation 4.1", needs=_allows_conf_changes, reads=members_of)
def two_configurations_are_in_use(members: Members) -> bool:
    """Two running members have different applied configurations."""
    return len({node.configuration for node in nodes_of(members)}) > 1


@sometimes(
    "raft", source="dissertation 4.1; raft-dev 2015", needs=_allows_conf_changes, each=members_of
)
def a_leader_has_inherited_a_change(member_id: MemberId, member: Member) -> bool:
    """A leader has an unapplied configuration change from an earlier term."""
    node = _node_if_leader(member)
    return node is not None and any(
        entry.change is not None and entry.term < node.term
        for entry in node.log.between(node.applied, node.log.last_index)
    )


@sometimes("raft", source="dissertation 4.2.3", needs=_allows_conf_changes, reads=members_of)
def a_removed_server_does_not_know(members: Members) -> bool:
    """A running server still considers itself a voter after the leader has removed it."""
    return any(
        node.id in node.configuration.voters and node.id not in members_in(leader.configuration)
        for leader in _leaders(members)
        if is_voting_leader(leader)
        for node in nodes_of(members)
        if node.configuration is not leader.configuration
    )


@sometimes(
    "raft",
    source="dissertation 3.10",
    needs=lambda group: group.config.transfers > 0,
    each=members_of,
)
def a_leader_hands_over(member_id: MemberId, member: Member) -> bool:
    """A leadership transfer is in progress."""
    node = _node_if_leader(member)
    return node is not None and node.transferee != NONE


@sometimes("raft", source="Raft paper, section 7", needs=_allows_snapshots, each=members_of)
def a_follower_needs_a_snapshot(member_id: MemberId, member: Member) -> bool:
    """A leader has sent a snapshot because the entries that a follower needs are compacted."""
    node = _node_if_leader(member)
    return node is not None and any(
        progress.state is ProgressState.SNAPSHOT for progress in node.progress.values()
    )


def _allows_reads(group: RaftGroup) -> bool:
    return group.config.reads > 0


def _deposed_leaders(members: Members) -> list[Node]:
    """Return leaders that have committed in their term, if a later leader has committed in its
    own.
    """
    leaders = _leaders(members)
    if len(leaders) < 2:
        return []
    latest = max(leaders, key=lambda node: node.term)
    if latest.log.term_at(latest.commit) != latest.term:
        return []
    return [
        node
        for node in leaders
        if node.term < latest.term and node.log.term_at(node.commit) == node.term
    ]


def _has_a_rival(group: RaftGroup, role: Role) -> bool:
    """Return whether reads remain and a leader that can serve them has a rival in a later term."""
    return group.used.get("reads", 0) < group.config.reads and any(
        other.role is role and other.term > node.term
        for node in _leaders(group.members)
        if node.log.term_at(node.commit) == node.term
        for other in nodes_of(group.members)
    )


@sometimes("raft", source="dissertation 6.4", needs=_allows_reads, when=members_of)
def somebody_stands_against_a_leader_that_serves_reads(group: RaftGroup) -> bool:
    """A leader has committed in its term and is unaware of a candidate in a later term."""
    return _has_a_rival(group, Role.CANDIDATE)


@sometimes("raft", source="dissertation 6.4", needs=_allows_reads, when=members_of)
def a_leader_that_serves_reads_was_replaced(group: RaftGroup) -> bool:
    """A leader has committed in its term and is unaware of a leader in a later term."""
    return _has_a_rival(group, Role.LEADER)


@sometimes("raft", source="dissertation 6.4, step 3", needs=_allows_reads, reads=members_of)
def a_deposed_leader_does_not_know_what_is_committed(members: Members) -> bool:
    """Two members are leaders of different terms, and each has committed an entry of its own
    term.
    """
    return bool(_deposed_leaders(members))


@sometimes("raft", source="etcd issue 20418", needs=_allows_reads)
def an_old_answer_is_on_its_way_to_a_deposed_leader(group: RaftGroup) -> bool:
    """A heartbeat response that confirms a read is in flight to a deposed leader."""
    return any(
        message.type is MessageType.HEARTBEAT_RESP and message.context
        for node in _deposed_leaders(group.members)
        for (_, target), queue in group.network.queues.items()
        if target == node.id
        for message in queue
        if message.term == node.term
    )


def _has_retry_and_stale_response(group: RaftGroup, leader: Node) -> bool:
    """Return whether a retried read and a heartbeat response are next in a leader's queues.

    The run must also allow one more read, which can be requested between the two.
    """
    if group.used.get("reads", 0) >= group.config.reads:
        return False
    first = [queue[0] for link, queue in group.network.queues.items() if link[1] == leader.id]
    answers = {
        message.context
        for message in first
        if message.type is MessageType.HEARTBEAT_RESP
        and message.context
        and message.term == leader.term
    }
    pending = [read.context for read in leader.pending_reads]
    reads = [
        message.context
        for message in first
        if message.type is MessageType.READ_INDEX and message.context not in pending
    ]
    return bool(answers) and any("." in read or read in answers for read in reads)


@sometimes("raft", source="etcd issue 20418", needs=_allows_reads)
def a_read_is_confirmed_before_all_have_answered(group: RaftGroup) -> bool:
    """A ReadIndex response is in flight, and so is another heartbeat response for a read."""
    flying = [m for queue in group.network.queues.values() for m in queue if m.context]
    answered = {m.source for m in flying if m.type is MessageType.READ_INDEX_RESP}
    return any(m.type is MessageType.HEARTBEAT_RESP and m.target in answered for m in flying)


@sometimes("raft", source="etcd issue 20418", needs=lambda group: group.config.reads > 2)
def a_read_could_be_asked_again_before_a_late_answer(group: RaftGroup) -> bool:
    """A late heartbeat response awaits a leader whose last ReadIndex response is still in
    flight.
    """
    if group.used.get("reads", 0) + 2 > group.config.reads:
        return False
    waiting = group.network.waiting
    return any(
        any(m.type is MessageType.READ_INDEX_RESP for m in waiting(leader.id, asker))
        for leader in _leaders(group.members)
        if not leader.pending_reads
        for other in group.ids
        for first in waiting(other, leader.id)[:1]
        if first.type is MessageType.HEARTBEAT_RESP and first.context
        for asker in group.ids
        if not waiting(asker, leader.id)
    )


@sometimes("raft", source="etcd issue 20418", needs=_allows_reads)
def a_read_is_asked_again_while_an_answer_is_on_its_way(group: RaftGroup) -> bool:
    """A leader is about to receive a retried read and a heartbeat response."""
    return any(_has_retry_and_stale_response(group, node) for node in _leaders(group.members))


@sometimes("raft", source="etcd issue 20418", needs=_allows_reads)
def a_read_is_asked_again_of_a_leader_that_was_replaced(group: RaftGroup) -> bool:
    """A leader is about to receive a retried read and a heartbeat response, and a later leader
    exists.
    """
    leaders = _leaders(group.members)
    return len(leaders) > 1 and any(
        _has_retry_and_stale_response(group, node)
        for node in leaders
        if any(other.term > node.term for other in leaders)
    )


@sometimes("raft", source="etcd issue 20418", needs=_allows_reads)
def a_read_is_asked_again_of_a_deposed_leader(group: RaftGroup) -> bool:
    """A deposed leader is about to receive a retried read and a stale heartbeat response."""
    return any(
        _has_retry_and_stale_response(group, node) for node in _deposed_leaders(group.members)
    )


def _has_async_writes(group: RaftGroup) -> bool:
    return group.config.async_storage_writes


@sometimes("raft", source="etcd-io/raft append ABA", needs=_has_async_writes, each=members_of)
def a_node_has_not_heard_what_it_has_overwritten(member_id: MemberId, member: Member) -> bool:
    """A storage acknowledgement is pending for an entry that the node has since replaced in its
    log.
    """
    return any(
        message.index and node.log.term_at(message.index) != message.log_term
        for node, message in _pending_storage_acks_of(member)
    )


@sometimes("raft", source="etcd-io/raft append ABA", needs=_has_async_writes, each=members_of)
def a_node_has_not_heard_what_it_has_put_back(member_id: MemberId, member: Member) -> bool:
    """An old storage acknowledgement is pending for an entry that is back in the log but not on
    disk.
    """
    return any(
        message.index
        and message.term < node.term
        and node.log.term_at(message.index) == message.log_term
        and member.disk.synced.log.term_at(message.index) != message.log_term
        for node, message in _pending_storage_acks_of(member)
    )


@sometimes("raft", source="etcd-io/raft append ABA", needs=_has_async_writes, reads=members_of)
def somebody_stands_with_what_a_node_has_overwritten_unheard(members: Members) -> bool:
    """A candidate has an entry that another node replaced while its acknowledgement is pending."""
    return _can_restore_overwritten_entry(members, Role.CANDIDATE)


@sometimes("raft", source="etcd-io/raft append ABA", needs=_has_async_writes, reads=members_of)
def somebody_leads_with_what_a_node_has_overwritten_unheard(members: Members) -> bool:
    """A leader has an entry that another node replaced while its acknowledgement is pending."""
    return _can_restore_overwritten_entry(members, Role.LEADER)


def _can_restore_overwritten_entry(members: Members, role: Role) -> bool:
    others = [node for node in nodes_of(members) if node.role is role]
    return any(
        message.index
        and node.log.term_at(message.index) != message.log_term
        and other.term > message.term
        and other.term >= node.term
        and other.log.term_at(message.index) == message.log_term
        for node, message in _pending_storage_acks(members)
        for other in others
    )


def _pending_storage_acks(members: Members) -> Iterator[tuple[Node, Message]]:
    """Return the storage acknowledgements that running nodes have not yet processed."""
    return chain.from_iterable(_pending_storage_acks_of(member) for member in members.values())


def _pending_storage_acks_of(member: Member) -> Iterator[tuple[Node, Message]]:
    if member.memory is not None:
        for message in member.memory.told:
            if message.type is MessageType.STORAGE_APPEND_RESP:
                yield member.memory.node, message


@sometimes("raft", source="Raft paper, section 5.1")
def a_vote_of_an_older_term_is_in_flight(group: RaftGroup) -> bool:
    """A vote response is in flight to a candidate that has moved on to a later term."""
    for (_, target), queue in group.network.queues.items():
        node = group.node(target)
        if node is not None and node.role is Role.CANDIDATE:
            for message in queue:
                if message.type is MessageType.VOTE_RESP and message.term < node.term:
                    return True
    return False
