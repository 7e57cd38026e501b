"""Durability invariants of Raft (Raft paper, sections 5.3 and 5.4; etcd-io/raft ``doc.go``)."""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter

from wavetank.invariants.invariant import always, transition
from wavetank.invariants.plurals import format_count
from wavetank.invariants.raft.evidence import describe_entry
from wavetank.invariants.raft.inputs import sent_messages
from wavetank.invariants.raft.quorums import (
    Members,
    can_campaign,
    changed_nodes,
    has_entry,
    intersects_every_quorum,
    is_quorum,
    is_voting_leader,
    members_of,
    nodes_of,
)
from wavetank.model.raft.group.member import Member
from wavetank.model.raft.group.observed import Handled, Promised
from wavetank.model.raft.log import data_size, payload_size
from wavetank.model.raft.message import MessageType
from wavetank.model.raft.node import Role
from wavetank.model.sorts import MemberId
from wavetank.model.world import Action


@transition(
    "raft", source="Raft paper, section 5.3: a committed entry is on a majority", reads=members_of
)
def committed_is_durable_on_a_quorum(
    before: Members, action: Action, after: Members
) -> Iterator[str]:
    """A leader commits an entry only once it is synced on a majority of voters (both, if joint)."""
    for member_id, old, new in changed_nodes(before, after):
        if new.role is not Role.LEADER or new.commit <= old.commit:
            continue
        memory = before[member_id].memory
        if memory is not None and sum(e.change is not None for e in memory.to_apply) > 1:
            continue  # the commit may fall between two changes, under a third configuration
        term = new.log.term_at(new.commit)
        if term is None:
            continue
        holders = [i for i, m in after.items() if has_entry(m.disk.synced.log, new.commit, term)]
        if not any(is_quorum(each.configuration, holders) for each in (old, new)):
            yield (
                f"leader {member_id} committed index {new.commit} (term {term}), but it is not on "
                f"the disks of a quorum (members that have synced it: {holders or 'none'}; "
                f"configuration: {new.configuration.sentence()})"
            )


@always(
    "raft",
    source="etcd-io/raft tla/etcdraft.tla: QuorumLogInv",
    reads=members_of,
)
def every_quorum_has_what_is_applied(members: Members) -> Iterator[str]:
    """Every quorum includes a member whose disk holds every entry that a running member has
    applied.
    """
    nodes = [node for node in nodes_of(members) if node.unstable.snapshot is None]
    furthest = max(nodes, key=attrgetter("applied"), default=None)
    if furthest is None or not furthest.applied:
        return
    term = furthest.log.term_at(furthest.applied)
    if term is None:
        return
    holders = [
        i for i, m in members.items() if has_entry(m.disk.synced.log, furthest.applied, term)
    ]
    if not intersects_every_quorum(furthest.configuration, holders):
        yield (
            f"member {furthest.id} applied index {furthest.applied} (term {term}), but there is a "
            "quorum in which no member has it on disk (members that have synced it: "
            f"{holders or 'none'}; configuration: {furthest.configuration.sentence()})"
        )


@always(
    "raft",
    source="etcd-io/raft tla/etcdraft.tla: MoreUpToDateCorrectInv",
    reads=members_of,
)
def more_up_to_date_is_correct(members: Members) -> Iterator[str]:
    """A member whose log is at least as up to date as a quorum's has all committed entries."""
    nodes = nodes_of(members)
    furthest = max(nodes, key=attrgetter("commit"), default=None)
    if furthest is None or not furthest.commit:
        return
    term = furthest.log.term_at(furthest.commit)
    if term is None:
        return
    for node in nodes:
        if has_entry(node.log, furthest.commit, term) or not can_campaign(node):
            continue
        disks = [(i, m.disk.synced.log) for i, m in members.items()]
        last = (node.log.last_term, node.log.last_index)
        voters = [i for i, log in disks if i == node.id or (log.last_term, log.last_index) <= last]
        if is_quorum(node.configuration, voters):
            yield (
                f"member {node.id} lacks index {furthest.commit} (term {term}), which member "
                f"{furthest.id} has committed, but could be elected by members {voters} "
                f"(configuration: {node.configuration.sentence()})"
            )


@always("raft", source="etcd-io/raft tracker/progress.go", reads=members_of)
def match_is_on_the_followers_disk(members: Members) -> Iterator[str]:
    """A leader's match index for a follower is persisted on that follower, and is below its next
    index.
    """
    for node in filter(is_voting_leader, nodes_of(members)):
        for peer, progress in node.progress.items():
            if progress.next <= progress.match:
                yield (
                    f"leader {node.id} has matchIndex={progress.match} and "
                    f"nextIndex={progress.next} for member {peer}; nextIndex must be greater"
                )
            follower: Member = members[peer]
            newest = max(follower.disk.written.term, follower.disk.synced.term)
            last = follower.disk.synced.log.last_index
            if newest <= node.term and progress.match > last:
                yield (
                    f"leader {node.id} has matchIndex={progress.match} for member {peer}, but "
                    f"that member has persisted {format_count(last, 'entry', 'entries')}"
                )
            elif newest <= node.term and progress.match:
                term = node.log.term_at(progress.match)
                if term is not None and not has_entry(
                    follower.disk.synced.log, progress.match, term
                ):
                    yield (
                        f"leader {node.id} has matchIndex={progress.match} (term {term}) for "
                        f"member {peer}, but that member has persisted a different entry at that "
                        "index"
                    )


@always("raft", source="etcd-io/raft tracker/inflights.go, raft.go", each=members_of)
def what_a_leader_sends_is_within_limits(member_id: MemberId, member: Member) -> Iterator[str]:
    """A leader's in-flight messages per follower and its uncommitted bytes stay within their
    limits.
    """
    memory = member.memory
    if memory is None or memory.node.role is not Role.LEADER:
        return
    node = memory.node
    for peer, progress in node.progress.items():
        if len(progress.inflights) > node.config.max_inflight:
            yield (
                f"leader {member_id} has {len(progress.inflights)} messages in flight to member "
                f"{peer}, exceeding MaxInflightMsgs={node.config.max_inflight}"
            )
    limit = node.config.max_uncommitted_size
    if limit is None or node.log.compacted:
        return
    waiting = node.log.between(node.commit, node.log.last_index)
    sizes = [data_size(entry.data) for entry in waiting if entry.term == node.term]
    # Applying an earlier term's entry also frees capacity (raft.go ``reduceUncommittedSize``).
    older = sum(payload_size(e) for e in node.log.entries if e.term != node.term)
    if sum(sizes) > max(limit, *sizes, 0) + older:
        yield (
            f"leader {member_id} has accepted {sum(sizes)} bytes of uncommitted entries, "
            f"exceeding MaxUncommittedEntriesSize={limit}"
        )


@always("raft", source="etcd-io/raft log_unstable.go stableTo", each=members_of)
def what_a_node_takes_for_stable_is_on_its_disk(
    member_id: MemberId, member: Member
) -> Iterator[str]:
    """The last entry that a node considers stable is on its disk, with the same index and term."""
    memory = member.memory
    if memory is None or memory.node.unstable.snapshot is not None:
        return
    node = memory.node
    index = node.unstable.offset - 1
    term = node.log.term_at(index)
    if index and term is not None and not has_entry(member.disk.synced.log, index, term):
        there = member.disk.synced.log.term_at(index)
        yield (
            f"member {member_id} treats index {index} (term {term}) as stable, but its disk has "
            f"{'no entry' if there is None else f'an entry of term {there}'} at that index"
        )


@transition(
    "raft",
    source="etcd-io/raft doc.go: state is persisted before responses are sent",
    reads=members_of,
    sees=(Promised,),
)
def promises_are_durable(
    before: Members, action: Action, after: Members, observed: tuple[Promised, ...]
) -> Iterator[str]:
    """A member acknowledges entries and grants votes only after syncing them to its disk."""
    for seen in observed:
        message, synced = seen.message, after[seen.member].disk.synced
        if message.type is MessageType.VOTE_RESP:
            durable = synced.term > message.term or (
                synced.term == message.term and synced.vote == message.target
            )
        else:
            # In a later term the entries may have been overwritten since.
            durable = synced.term > message.term or (
                synced.term == message.term and synced.log.last_index >= message.index
            )
        if not durable:
            what = "that vote" if message.type is MessageType.VOTE_RESP else "those entries"
            yield f"member {seen.member} sent {message.sentence()} before syncing {what} to disk"


@always("raft", source="etcd-io/raft log.go nextCommittedEnts", each=members_of)
def what_is_handed_out_can_be_applied(member_id: MemberId, member: Member) -> Iterator[str]:
    """No entry is applied while a snapshot is pending or, with asynchronous writes, before it is
    synced.
    """
    memory = member.memory
    if memory is None or not memory.to_apply:
        return
    node, last = memory.node, memory.to_apply[-1]
    if node.unstable.snapshot is not None:
        yield (
            f"member {member_id} is about to apply the entry at {describe_entry(last)} while a "
            "snapshot is still pending"
        )
    if node.config.async_storage_writes and not has_entry(
        member.disk.synced.log, last.index, last.term
    ):
        yield (
            f"member {member_id} is about to apply the entry at {describe_entry(last)}, which it "
            "has not synced to disk"
        )


@always("raft", source="etcd-io/raft node.go Ready: Entries", each=members_of)
def the_whole_log_is_written(member_id: MemberId, member: Member) -> Iterator[str]:
    """After all pending writes complete, the log on disk ends at the same entry as the node's
    log.
    """
    memory = member.memory
    if memory is None:
        return
    log = memory.node.log
    final = (memory.writes[-1].stable if memory.writes else member.disk.written).log
    if (final.last_index, final.last_term) != (log.last_index, log.last_term):
        yield (
            f"the log of member {member_id} ends at index {log.last_index} (term "
            f"{log.last_term}), but after all pending writes its disk will end at index "
            f"{final.last_index} (term {final.last_term})"
        )


@transition(
    "raft",
    source="Raft paper, figure 2: persistent state",
    reads=members_of,
    sees=(Handled,),
    of=tuple(
        each.value for each in (MessageType.HUP, MessageType.PRE_VOTE_RESP, MessageType.TIMEOUT_NOW)
    ),
)
def a_candidate_asks_once_its_term_is_durable(
    before: Members, action: Action, after: Members, observed: tuple[Handled, ...]
) -> Iterator[str]:
    """A candidate sends vote requests only after its term is synced to disk."""
    for seen in observed:
        member = after[seen.after.id]
        memory = member.memory
        if memory is None:
            return
        held = [*memory.node.outbox, *(m for write in memory.writes for m in write.messages)]
        for message in sent_messages(seen.before, seen.after, MessageType.VOTE):
            if message.term > member.disk.synced.term and message not in held:
                yield (
                    f"member {seen.after.id} sent {message.sentence()} before syncing term "
                    f"{message.term} to disk"
                )


@always("raft", source="etcd-io/raft raft.go Step, MsgStorageAppendResp", each=members_of)
def a_written_snapshot_is_not_waited_for(member_id: MemberId, member: Member) -> Iterator[str]:
    """A node with an unstable snapshot has a pending storage write or acknowledgement.

    Until the snapshot is stable, the node neither applies entries nor campaigns.
    """
    memory = member.memory
    if memory and memory.node.unstable.snapshot and not memory.writes and not memory.told:
        yield (
            f"member {member_id} is waiting for a snapshot to be persisted, but no disk write or "
            "acknowledgement is pending"
        )
