"""Commit rules: how the commit index advances (Raft paper, sections 5.3 and 5.4.2)."""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.evolve import evolve
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.log import Log
from wavetank.model.raft.node import Node
from wavetank.model.raft.progress import Progress
from wavetank.model.raft.quorum import joint_committed_index
from wavetank.model.semantic_types import Index, MemberId, Term


def may_commit_by_counting(log: Log, index: Index, term: Term) -> bool:
    """Return whether the leader of ``term`` may commit ``index`` by counting replicas.

    This holds only for entries of the leader's own term: an older entry can be stored on a majority
    and still be overwritten (figure 8). It is committed together with the first later entry of the
    leader's term.
    """
    return log.term_at(index) == term


def match_indexes(progress: Mapping[MemberId, Progress]) -> dict[MemberId, Index]:
    """Return each member's match index: the last index known to be on its disk."""
    return {peer: each.match for peer, each in progress.items()}


def commit_after_acknowledgement(
    log: Log,
    configuration: Configuration,
    match: Mapping[MemberId, Index],
    commit: Index,
    term: Term,
) -> Index:
    """Return the commit index of the leader of ``term``, given the members' match indexes."""
    index = joint_committed_index(configuration, match)
    return index if index > commit and may_commit_by_counting(log, index, term) else commit


def maybe_commit(node: Node) -> Node:
    """Advance the leader's commit index as far as the acknowledgements allow."""
    index = commit_after_acknowledgement(
        node.log, node.configuration, match_indexes(node.progress), node.commit, node.term
    )
    return node if index == node.commit else evolve(node, commit=index)


def commit_to(node: Node, index: Index) -> Node:
    """Raise the commit index to ``index``. The node panics if ``index`` is beyond its log."""
    last = node.log.last_index
    if index > last:
        return evolve(node, panic=f"tocommit({index}) is out of range [lastIndex({last})]")
    return evolve(node, commit=index) if index > node.commit else node
