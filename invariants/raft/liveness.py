"""Liveness of Raft after faults have stopped (Raft paper, sections 5.2, 5.3 and 6).

Bounds are in rounds of the fair schedule, each of which ticks every clock once. With an election
timeout of 3 ticks, randomised up to 3 + voters, 40 rounds are about 6 to 13 election timeouts.
"""

from __future__ import annotations

from collections.abc import Generator, Hashable, Iterator
from itertools import combinations

from wavetank.invariants.invariant import eventually
from wavetank.invariants.plurals import format_count
from wavetank.invariants.raft.quorums import (
    is_quorum,
    is_voting_leader,
    members_in,
    nodes_of,
    voters_in,
)
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.node import Node, Role
from wavetank.model.semantic_types import MemberId

BASE_ROUNDS = 40

DEFAULT_MAX_ELECTION_TICKS = 7
"""Ticks within which every election timer fires in the default configuration."""

STABLE_LEADER_ROUNDS = 16
"""The rounds for which one leader must remain in order to count as stable.

That is more than two election timeouts. A member without a leader campaigns within one.
"""


def raft_liveness_rounds(group: RaftGroup) -> int:
    """Return the liveness bound: the base rounds scaled by the election timeout, plus the backlog.

    In the worst case, one entry is replicated and one is applied per round.
    """
    max_timeout = max(group.config.election_timeout + len(group.ids), DEFAULT_MAX_ELECTION_TICKS)
    disks = [member.disk.written for member in group.members.values()]
    entry_backlog = max(disk.log.last_index for disk in disks) - min(disk.commit for disk in disks)
    write_backlog = max(
        len(each.memory.writes) if each.memory else 0 for each in group.members.values()
    )
    return BASE_ROUNDS * max_timeout // DEFAULT_MAX_ELECTION_TICKS + entry_backlog + write_backlog


def current_leader(group: RaftGroup) -> Node | None:
    """Return the leader with the highest term, or None."""
    leaders = [node for node in nodes_of(group.members) if node.role is Role.LEADER]
    return max(leaders, key=lambda node: node.term, default=None)


def _surviving_members(group: RaftGroup, leader: Node) -> list[MemberId]:
    """Return the leader's members, except for a minority that is permanently down."""
    return sorted(members_in(leader.configuration) - {*group.gone()})


def has_disruptive_server(group: RaftGroup) -> bool:
    """Return whether a removed server can depose every future leader.

    It can if it does not know of its removal, unless both PreVote and CheckQuorum are on
    (dissertation 4.2.3). Liveness is then not guaranteed.
    """
    if group.config.pre_vote and group.config.check_quorum:
        return False
    nodes = nodes_of(group.members)
    latest = max(nodes, key=lambda node: node.applied).configuration if nodes else Configuration()
    return any(
        node.id not in members_in(latest) and node.id in voters_in(node.configuration)
        for node in nodes
    )


def _has_connected_quorum(group: RaftGroup) -> bool:
    """Return whether some quorum is fully connected in both directions."""
    if not group.broken:
        return True
    furthest = max(nodes_of(group.members), key=lambda node: node.applied, default=None)
    if furthest is None:
        return False
    voters = voters_in(furthest.configuration) - {*group.gone()}
    return any(
        is_quorum(furthest.configuration, subset)
        and not any(source in subset and target in subset for source, target in group.broken)
        for size in range(1, len(voters) + 1)
        for subset in combinations(voters, size)
    )


def _is_stuck_after_leader_removal(group: RaftGroup) -> bool:
    """Return whether the remaining members need votes that they can never get (anomaly W3).

    A leader that removes or demotes itself applies the change first and steps down. Members that do
    not know the change is committed still count it as a voter. With two voters (or one in a half of
    a joint configuration) they cannot be elected without it, and its log is longer. A member that
    does know cannot help if its own log is shorter than theirs.
    """
    nodes = nodes_of(group.members)
    furthest = max(nodes, key=lambda node: node.applied, default=None)
    if furthest is None or current_leader(group) is not None:
        return False
    voters = voters_in(furthest.configuration)
    remaining = [node for node in nodes if node.id in voters]
    latest_entry = max(map(_last_entry_id, remaining), default=None)
    return not any(
        is_quorum(n.configuration, voters) for n in remaining if _last_entry_id(n) == latest_entry
    )


def _last_entry_id(node: Node) -> tuple[int, int]:
    return node.log.last_term, node.log.last_index


def required_commit_index(leader: Node) -> int:
    """Return the index up to which a leader must commit its log.

    A leader that is no longer a voter does not recount earlier acknowledgements (raft.go
    ``switchToConfig``), and may never receive another.
    """
    return leader.log.last_index if is_voting_leader(leader) else leader.commit


@eventually(
    "raft",
    source="etcd-io/raft doc.go, on groups of two; dissertation 4.2.2",
    within=raft_liveness_rounds,
    anomaly="W3",
)
def raft_elects_leader_after_leader_removes_itself(group: RaftGroup) -> Iterator[str]:
    """After a leader removes itself, the remaining members elect a new leader.

    etcd does not guarantee this with two voters.
    """
    if not group.broken and _is_stuck_after_leader_removal(group):
        yield (
            "the cluster has no leader: the remaining members need the votes of members that "
            "have been removed"
        )


@eventually(
    "raft", source="Raft paper, section 5.2: a leader is elected", within=raft_liveness_rounds
)
def raft_leader_is_eventually_elected(group: RaftGroup) -> Iterator[str]:
    """A leader is eventually elected, and all other members follow it.

    Not checked if the group is stuck after a leader removed itself (W3).
    """
    if group.broken or has_disruptive_server(group) or _is_stuck_after_leader_removal(group):
        return
    leader = current_leader(group)
    if leader is None:
        yield "the cluster has no leader"
        return
    for member_id in _surviving_members(group, leader):
        node = group.node(member_id)
        if node is None or node.leader != leader.id:
            yield f"member {member_id} does not follow leader {leader.id}"


@eventually(
    "raft",
    source="dissertation 4.2.3 and 9.6; Howard and Abraham 2020; etcd-io/raft raft.go",
    within=lambda group: BASE_ROUNDS + raft_liveness_rounds(group),
    lasting=STABLE_LEADER_ROUNDS,
)
def raft_leadership_eventually_stabilizes(group: RaftGroup) -> Generator[str, None, Hashable]:
    """With PreVote and CheckQuorum, a leader eventually commits in its term and is not deposed.

    With permanently broken links, this is checked only if some quorum is fully connected.
    """
    if not (group.config.pre_vote and group.config.check_quorum):
        return None
    if not _has_connected_quorum(group) or _is_stuck_after_leader_removal(group):
        return None
    leader = current_leader(group)
    if leader is None:
        yield "the cluster has no leader"
        return None
    if leader.log.term_at(leader.commit) != leader.term:
        yield (
            f"member {leader.id} is leader in term {leader.term}, but has not committed an entry "
            "in that term"
        )
    return f"member {leader.id} in term {leader.term}"


@eventually(
    "raft", source="Raft paper, section 5.3: followers catch up", within=raft_liveness_rounds
)
def raft_logs_converge(group: RaftGroup) -> Iterator[str]:
    """All members eventually have the leader's log, fully committed and applied."""
    if group.broken or has_disruptive_server(group) or _is_stuck_after_leader_removal(group):
        return
    leader = current_leader(group)
    if leader is None:
        yield "the cluster has no leader"
        return
    last = (leader.log.last_index, leader.log.last_term)
    for member_id in _surviving_members(group, leader):
        node = group.node(member_id)
        if node is None or (node.log.last_index, node.log.last_term) != last:
            state = "crashed" if node is None else _format_entry_count(node)
            yield (
                f"member {member_id} has not converged: it has {state}, but the leader's log ends "
                f"at index {last[0]} (term {last[1]})"
            )
        elif node.applied < required_commit_index(leader):
            yield f"member {node.id} has applied only {node.applied} of {_format_entry_count(node)}"


def _format_entry_count(node: Node) -> str:
    return format_count(node.log.last_index, "entry", "entries")


@eventually(
    "raft",
    source="Raft paper, section 6; etcd-io/raft raft.go AutoLeave",
    within=raft_liveness_rounds,
)
def raft_auto_leave_ends_joint_config(group: RaftGroup) -> Iterator[str]:
    """A joint configuration with AutoLeave is eventually left.

    Not checked after a leadership transfer: a transferring leader drops its own proposal to leave,
    and repeats it only when it applies another entry (raft.go ``appliedTo``).
    """
    leader = current_leader(group)
    if (
        leader is None
        or group.broken
        or has_disruptive_server(group)
        or group.used.get("transfers")
    ):
        return
    config = leader.configuration
    if config.is_joint and config.auto_leave:
        yield (
            f"leader {leader.id} has not left its joint configuration, although AutoLeave is set "
            f"(configuration: {config.sentence()})"
        )
