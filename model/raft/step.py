"""Message dispatch for a Raft node (etcd-io/raft ``raft.go``, ``Step`` and ``step*``).

Terms are compared first (Raft paper, figure 2, rules for all servers), then a handler is chosen by
role and message type. Handlers see only messages of the node's current term, except for votes,
pre-votes and local messages, which have no term.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from wavetank.model.evolve import evolve
from wavetank.model.raft.acknowledgement import (
    ignore_non_members,
    receive_append_response,
    receive_heartbeat_response,
    receive_unreachable,
)
from wavetank.model.raft.apply import applied_to, mark_entries_applied
from wavetank.model.raft.election import log_vote_decision, receive_vote, receive_vote_response
from wavetank.model.raft.logger import INFO
from wavetank.model.raft.message import CAMPAIGN_TRANSFER, Message, MessageType
from wavetank.model.raft.node import NO_MEMBER, Node, Role, log_line, send
from wavetank.model.raft.proposal import propose_entries
from wavetank.model.raft.read import (
    forward_read_index,
    receive_read_index,
    receive_read_index_response,
)
from wavetank.model.raft.replication import (
    broadcast_heartbeat,
    receive_append,
    receive_heartbeat,
    stable_to,
)
from wavetank.model.raft.roles import become_follower
from wavetank.model.raft.snapshot import (
    receive_snapshot,
    receive_snapshot_status,
    stable_snapshot_to,
)
from wavetank.model.raft.timers import campaign, check_quorum
from wavetank.model.raft.transfer import (
    forget_leader,
    forward_transfer,
    ignore_timeout_now,
    receive_timeout_now,
    receive_transfer,
)

Handler = Callable[[Node, Message], Node]

FROM_LEADER_TYPES = (MessageType.APP, MessageType.HEARTBEAT, MessageType.SNAP)
VOTE_REQUEST_TYPES = (MessageType.VOTE, MessageType.PRE_VOTE)


def step(node: Node, message: Message) -> Node:
    """Process ``message`` and return the updated node."""
    term = message.term
    if term > node.term:
        updated = handle_higher_term(node, message)
        if updated is None:
            return node if not node.config.logs else log_vote_ignored_in_lease(node, message)
        node = updated
    elif 0 < term < node.term:
        return handle_lower_term(node, message)
    handler = COMMON_HANDLERS.get(message.type) or HANDLERS_BY_ROLE[node.role].get(message.type)
    return node if handler is None else handler(node, message)


def is_in_leader_lease(node: Node) -> bool:
    """Return whether the node heard from a leader recently enough to ignore vote requests."""
    config = node.config
    return (
        config.check_quorum
        and node.leader != NO_MEMBER
        and node.election_elapsed < config.election_timeout
    )


def handle_higher_term(node: Node, message: Message) -> Node | None:
    """Handle a message's higher term, usually by adopting it. Return None to ignore the message.

    A vote request for a leadership transfer bypasses the lease, because the leader initiated it.
    """
    kind = message.type
    if (
        kind in VOTE_REQUEST_TYPES
        and message.context != CAMPAIGN_TRANSFER
        and is_in_leader_lease(node)
    ):
        return None
    if kind is MessageType.PRE_VOTE:
        return node  # the sender has not entered that term yet
    if kind is MessageType.PRE_VOTE_RESP and not message.reject:
        return node  # a granted pre-vote carries this node's future term
    node = log_line(
        node,
        INFO,
        "%x [term: %d] received a %s message with higher term from %x [term: %d]",
        *(node.id, node.term, kind.value, message.source, message.term),
    )
    return become_follower(
        node, message.term, message.source if kind in FROM_LEADER_TYPES else NO_MEMBER
    )


def log_vote_ignored_in_lease(node: Node, message: Message) -> Node:
    """Log that a vote request was ignored because the lease has not expired."""
    remaining_ticks = node.config.election_timeout - node.election_elapsed
    logged = log_vote_decision(node, "ignored %s from", message)
    last = logged.notes[-1]
    template = f"{last.words}: lease is not expired (remaining ticks: %d)"
    return evolve(
        node, notes=(*node.notes, type(last)(last.level, template, (*last.values, remaining_ticks)))
    )


def handle_lower_term(node: Node, message: Message) -> Node:
    """Ignore a message from an older term, unless its sender needs a response to make progress.

    A leader deposed during a partition, or a candidate that ran ahead and rejoined, learns this
    node's term from the response. A snapshot persisted by the local disk is valid in any term, but
    persisted entries may have been overwritten since.
    """
    config = node.config
    kind = message.type
    if kind in (MessageType.APP, MessageType.HEARTBEAT) and (
        config.check_quorum or config.pre_vote
    ):
        return send(node, Message(MessageType.APP_RESP, node.id, message.source, node.term))
    if kind is MessageType.PRE_VOTE:
        node = log_vote_decision(node, "rejected %s from", message)
        response = Message(
            MessageType.PRE_VOTE_RESP, node.id, message.source, node.term, reject=True
        )
        return send(node, response)
    if kind is MessageType.STORAGE_APPEND_RESP:
        return receive_storage_append_response(node, message)
    return log_line(
        node,
        INFO,
        "%x [term: %d] ignored a %s message with lower term from %x [term: %d]",
        *(node.id, node.term, kind.value, message.source, message.term),
    )


def mark_snapshot_applied(node: Node, message: Message) -> Node:
    """Mark the snapshot in a storage response, if there is one, as persisted and applied."""
    snapshot = message.snapshot
    if snapshot is None:
        return node
    return applied_to(stable_snapshot_to(node, snapshot.index), snapshot.index, 0)


def is_storage_response_current(node: Node, message: Message) -> bool:
    """Return whether a storage response still describes the entries in the log.

    In a later term another leader may have overwritten them, and even restored them, while later
    writes are still waiting for the disk (etcd-io/raft, append ABA).
    """
    return message.term == node.term


def receive_storage_append_response(node: Node, message: Message) -> Node:
    """Handle a MsgStorageAppendResp: the append thread has finished a write."""
    if message.index and is_storage_response_current(node, message):
        node = stable_to(node, message.log_term, message.index)
    elif message.index:
        node = log_line(
            node,
            INFO,
            "%x [term: %d] ignored entry appends from a %s message with lower term [term: %d]",
            *(node.id, node.term, message.type.value, message.term),
        )
    return mark_snapshot_applied(node, message)


def receive_storage_apply_response(node: Node, message: Message) -> Node:
    """Handle a MsgStorageApplyResp: the apply thread has applied entries."""
    return mark_entries_applied(node, message.entries) if message.entries else node


def _follow_sender_then(handler: Handler) -> Handler:
    """Wrap the handler of a leader-only message so that the node first follows the sender."""

    def follow(node: Node, message: Message) -> Node:
        if node.role is Role.FOLLOWER:
            node = evolve(node, leader=message.source, election_elapsed=0)
        else:
            node = become_follower(node, message.term, message.source)
        return handler(node, message)

    return follow


def _receive_proposal(node: Node, message: Message) -> Node:
    return propose_entries(node, message.entries, message.source)[0]


# The lambdas resolve handlers at call time, so that an injected defect can replace them.
COMMON_HANDLERS: Mapping[MessageType, Handler] = {
    MessageType.HUP: lambda node, m: campaign(node),
    MessageType.VOTE: lambda node, m: receive_vote(node, m),
    MessageType.PRE_VOTE: lambda node, m: receive_vote(node, m),
    MessageType.PROP: lambda node, m: _receive_proposal(node, m),
    MessageType.STORAGE_APPEND_RESP: lambda node, m: receive_storage_append_response(node, m),
    MessageType.STORAGE_APPLY_RESP: lambda node, m: receive_storage_apply_response(node, m),
}
"""Handlers that apply in every role, by message type."""

IGNORED_BY_LEADER = (
    *FROM_LEADER_TYPES,
    MessageType.VOTE_RESP,
    MessageType.PRE_VOTE_RESP,
    MessageType.TIMEOUT_NOW,
    MessageType.READ_INDEX_RESP,
)
"""Message types that a leader ignores, apart from logging a sender that is not a member."""

LEADER_HANDLERS: Mapping[MessageType, Handler] = {
    **{kind: ignore_non_members(lambda node, m: node) for kind in IGNORED_BY_LEADER},
    MessageType.BEAT: lambda node, m: broadcast_heartbeat(node),
    MessageType.CHECK_QUORUM: lambda node, m: check_quorum(node),
    MessageType.READ_INDEX: lambda node, m: receive_read_index(node, m),
    MessageType.APP_RESP: ignore_non_members(lambda node, m: receive_append_response(node, m)),
    MessageType.HEARTBEAT_RESP: ignore_non_members(
        lambda node, m: receive_heartbeat_response(node, m)
    ),
    MessageType.SNAP_STATUS: ignore_non_members(lambda node, m: receive_snapshot_status(node, m)),
    MessageType.UNREACHABLE: ignore_non_members(lambda node, m: receive_unreachable(node, m)),
    MessageType.TRANSFER_LEADER: ignore_non_members(lambda node, m: receive_transfer(node, m)),
}

CANDIDATE_HANDLERS: Mapping[MessageType, Handler] = {
    MessageType.APP: _follow_sender_then(lambda node, m: receive_append(node, m)),
    MessageType.HEARTBEAT: _follow_sender_then(lambda node, m: receive_heartbeat(node, m)),
    MessageType.SNAP: _follow_sender_then(lambda node, m: receive_snapshot(node, m)),
    MessageType.VOTE_RESP: lambda node, m: receive_vote_response(node, m),
    MessageType.PRE_VOTE_RESP: lambda node, m: receive_vote_response(node, m),
    MessageType.TIMEOUT_NOW: lambda node, m: ignore_timeout_now(node, m),
}

FOLLOWER_HANDLERS: Mapping[MessageType, Handler] = {
    MessageType.APP: _follow_sender_then(lambda node, m: receive_append(node, m)),
    MessageType.HEARTBEAT: _follow_sender_then(lambda node, m: receive_heartbeat(node, m)),
    MessageType.SNAP: _follow_sender_then(lambda node, m: receive_snapshot(node, m)),
    MessageType.TRANSFER_LEADER: lambda node, m: forward_transfer(node, m),
    MessageType.FORGET_LEADER: lambda node, m: forget_leader(node),
    MessageType.TIMEOUT_NOW: lambda node, m: receive_timeout_now(node, m),
    MessageType.READ_INDEX: lambda node, m: forward_read_index(node, m),
    MessageType.READ_INDEX_RESP: lambda node, m: receive_read_index_response(node, m),
}

HANDLERS_BY_ROLE: Mapping[Role, Mapping[MessageType, Handler]] = {
    Role.LEADER: LEADER_HANDLERS,
    Role.CANDIDATE: CANDIDATE_HANDLERS,
    Role.PRE_CANDIDATE: CANDIDATE_HANDLERS,
    Role.FOLLOWER: FOLLOWER_HANDLERS,
}
"""Handlers by role and message type. Messages without a handler are ignored."""
