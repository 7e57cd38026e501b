"""Role transitions (Raft paper, section 5.1, figure 4; etcd-io/raft ``raft.go``, ``become*``).

Entering a new term clears the node's vote. Changing role resets the progress it tracks for the
other members.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.logger import INFO
from wavetank.model.raft.node import NO_MEMBER, Node, Role, election_timeout_ticks, log_line
from wavetank.model.raft.progress import Progress
from wavetank.model.semantic_types import Index, MemberId, Term

NO_VOTES: FrozenMap[MemberId, bool] = FrozenMap()


def reset_for_term(node: Node, term: Term, **changes: Any) -> Node:
    """Reset the node for a new role in ``term``, then set the fields in ``changes``."""
    cleared_vote = {"vote": NO_MEMBER} if term != node.term else {}
    node = evolve(
        node,
        **{
            "term": term,
            **cleared_vote,
            "leader": NO_MEMBER,
            "transferee": NO_MEMBER,
            "election_elapsed": 0,
            "heartbeat_elapsed": 0,
            "votes": NO_VOTES,
            "progress": _initial_peer_progress(node),
            "pending_conf_index": 0,
            "uncommitted_size": 0,
            "pending_reads": (),
            "confirmed_reads": 0,
            **changes,
        },
    )
    return evolve(node, timeout=election_timeout_ticks(node))


def _initial_peer_progress(node: Node) -> FrozenMap[MemberId, Progress]:
    """Return initial progress: no peer has matched, and sending starts after the last entry."""
    last = node.log.last_index
    learners = node.configuration.learners
    return FrozenMap(
        {
            peer: Progress(
                match=last if peer == node.id else Index(0), next=last + 1, learner=peer in learners
            )
            for peer in node.progress
        }
    )


def become_follower(node: Node, term: Term, leader: MemberId) -> Node:
    """Become a follower of ``leader`` (0 if unknown) in ``term``. A new term clears the vote."""
    node = reset_for_term(node, term, role=Role.FOLLOWER, leader=leader)
    return log_line(node, INFO, "%x became follower at term %d", node.id, term)


def become_candidate(node: Node) -> Node:
    """Become a candidate: increment the term and vote for self."""
    node = reset_for_term(node, node.term + 1, role=Role.CANDIDATE, vote=node.id)
    return log_line(node, INFO, "%x became candidate at term %d", node.id, node.term)


def become_pre_candidate(node: Node) -> Node:
    """Become a pre-candidate for the next term, without changing the term or the vote."""
    node = evolve(node, role=Role.PRE_CANDIDATE, leader=NO_MEMBER, votes=NO_VOTES)
    return log_line(node, INFO, "%x became pre-candidate at term %d", node.id, node.term)
