"""The form of a group: what of it decides how fair rounds go on.

Two groups of one form go on alike, for ever: that is what makes a form that comes again the proof
of a livelock. So nothing may be left out that a rule, a guard or a timer looks at; and what grows
for ever may only stay as far as it is looked at:

* Of terms only ``<``, ``=`` and ``+ 1`` are asked: how far a term is above the lowest that somebody
  may still count up from, and of those below only their order. As a node draws its election
  timeout by its term, where in the draws that lowest term is.
* Of the log, what all members have applied, and no message speaks of, is looked at no more.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from wavetank.model.canonical import Form, Treatment, at_most, canonical, counted_from, left_out
from wavetank.model.evolve import evolve
from wavetank.model.faults import Faults
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.election import is_promotable
from wavetank.model.raft.group.disk import Disk
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.member import Member
from wavetank.model.raft.message import Message
from wavetank.model.raft.node import NONE, Node, Role, Stable
from wavetank.model.raft.progress import Progress
from wavetank.model.sorts import Bytes, Index, Term, Ticks


def form_of(group: RaftGroup) -> Form:
    """What of the group decides how fair rounds go on.

    The bounds of the run and its faults do not: the calm uses none.
    """
    told = lowest_living_term(group) % len(group.ids), without_the_past(group)
    return canonical(told, treatments_of(group))


def treatments_of(group: RaftGroup) -> dict[Any, Treatment]:
    """What is told of the terms, indexes and ticks in the group."""
    told = {
        Term: counted_from(lowest_living_term(group)),
        Index: counted_from(settled_index(group)),
        Ticks: at_most(2 * group.config.election_timeout + len(group.ids)),
    }
    of = group.config
    limits = {of.max_uncommitted_size, of.max_inflight_bytes, of.max_committed_size_per_ready}
    return {**told, Bytes: left_out} if limits == {None} else told


def lowest_living_term(group: RaftGroup) -> Term:
    """The lowest term that somebody may still count up from, who stands for election.

    A server that has no vote, no entry to apply that may give it one, and no message under way
    to it only ever moves to the term of somebody else. A spare may stay in term 0 for ever.
    """
    awaited = {link[1] for link, _, _ in group.network.in_flight()}
    living = [
        _term_of(member)
        for member_id, member in group.members.items()
        if member_id in awaited or _may_stand(member)
    ]
    return min(living, default=Term(0))


def _term_of(member: Member) -> Term:
    memory = member.memory
    return member.disk.synced.term if memory is None else memory.node.term


def _may_stand(member: Member) -> bool:
    memory = member.memory
    if memory is None or memory.told or memory.writes:
        return True
    node = memory.node
    waiting = node.unstable.snapshot is not None or node.applied < node.log.last_index
    return waiting or is_promotable(node)


def settled_index(group: RaftGroup) -> Index:
    """The index up to which every member has applied its log, and nobody speaks of it any more."""
    return min(_spoken_of(group), default=Index(0))


def _spoken_of(group: RaftGroup) -> Iterator[Index]:
    yield from _in_messages(message for _, _, message in group.network.in_flight())
    for member in group.members.values():
        memory = member.memory
        if memory is None:
            yield Index(0)
            continue
        node = memory.node
        yield min(node.applied, node.commit, node.applying.index, node.unstable.offset - 1)
        yield min(log.last_index for log in (member.disk.synced.log, member.disk.written.log))
        if node.role is Role.LEADER:
            for peer, progress in node.progress.items():
                yield min(progress.match, progress.next - 1)
                if peer != node.id:
                    yield progress.sent_commit
        yield from (read.index for read in node.pending_reads)
        yield from (read.index for read in node.ready_reads)
        waiting = (message for write in memory.writes for message in write.messages)
        yield from _in_messages((*memory.told, *node.outbox, *node.after_append, *waiting))


def _in_messages(messages: Iterable[Message]) -> Iterator[Index]:
    for message in messages:
        if message.snapshot is not None:
            yield Index(0)
        yield from (
            index for index in (message.index, message.commit, message.reject_hint) if index
        )
        yield from (entry.index - 1 for entry in message.entries[:1] if entry.index)


def without_the_past(group: RaftGroup) -> RaftGroup:
    """The group without what nobody looks at any more.

    That is the settled part of the log, what a node that does not lead once knew of others, how
    far the clocks are from their beginning, and what a run may still use.
    """
    index = settled_index(group)
    slowest = min(group.clocks.values(), default=0)
    members = {i: _member_without(member, index) for i, member in group.members.items()}
    return evolve(
        group,
        members=FrozenMap(members),
        clocks=FrozenMap({i: clock - slowest for i, clock in group.clocks.items()}),
        used=FrozenMap(),
        faults=Faults(),
    )


def _member_without(member: Member, index: Index) -> Member:
    disk, memory = member.disk, member.memory
    disk = Disk(
        _stable_without(disk.synced, index), _stable_without(disk.written, index), disk.torn
    )
    if memory is not None:
        writes = (
            evolve(write, stable=_stable_without(write.stable, index)) for write in memory.writes
        )
        node = _node_without(memory.node, index)
        memory = evolve(memory, node=node, writes=tuple(writes))
    return evolve(member, disk=disk, memory=memory)


def _stable_without(stable: Stable, index: Index) -> Stable:
    return evolve(stable, log=stable.log.compact(index))


def _node_without(node: Node, index: Index) -> Node:
    progress = node.progress
    if node.role is not Role.LEADER:
        strangers = {peer: Progress(learner=each.learner) for peer, each in progress.items()}
        progress = FrozenMap(strangers)
    elapsed = node.election_elapsed
    if node.role is Role.LEADER and not node.config.check_quorum and node.transferee == NONE:
        elapsed = Ticks(0)  # it only counts towards the next check of the quorum
    return evolve(node, log=node.log.compact(index), progress=progress, election_elapsed=elapsed)
