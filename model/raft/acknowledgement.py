"""The leader's handling of follower responses (Raft paper, section 5.3; etcd-io/raft)."""

from __future__ import annotations

from collections.abc import Callable

from wavetank.model.evolve import evolve
from wavetank.model.raft.commit import maybe_commit
from wavetank.model.raft.log import find_conflict_by_term
from wavetank.model.raft.logger import DEBUG, INFO
from wavetank.model.raft.message import Message
from wavetank.model.raft.node import Node, log_line
from wavetank.model.raft.progress import (
    Progress,
    ProgressState,
    become_probe,
    become_replicate,
    free_inflights,
    maybe_decrease_to,
    maybe_update,
)
from wavetank.model.raft.read import receive_read_confirmation, release_postponed_reads
from wavetank.model.raft.replication import broadcast_append, maybe_send_append, send_append
from wavetank.model.raft.transfer import is_transferee_caught_up, send_timeout_now
from wavetank.model.semantic_types import Index, MemberId


def ignore_non_members(handler: Callable[[Node, Message], Node]) -> Callable[[Node, Message], Node]:
    """Wrap ``handler`` so that it ignores senders outside the leader's configuration."""

    def handle(node: Node, message: Message) -> Node:
        if message.source not in node.progress:
            return log_line(node, DEBUG, "%x no progress available for %x", node.id, message.source)
        return handler(node, message)

    return handle


def _with_peer_progress(node: Node, peer: MemberId, progress: Progress) -> Node:
    return evolve(node, progress=node.progress.set(peer, progress))


def log_progress(node: Node, words: str, peer: MemberId, progress: Progress) -> Node:
    """Write a debug log line that includes a follower's progress.

    ``words`` is a format string for the node's id, the peer's id and the progress.
    """
    return log_line(
        node, DEBUG, words, node.id, peer, progress.sentence(*node.config.inflight_limits)
    )


def receive_append_response(node: Node, message: Message) -> Node:
    """Handle a MsgAppResp: update the follower's progress, commit, and send more entries."""
    peer = message.source
    progress = node.progress[peer]
    if not progress.active:
        progress = evolve(progress, active=True)
    if message.reject:
        return _handle_rejected_append(node, message, progress)
    before = progress
    updated = maybe_update(progress, message.index)
    if updated is None:
        if progress.match != message.index or progress.state is not ProgressState.PROBE:
            return (
                node
                if progress is node.progress[peer]
                else _with_peer_progress(node, peer, progress)
            )
        updated = progress
    progress = updated
    if before.state is ProgressState.PROBE:
        progress = become_replicate(progress)
    elif before.state is ProgressState.REPLICATE:
        progress = free_inflights(progress, message.index)
    elif progress.match + 1 >= node.log.first_index:
        template = (
            "%x recovered from needing snapshot, resumed sending replication messages to %x [%s]"
        )
        node = log_progress(node, template, peer, progress)
        progress = become_replicate(become_probe(progress))
    node = _with_peer_progress(node, peer, progress)
    committed = maybe_commit(node)
    if committed is not node:
        node = broadcast_append(release_postponed_reads(committed))
    elif peer != node.id and progress.can_bump_commit(node.commit):
        node = send_append(node, peer)
    if peer != node.id:
        sent = True
        while sent:  # several messages may fit now
            node, sent = maybe_send_append(node, peer, even_empty=False)
    if peer == node.transferee and is_transferee_caught_up(node, progress):
        template = "%x sent MsgTimeoutNow to %x after received MsgAppResp"
        node = send_timeout_now(log_line(node, INFO, template, node.id, peer), peer)
    return node


def next_probe_index(node: Node, message: Message) -> Index:
    """Return the highest index that may match, according to the hint in a rejection."""
    if message.log_term == 0:
        return message.reject_hint
    return find_conflict_by_term(node.log, message.reject_hint, message.log_term)[0]


def _handle_rejected_append(node: Node, message: Message, progress: Progress) -> Node:
    """Handle a rejected MsgApp: retry from an earlier index, unless the rejection is stale."""
    peer = message.source
    node = log_line(
        node,
        DEBUG,
        "%x received MsgAppResp(rejected, hint: (index %d, term %d)) from %x for index %d",
        *(node.id, message.reject_hint, message.log_term, peer, message.index),
    )
    lowered = maybe_decrease_to(progress, message.index, next_probe_index(node, message))
    if lowered is None:
        return _with_peer_progress(node, peer, progress)
    node = log_progress(node, "%x decreased progress of %x to [%s]", peer, lowered)
    if lowered.state is ProgressState.REPLICATE:
        lowered = become_probe(lowered)
    return send_append(_with_peer_progress(node, peer, lowered), peer)


def receive_heartbeat_response(node: Node, message: Message) -> Node:
    """Handle a MsgHeartbeatResp: unpause the follower, send missing entries, confirm reads."""
    peer = message.source
    progress: Progress = node.progress[peer]
    if progress.paused or not progress.active:
        progress = evolve(progress, active=True, paused=False)
        node = _with_peer_progress(node, peer, progress)
    if progress.match < node.log.last_index or progress.state is ProgressState.PROBE:
        node = send_append(node, peer)
    return receive_read_confirmation(node, message)


def receive_unreachable(node: Node, message: Message) -> Node:
    """Handle a MsgUnreachable: a message was lost, so stop replicating optimistically."""
    peer = message.source
    progress: Progress = node.progress[peer]
    if progress.state is ProgressState.REPLICATE:
        progress = become_probe(progress)
        node = _with_peer_progress(node, peer, progress)
    template = "%x failed to send message to %x because it is unreachable [%s]"
    return log_progress(node, template, peer, progress)
