"""Snapshots and compaction (Raft paper, section 7; dissertation, chapter 5; etcd-io/raft)."""

from __future__ import annotations

from wavetank.model.evolve import evolve
from wavetank.model.raft.log import Log, Snapshot
from wavetank.model.raft.logger import DEBUG, INFO, WARN
from wavetank.model.raft.membership import restore_configuration as restore_roster
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import NO_MEMBER, Node, Role, Unstable, log_line, send
from wavetank.model.raft.progress import Progress, ProgressState, become_probe, become_snapshot
from wavetank.model.raft.roles import become_follower
from wavetank.model.semantic_types import Index, MemberId


def send_snapshot(node: Node, peer: MemberId, progress: Progress) -> tuple[Node, bool]:
    """Send the application's snapshot to a follower whose next entries have been compacted.

    Also return whether it was sent. It is not sent if the follower was not recently active, or if
    there is no snapshot.
    """
    if not progress.active:
        template = "ignore sending snapshot to %x since it is not recently active"
        return log_line(node, DEBUG, template, peer), False
    snapshot = node.snapshot
    if snapshot.index == 0:
        template = "%x failed to send snapshot to %x because snapshot is temporarily unavailable"
        return log_line(node, DEBUG, template, node.id, peer), False
    limits = node.config.inflight_limits
    node = log_line(
        node,
        DEBUG,
        "%x [firstindex: %d, commit: %d] sent snapshot[index: %d, term: %d] to %x [%s]",
        *(node.id, node.log.first_index, node.commit, snapshot.index, snapshot.term, peer),
        progress.sentence(*limits),
    )
    progress = become_snapshot(progress, snapshot.index)
    node = log_line(
        node,
        DEBUG,
        "%x paused sending replication messages to %x [%s]",
        *(node.id, peer, progress.sentence(*limits)),
    )
    message = Message(MessageType.SNAP, node.id, peer, node.term, snapshot=snapshot)
    progresses = node.progress.set(peer, progress)
    return evolve(node, progress=progresses, outbox=(*node.outbox, message)), True


def receive_snapshot(node: Node, message: Message) -> Node:
    """Handle a MsgSnap: restore the snapshot if it is newer, and acknowledge the resulting
    index.
    """
    snapshot = message.snapshot or Snapshot()
    restored = restore_snapshot(node, snapshot)
    taken = restored.unstable is not node.unstable
    node = log_line(
        restored,
        INFO,
        f"%x [commit: %d] {'restored' if taken else 'ignored'} snapshot [index: %d, term: %d]",
        *(node.id, restored.commit, snapshot.index, snapshot.term),
    )
    index = node.log.last_index if taken else node.commit
    return send(
        node, Message(MessageType.APP_RESP, node.id, message.source, node.term, index=index)
    )


def is_fast_forward(log: Log, snapshot: Snapshot) -> bool:
    """Return whether the log already covers the snapshot, so only the commit index advances."""
    return log.term_at(snapshot.index) == snapshot.term


def restore_snapshot(node: Node, snapshot: Snapshot) -> Node:
    """Replace the log and the configuration with the snapshot, unless it is stale or redundant."""
    if snapshot.index <= node.commit:
        return node
    if node.role is not Role.FOLLOWER:
        template = "%x attempted to restore snapshot as leader; should never happen"
        return become_follower(log_line(node, WARN, template, node.id), node.term + 1, NO_MEMBER)
    configuration = snapshot.configuration
    if node.id not in configuration.members():
        return log_line(
            node,
            WARN,
            "%x attempted to restore snapshot but it is not in the ConfState %s; "
            "should never happen",
            *(node.id, configuration.protobuf_sentence()),
        )
    if is_fast_forward(node.log, snapshot):
        node = _log_snapshot_event(node, "fast-forwarded commit to snapshot", snapshot)
        return evolve(node, commit=snapshot.index)
    unstable = node.unstable
    next_index = snapshot.index + 1
    node = log_line(
        node,
        INFO,
        "log [committed=%d, applied=%d, applying=%d, unstable.offset=%d, "
        "unstable.offsetInProgress=%d, len(unstable.Entries)=%d] starts to restore snapshot "
        "[index: %d, term: %d]",
        *(node.commit, node.applied, node.applying.index, unstable.offset, unstable.in_progress),
        *(node.log.last_index + 1 - unstable.offset, snapshot.index, snapshot.term),
    )
    restored = restore_roster(configuration, snapshot.index)
    node = evolve(
        node,
        log=Log((), snapshot.index, snapshot.term),
        unstable=Unstable(next_index, next_index, snapshot),
        commit=snapshot.index,
        configuration=configuration,
        progress=restored.progress,
    )
    node = log_line(
        node, INFO, "%x switched to configuration %s", node.id, configuration.sentence()
    )
    return _log_snapshot_event(node, "restored snapshot", snapshot)


def _log_snapshot_event(node: Node, event: str, snapshot: Snapshot) -> Node:
    return log_line(
        node,
        INFO,
        f"%x [commit: %d, lastindex: %d, lastterm: %d] {event} [index: %d, term: %d]",
        *(node.id, node.commit, node.log.last_index, node.log.last_term),
        *(snapshot.index, snapshot.term),
    )


def receive_snapshot_status(node: Node, message: Message) -> Node:
    """Handle a MsgSnapStatus: the application reports that a snapshot arrived or was lost."""
    progress: Progress | None = node.progress.get(message.source)
    if progress is None or progress.state is not ProgressState.SNAPSHOT:
        return node
    if message.reject:
        # The snapshot was lost: probe from the match index, not from the snapshot's index.
        progress = evolve(progress, pending_snapshot=0)
    progress = become_probe(progress)
    node = log_line(
        node,
        DEBUG,
        f"%x snapshot {'failed' if message.reject else 'succeeded'}, "
        "resumed sending replication messages to %x [%s]",
        *(node.id, message.source, progress.sentence(*node.config.inflight_limits)),
    )
    # The follower's next MsgAppResp or MsgHeartbeatResp resumes replication.
    progress = evolve(progress, paused=True)
    return evolve(node, progress=node.progress.set(message.source, progress))


def stable_snapshot_to(node: Node, index: Index) -> Node:
    """Record that the received snapshot at ``index`` is on disk."""
    snapshot = node.unstable.snapshot
    if snapshot is None or snapshot.index != index:
        return node
    unstable = evolve(node.unstable, snapshot=None, snapshot_in_progress=False)
    return evolve(node, unstable=unstable)


def compact(node: Node, snapshot: Snapshot, upto: Index) -> Node:
    """Record the application's saved ``snapshot`` and discard applied entries up to ``upto``."""
    log = node.log.compact(min(upto, node.applied, node.unstable.offset - 1))
    return evolve(node, log=log, snapshot=snapshot)
