"""Quorums by their definition, for invariants to hold the model's arithmetic against."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from itertools import combinations

from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.group.disk import Disk
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.member import Member
from wavetank.model.raft.log import Log, shared_by
from wavetank.model.raft.node import Node, Role
from wavetank.model.same import once
from wavetank.model.sorts import Index, MemberId, Term

Members = FrozenMap[MemberId, Member]


def members_of(group: RaftGroup) -> Members:
    """What most of the invariants read."""
    return group.members


def disks_of(group: RaftGroup) -> tuple[Disk, ...]:
    """What is on the members' disks, for what asks of nothing else."""
    return tuple([member.disk for member in group.members.values()])


@once
def nodes_of(members: Members) -> tuple[Node, ...]:
    """The running nodes, ascending by id."""
    return tuple([m.memory.node for m in members.values() if m.memory is not None])


def changed_members(before: Members, after: Members) -> Iterator[tuple[MemberId, Member, Member]]:
    """(id, before, after) of each member that the step has changed."""
    for member_id, now in after.items():
        was = before[member_id]
        if was is not now:
            yield member_id, was, now


@once
def changed_nodes(before: Members, after: Members) -> tuple[tuple[MemberId, Node, Node], ...]:
    """(id, before, after) of each node that ran before the step, and that the step has changed."""
    return tuple(
        (member_id, was.memory.node, now.memory.node)
        for member_id, was, now in changed_members(before, after)
        if was.memory is not None and now.memory is not None and was.memory is not now.memory
    )


@once
def diverging_pairs(members: Members) -> tuple[tuple[MemberId, MemberId], ...]:
    """The pairs of members whose logs differ at an index that both have, ascending."""
    logs = [(i, m.disk.written.log) for i, m in members.items()]
    pairs = combinations(logs, 2)
    return tuple(
        (i, j) for (i, one), (j, two) in pairs if one is not two and _logs_differ(one, two)
    )


def _logs_differ(one: Log, two: Log) -> bool:
    if one.compacted == two.compacted:
        return one.entries[: len(two.entries)] != two.entries[: len(one.entries)]
    ours, theirs = shared_by(one, two)
    return ours != theirs


def voters_in(configuration: Configuration) -> set[MemberId]:
    """Who votes in either half."""
    return {*configuration.voters, *configuration.outgoing}


def members_in(configuration: Configuration) -> set[MemberId]:
    """Who votes or learns."""
    return {*configuration.voters, *configuration.outgoing, *configuration.learners}


def can_campaign(node: Node) -> bool:
    """Whether the node is to campaign if its timer fires (etcd-io/raft ``hup``)."""
    return (
        node.id in voters_in(node.configuration)
        and node.unstable.snapshot is None
        and all(e.change is None for e in node.log.between(node.applied, node.commit))
    )


def _is_majority(voters: Collection[int], among: Collection[int]) -> bool:
    return 2 * sum(map(among.__contains__, voters)) > len(voters)


def is_quorum(configuration: Configuration, among: Collection[int]) -> bool:
    """Whether ``among`` holds more than half of the voters, of both halves when joint."""
    return _is_majority(configuration.voters, among) and (
        not configuration.outgoing or _is_majority(configuration.outgoing, among)
    )


def intersects_every_quorum(configuration: Configuration, holders: Collection[int]) -> bool:
    """Whether no quorum can be found that has none of ``holders``."""
    others = voters_in(configuration).difference(holders)
    return not others or not is_quorum(configuration, others)


def has_entry(log: Log, index: Index, term: Term) -> bool:
    """Whether the log has the entry of that index and term, or a snapshot in the place of it."""
    return index < log.compacted or log.term_at(index) == term


def is_voting_leader(node: Node) -> bool:
    """Whether the node leads and is a voter of its own configuration (not removed)."""
    return node.role is Role.LEADER and node.id in voters_in(node.configuration)
