"""A leader's pending reads, transfer and uncommitted size end after faults have stopped."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import eventually
from wavetank.invariants.plurals import format_count
from wavetank.invariants.raft.liveness import (
    current_leader,
    has_disruptive_server,
    raft_liveness_rounds,
    required_commit_index,
)
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.node import NO_MEMBER


@eventually("raft", source="dissertation 3.10 and 6.4", within=raft_liveness_rounds)
def raft_pending_reads_and_transfers_complete(group: RaftGroup) -> Iterator[str]:
    """A leader eventually confirms pending reads, ends its transfer and clears its uncommitted
    size.

    Reads are not checked after a membership change: etcd re-evaluates them only when a response
    arrives, and no member may be left to send one.
    """
    leader = current_leader(group)
    if leader is None or group.broken or has_disruptive_server(group):
        return
    waiting = len(leader.pending_reads) + len(leader.postponed_reads)
    # ``used`` counts the operations of each type that the run has made so far.
    if waiting and group.used.get("reads") and not group.used.get("changes"):
        yield f"leader {leader.id} still has {format_count(waiting, 'unconfirmed read')}"
    if leader.transferee != NO_MEMBER:
        yield (
            f"leader {leader.id} has neither completed nor aborted the leadership transfer to "
            f"member {leader.transferee}"
        )
    if (
        leader.uncommitted_size
        and required_commit_index(leader) == leader.log.last_index
        and group.used.get("proposals")
        and group.config.max_uncommitted_size
    ):
        yield (
            f"leader {leader.id} still has uncommittedSize={leader.uncommitted_size} bytes; "
            "expected 0"
        )
