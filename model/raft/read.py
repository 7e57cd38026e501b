"""Linearizable reads without a log entry: ReadIndex (dissertation, section 6.4)."""

from __future__ import annotations

from collections.abc import Collection

from wavetank.model.evolve import evolve
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.logger import INFO
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import (
    NO_MEMBER,
    Node,
    PendingRead,
    ReadOnlyOption,
    ReadState,
    Role,
    log_line,
    send,
)
from wavetank.model.raft.quorum import joint_has_quorum
from wavetank.model.raft.replication import broadcast_heartbeat
from wavetank.model.semantic_types import Index, MemberId


def may_serve_reads(node: Node) -> bool:
    """Return whether the leader has committed an entry of its own term.

    Until then, its commit index may be behind that of an earlier leader (step 1).
    """
    return node.log.term_at(node.commit) == node.term


def is_leadership_confirmed(configuration: Configuration, acks: Collection[MemberId]) -> bool:
    """Return whether a quorum has confirmed the leader since the read arrived (step 3)."""
    return joint_has_quorum(configuration, acks)


def is_singleton(configuration: Configuration) -> bool:
    """Return whether there is only one voter, so that the leader cannot have been replaced."""
    return len(configuration.voters) == 1 and not configuration.is_joint


def read_index(node: Node, context: str) -> Node:
    """Request a linearizable read, identified by ``context``, on behalf of the application."""
    message = Message(MessageType.READ_INDEX, node.id, node.id, context=context)
    if node.role is Role.LEADER:
        return receive_read_index(node, message)
    if node.role is Role.FOLLOWER:
        return forward_read_index(node, message)
    return node


def forward_read_index(node: Node, message: Message) -> Node:
    """Forward a follower's read to its leader, or drop it if no leader is known."""
    if node.leader == NO_MEMBER:
        template = "%x no leader at term %d; dropping index reading msg"
        return log_line(node, INFO, template, node.id, node.term)
    return send(node, evolve(message, target=node.leader))


def receive_read_index(node: Node, message: Message) -> Node:
    """Start a read on the leader, or postpone it until an entry of its term is committed."""
    if is_singleton(node.configuration):
        return respond_to_read_index(node, message.source, message.context, node.commit)
    if not may_serve_reads(node):
        return evolve(node, postponed_reads=(*node.postponed_reads, message))
    return start_read_index(node, message.context, message.source)


def start_read_index(node: Node, context: str, origin: MemberId) -> Node:
    """Take the commit index as the read index, and confirm leadership by heartbeat or lease."""
    if node.config.read_only is ReadOnlyOption.LEASE_BASED:
        return respond_to_read_index(node, origin, context, node.commit)
    read = PendingRead(context, node.commit, origin, (node.id,))
    return broadcast_heartbeat(evolve(node, pending_reads=(*node.pending_reads, read)))


def release_postponed_reads(node: Node) -> Node:
    """Start the postponed reads once an entry of the leader's term is committed."""
    if not node.postponed_reads or not may_serve_reads(node):
        return node
    postponed = node.postponed_reads
    node = evolve(node, postponed_reads=())
    for message in postponed:
        node = start_read_index(node, message.context, message.source)
    return node


def receive_read_confirmation(node: Node, message: Message) -> Node:
    """Count a heartbeat response as its sender's confirmation of all reads begun before it.

    Confirmations accumulate: a read's quorum can combine one member's response to its own heartbeat
    with another member's response to a later one.
    """
    if not message.context.isdigit() or node.config.read_only is not ReadOnlyOption.SAFE:
        return node
    heard = int(message.context) - node.confirmed_reads
    pending = tuple(
        _with_ack(read, message.source) if position < heard else read
        for position, read in enumerate(node.pending_reads)
    )
    done = 0
    while done < len(pending) and is_leadership_confirmed(node.configuration, pending[done].acks):
        done += 1
    node = evolve(node, pending_reads=pending[done:], confirmed_reads=node.confirmed_reads + done)
    for read in pending[:done]:
        node = respond_to_read_index(node, read.origin, read.context, read.index)
    return node


def _with_ack(read: PendingRead, member: MemberId) -> PendingRead:
    if member in read.acks:
        return read
    return evolve(read, acks=tuple(sorted((*read.acks, member))))


def respond_to_read_index(node: Node, origin: MemberId, context: str, index: Index) -> Node:
    """Return the read index to the node that requested the read."""
    if origin in (NO_MEMBER, node.id):
        return evolve(node, ready_reads=(*node.ready_reads, ReadState(context, index)))
    response = Message(
        MessageType.READ_INDEX_RESP, node.id, origin, node.term, index=index, context=context
    )
    return send(node, response)


def receive_read_index_response(node: Node, message: Message) -> Node:
    """Handle the leader's MsgReadIndexResp for a read that this node forwarded."""
    return respond_to_read_index(node, node.id, message.context, message.index)
