"""Delivery of committed entries to the application, and tracking of the applied index.

Source: etcd-io/raft ``log.go`` (nextCommittedEnts, acceptApplying, appliedTo), ``raft.go``.
"""

from __future__ import annotations

from wavetank.model.evolve import evolve
from wavetank.model.raft.configure import leave_joint_if_due
from wavetank.model.raft.log import Entry, entry_size, limit_size, payload_size
from wavetank.model.raft.node import ApplyProgress, Node
from wavetank.model.semantic_types import Index


def max_appliable_index(node: Node, *, unstable_too: bool) -> Index:
    """Return the highest committed index that may be applied.

    Entries that are not yet on disk count only if ``unstable_too`` is set.
    """
    return node.commit if unstable_too else min(node.commit, node.unstable.offset - 1)


def next_committed_entries(node: Node, *, unstable_too: bool) -> tuple[Entry, ...]:
    """Return the next committed entries to apply, up to the size limit."""
    applying = node.applying
    if applying.paused or node.unstable.snapshot is not None:
        return ()
    upto = max_appliable_index(node, unstable_too=unstable_too)
    if upto <= applying.index:
        return ()
    entries = node.log.between(applying.index, upto)
    limit = node.config.max_committed_size_per_ready
    return entries if limit is None else limit_size(entries, max(0, limit - applying.size))


def accept_applying(node: Node, entries: tuple[Entry, ...], *, unstable_too: bool) -> Node:
    """Record that ``entries`` have been handed to the application."""
    index = entries[-1].index
    limit = node.config.max_committed_size_per_ready
    size = 0 if limit is None else node.applying.size + sum(map(entry_size, entries))
    paused = limit is not None and (
        size >= limit or index < max_appliable_index(node, unstable_too=unstable_too)
    )
    return evolve(node, applying=ApplyProgress(index, size, paused))


def applied_to(node: Node, index: Index, size: int) -> Node:
    """Advance the applied index to ``index``; ``size`` is the bytes newly applied."""
    limit = node.config.max_committed_size_per_ready
    outstanding_size = max(0, node.applying.size - size)
    applied = max(index, node.applied)
    node = evolve(
        node,
        applied=applied,
        applying=ApplyProgress(
            max(node.applying.index, applied),
            outstanding_size,
            limit is not None and outstanding_size >= limit,
        ),
    )
    return leave_joint_if_due(node)


def mark_entries_applied(node: Node, entries: tuple[Entry, ...]) -> Node:
    """Record ``entries`` as applied and subtract them from the uncommitted size."""
    limit = node.config.max_committed_size_per_ready
    size = 0 if limit is None else sum(map(entry_size, entries))
    node = applied_to(node, entries[-1].index, size)
    if not node.uncommitted_size:
        return node
    payload = sum(map(payload_size, entries))
    return evolve(node, uncommitted_size=max(0, node.uncommitted_size - payload))
