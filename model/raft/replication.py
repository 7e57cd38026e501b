"""Log replication (Raft paper, section 5.3; etcd-io/raft ``raft.go``, ``design.md``)."""

from __future__ import annotations

from wavetank.model.evolve import evolve
from wavetank.model.raft.commit import commit_to
from wavetank.model.raft.log import (
    Entry,
    Log,
    find_conflict_by_term,
    first_conflict_position,
    limit_size,
    payload_size,
)
from wavetank.model.raft.logger import DEBUG, INFO, WARN
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import Node, Unstable, log_line, send
from wavetank.model.raft.progress import Progress, ProgressState, sent_commit, sent_entries
from wavetank.model.raft.snapshot import send_snapshot
from wavetank.model.semantic_types import Index, MemberId, Term


def exceeds_uncommitted_size(node: Node, size: int) -> bool:
    """Return whether ``size`` more bytes would exceed the leader's uncommitted size limit.

    The first proposal always fits. So do entries without payload: a new leader's empty entry, and
    the change that leaves a joint configuration.
    """
    limit = node.config.max_uncommitted_size
    used = node.uncommitted_size
    return limit is not None and used > 0 and size > 0 and used + size > limit


def append_entries(node: Node, entries: tuple[Entry, ...]) -> Node | None:
    """Append entries to the leader's log, and queue its self-acknowledgement for after the write.

    This assigns each entry its term and index. Return None, without logging, if the uncommitted
    size limit would be exceeded.
    """
    last = node.log.last_index
    new_entries = tuple(
        Entry(node.term, last + number, entry.data, entry.change)
        for number, entry in enumerate(entries, start=1)
    )
    size = sum(payload_size(entry) for entry in new_entries)
    if exceeds_uncommitted_size(node, size):
        return None
    log = node.log.append(*new_entries)
    self_ack = Message(MessageType.APP_RESP, node.id, node.id, node.term, index=log.last_index)
    return evolve(
        node,
        log=log,
        uncommitted_size=node.uncommitted_size + size,
        after_append=(*node.after_append, self_ack),
    )


def log_uncommitted_limit_drop(node: Node) -> Node:
    """Log that a proposal is dropped because of the uncommitted size limit."""
    return log_line(
        node,
        WARN,
        "%x appending new entries to log would exceed uncommitted entry size limit; "
        "dropping proposal",
        node.id,
    )


def broadcast_append(node: Node) -> Node:
    """Send each unpaused follower a MsgApp with its missing entries, or just the commit index."""
    for peer in node.progress:
        if peer != node.id:
            node = send_append(node, peer)
    return node


def send_append(node: Node, peer: MemberId) -> Node:
    """Send ``peer`` a MsgApp, even an empty one, unless replication to it is paused."""
    return maybe_send_append(node, peer, even_empty=True)[0]


def entries_to_send(node: Node, progress: Progress) -> tuple[Entry, ...]:
    """Return the entries for the next MsgApp; none if the in-flight limit has been reached."""
    config = node.config
    if progress.state is ProgressState.REPLICATE and progress.is_full(*config.inflight_limits):
        return ()
    last = node.log.last_index
    if config.entries_max is not None:
        last = min(last, progress.next - 1 + config.entries_max)
    return limit_size(node.log.between(progress.next - 1, last), config.max_size_per_msg)


def maybe_send_append(node: Node, peer: MemberId, *, even_empty: bool) -> tuple[Node, bool]:
    """Send a MsgApp, or a snapshot if the entries are compacted. Also return whether it was
    sent.
    """
    progress: Progress = node.progress[peer]
    if progress.is_paused:
        return node, False
    previous = progress.next - 1
    previous_term = node.log.term_at(previous)
    if previous_term is None:
        return send_snapshot(node, peer, progress)
    entries = entries_to_send(node, progress)
    if not entries and not even_empty:
        return node, False
    message = Message(
        MessageType.APP,
        node.id,
        peer,
        node.term,
        previous_term,
        previous,
        entries,
        node.commit,
    )
    progress = sent_entries(
        progress,
        len(entries),
        sum(payload_size(entry) for entry in entries),
        node.commit,
        node.config.inflight_limits,
    )
    progresses = node.progress.set(peer, progress)
    return evolve(node, progress=progresses, outbox=(*node.outbox, message)), True


def receive_append(node: Node, message: Message) -> Node:
    """Handle a MsgApp: append if the preceding entry matches, else reject with a hint (figure
    2).
    """
    if message.index < node.commit:
        return _queue_append_response(node, message.source, node.commit)
    log = node.log
    if log.term_at(message.index) == message.log_term:
        node = truncate_and_append(node, message.entries)
        last_new = message.index + len(message.entries)
        node = commit_to(node, min(message.commit, last_new))
        return _queue_append_response(node, message.source, last_new)
    node = log_line(
        node,
        DEBUG,
        "%x [logterm: %d, index: %d] rejected MsgApp [logterm: %d, index: %d] from %x",
        *(node.id, log.term_at(message.index) or 0, message.index),
        *(message.log_term, message.index, message.source),
    )
    hint, hint_term = rejection_hint(log, message)
    return send(
        node,
        Message(
            MessageType.APP_RESP,
            node.id,
            message.source,
            node.term,
            hint_term,
            message.index,
            reject=True,
            reject_hint=hint,
        ),
    )


def rejection_hint(log: Log, message: Message) -> tuple[Index, Term]:
    """Return the index at which this log may match the leader's, and the local term there."""
    return find_conflict_by_term(log, min(message.index, log.last_index), message.log_term)


def truncate_and_append(node: Node, entries: tuple[Entry, ...]) -> Node:
    """Append ``entries``, which follow a matching entry, replacing any conflicting suffix.

    Entries already in the log are kept, as are those after them: a delayed message must not
    truncate a newer suffix (figure 2, AppendEntries, steps 3 and 4). Committed entries are never
    replaced.
    """
    position = first_conflict_position(node.log, entries)
    if position is None:
        return node
    new_entries = entries[position:]
    first = new_entries[0].index
    log = node.log
    if first > log.last_index:
        return evolve(node, log=log.append(*new_entries))
    node = log_line(
        node,
        INFO,
        "found conflict at index %d [existing term: %d, conflicting term: %d]",
        *(first, log.term_at(first) or 0, new_entries[0].term),
    )
    unstable = node.unstable
    if first <= unstable.offset:
        node = log_line(node, INFO, "replace the unstable entries from index %d", first)
        unstable = evolve(unstable, offset=first, in_progress=first)
    else:
        node = log_line(node, INFO, "truncate the unstable entries before index %d", first)
        unstable = evolve(unstable, in_progress=min(unstable.in_progress, first))
    return evolve(node, log=log.overwritten(new_entries), unstable=unstable)


def _queue_append_response(node: Node, leader: MemberId, index: Index) -> Node:
    response = Message(MessageType.APP_RESP, node.id, leader, node.term, index=index)
    return evolve(node, after_append=(*node.after_append, response))


def heartbeat_commit(match: Index, commit: Index) -> Index:
    """Return the commit index for a heartbeat, capped at the follower's match index.

    Beyond that index, the follower's log may diverge from the leader's (etcd-io/raft
    ``sendHeartbeat``).
    """
    return min(match, commit)


def heartbeat_context(node: Node) -> str:
    """Return the number of reads confirmed once a quorum responds, or "" if no read is pending.

    Using a counter instead of the read's own context keeps reads with the same context apart
    (etcd-io/raft ``read_only.go``).
    """
    pending = node.pending_reads
    return str(node.confirmed_reads + len(pending)) if pending else ""


def broadcast_heartbeat(node: Node) -> Node:
    """Send a heartbeat to every follower. The responses confirm all pending reads."""
    context = heartbeat_context(node)
    progress = node.progress
    outbox = node.outbox
    for peer, peer_progress in node.progress.items():
        if peer != node.id:
            commit = heartbeat_commit(peer_progress.match, node.commit)
            message = Message(
                MessageType.HEARTBEAT, node.id, peer, node.term, commit=commit, context=context
            )
            outbox = (*outbox, message)
            progress = progress.set(peer, sent_commit(peer_progress, commit))
    return evolve(node, outbox=outbox, progress=progress)


def receive_heartbeat(node: Node, message: Message) -> Node:
    """Handle a MsgHeartbeat: advance the commit index and respond."""
    return send(
        commit_to(node, message.commit),
        Message(
            MessageType.HEARTBEAT_RESP,
            node.id,
            message.source,
            node.term,
            context=message.context,
        ),
    )


def stable_to(node: Node, term: Term, index: Index) -> Node:
    """Record that the log is on disk up to ``index``, whose entry had ``term`` when written.

    The report is ignored if that entry has since been overwritten, because the new one is not on
    disk.
    """
    unstable = node.unstable
    log_term = node.log.term_at(index)
    if index < unstable.offset or log_term is None:
        snapshot = unstable.snapshot
        if snapshot is not None and snapshot.index == index:
            template = "entry at index %d matched unstable snapshot; ignoring"
        else:
            template = "entry at index %d missing from unstable log; ignoring"
        return log_line(node, INFO, template, index)
    if not is_persisted_entry_current(log_term, term):
        return log_line(
            node,
            INFO,
            "entry at (index,term)=(%d,%d) mismatched with entry at (%d,%d) in unstable log; "
            "ignoring",
            *(index, term, index, log_term),
        )
    following = index + 1
    new_unstable = Unstable(
        following,
        max(unstable.in_progress, following),
        unstable.snapshot,
        unstable.snapshot_in_progress,
    )
    return evolve(node, unstable=new_unstable)


def is_persisted_entry_current(ours: Term, acknowledged: Term) -> bool:
    """Return whether the persisted entry is still the one in the log, by comparing their terms."""
    return ours == acknowledged
