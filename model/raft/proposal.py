"""Proposals (Raft paper, section 5.3; dissertation, section 4.1 for configuration changes).

A proposal is accepted or dropped as a whole, and the result is returned to the proposer.
"""

from __future__ import annotations

from collections.abc import Hashable

from wavetank.model.evolve import evolve
from wavetank.model.raft.conf_change import ConfChange
from wavetank.model.raft.log import Entry, ExplicitEmptyData, new_proposal_entry
from wavetank.model.raft.logger import DEBUG, INFO
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import NO_MEMBER, Node, Role, log_line, send
from wavetank.model.raft.replication import (
    append_entries,
    broadcast_append,
    log_uncommitted_limit_drop,
)
from wavetank.model.raft.transfer import is_transferring
from wavetank.model.semantic_types import MemberId

ProposalResult = tuple[Node, bool]
"""The new node, and True if the proposal was accepted or forwarded, False if it was dropped."""


def propose(node: Node, data: Hashable) -> ProposalResult:
    """Propose ``data`` on behalf of the application."""
    return propose_entries(node, (new_proposal_entry(data),))


def propose_conf_change(node: Node, change: ConfChange) -> ProposalResult:
    """Propose a configuration change on behalf of the application."""
    return propose_entries(node, (new_proposal_entry(change=change),))


def propose_entries(
    node: Node, entries: tuple[Entry, ...], source: MemberId = NO_MEMBER
) -> ProposalResult:
    """Propose entries: a leader appends, a follower forwards and a candidate drops them.

    ``source`` is the id of the original proposer.
    """
    if node.role is Role.LEADER:
        return _append_proposal(node, entries)
    if node.role is not Role.FOLLOWER or node.leader == NO_MEMBER:
        template = "%x no leader at term %d; dropping proposal"
        return log_line(node, INFO, template, node.id, node.term), False
    if node.config.disable_proposal_forwarding:
        template = "%x not forwarding to leader %x at term %d; dropping proposal"
        return log_line(node, INFO, template, node.id, node.leader, node.term), False
    message = Message(MessageType.PROP, source or node.id, node.leader, entries=entries)
    return send(node, message), True


def _append_proposal(node: Node, entries: tuple[Entry, ...]) -> ProposalResult:
    if node.id not in node.progress:
        return node, False  # the leader has been removed from the configuration
    if is_transferring(node):
        template = "%x [term %d] transfer leadership to %x is in progress; dropping proposal"
        return log_line(node, DEBUG, template, node.id, node.term, node.transferee), False
    checked = list(entries)
    for position, entry in enumerate(entries):
        if entry.change is None:
            continue
        reason = conf_change_rejection_reason(node, entry.change)
        if reason and not node.config.disable_conf_change_validation:
            node = log_ignored_conf_change(node, entry.change, reason)
            checked[position] = new_proposal_entry(ExplicitEmptyData())
        else:
            node = evolve(node, pending_conf_index=node.log.last_index + position + 1)
    appended = append_entries(node, tuple(checked))
    if appended is None:
        return log_uncommitted_limit_drop(node), False
    return broadcast_append(appended), True


def is_conf_change_pending(node: Node) -> bool:
    """Return whether the log may hold an unapplied configuration change (section 4.1)."""
    return node.pending_conf_index > node.applied


def conf_change_rejection_reason(node: Node, change: ConfChange) -> str:
    """Return etcd's reason for rejecting the change, or an empty string if it is allowed."""
    if is_conf_change_pending(node):
        return (
            f"possible unapplied conf change at index {node.pending_conf_index} "
            f"(applied to {node.applied})"
        )
    if node.configuration.is_joint and change.changes:
        return "must transition out of joint config first"
    if not node.configuration.is_joint and not change.changes:
        return "not in joint state; refusing empty conf change"
    return ""


CONF_CHANGE_TYPE_NAMES = {
    "v": "ConfChangeAddNode",
    "r": "ConfChangeRemoveNode",
    "u": "ConfChangeUpdateNode",
    "l": "ConfChangeAddLearnerNode",
}


def describe_conf_change(change: ConfChange) -> str:
    """Format the change as etcd logs it (``DescribeConfChange``), always in the newer format."""
    singles = (
        f"changes:{{type:{CONF_CHANGE_TYPE_NAMES[each.type.value]} node_id:{each.node}}}"
        for each in change.changes
    )
    return " ".join((f"transition:ConfChangeTransition{change.transition.value}", *singles))


def log_ignored_conf_change(node: Node, change: ConfChange, why: str) -> Node:
    """Log that a configuration change is replaced by an empty entry."""
    template = "%x ignoring conf change %s at config %s: %s"
    configuration_text = node.configuration.sentence()
    return log_line(
        node, INFO, template, node.id, describe_conf_change(change), configuration_text, why
    )
