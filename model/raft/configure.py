"""Application of a committed configuration change to a node (etcd-io/raft ``applyConfChange``)."""

from __future__ import annotations

from wavetank.model.evolve import evolve
from wavetank.model.raft.commit import maybe_commit
from wavetank.model.raft.conf_change import ConfChange
from wavetank.model.raft.logger import DEBUG, INFO
from wavetank.model.raft.membership import (
    ConfChangeRejected,
    ConfigAndProgress,
    compute_conf_change,
)
from wavetank.model.raft.node import NO_MEMBER, Node, Role, log_line
from wavetank.model.raft.proposal import propose_conf_change
from wavetank.model.raft.replication import broadcast_append, maybe_send_append
from wavetank.model.raft.roles import become_follower
from wavetank.model.raft.transfer import abort_transfer


def apply_conf_change(node: Node, asked: ConfChange) -> Node:
    """Switch the node to the configuration that results from a committed change.

    An invalid change, which can only have been accepted without validation, leaves the
    configuration unchanged.
    """
    changed = compute_conf_change(
        ConfigAndProgress(node.configuration, node.progress), asked, node.log.last_index
    )
    return (
        node if isinstance(changed, ConfChangeRejected) else switch_to_configuration(node, changed)
    )


def switch_to_configuration(node: Node, roster: ConfigAndProgress) -> Node:
    """Install a new configuration.

    A leader sends to new members immediately, and may step down if it is no longer a voter.
    """
    node = evolve(node, configuration=roster.configuration, progress=roster.progress)
    template = "%x switched to configuration %s"
    node = log_line(node, INFO, template, node.id, roster.configuration.sentence())
    if node.role is not Role.LEADER:
        return node
    if node.id not in node.progress or node.is_learner:
        if node.config.step_down_on_removal:
            return become_follower(node, node.term, NO_MEMBER)
        return node
    committed = maybe_commit(node)
    if committed is not node:
        node = broadcast_append(committed)
    else:
        for peer in node.progress:
            if peer != node.id:
                node, _ = maybe_send_append(node, peer, even_empty=False)
    if node.transferee not in (NO_MEMBER, *node.configuration.all_voters()):
        node = abort_transfer(node)
    return node


def should_auto_leave_joint(node: Node) -> bool:
    """Return whether this leader should propose leaving the joint configuration.

    This includes a leader elected while the configuration was joint: its ``pending_conf_index`` is
    the end of its log at the election, which it has applied by the time of this check.
    """
    return (
        node.configuration.auto_leave
        and node.role is Role.LEADER
        and node.applied >= node.pending_conf_index
    )


def leave_joint_if_due(node: Node) -> Node:
    """Propose leaving an auto-leave joint configuration once the leader has applied it."""
    if not should_auto_leave_joint(node):
        return node
    node, accepted = propose_conf_change(node, ConfChange())
    configuration_text = node.configuration.sentence()
    if not accepted:
        template = (
            "not initiating automatic transition out of joint configuration %s: "
            "raft proposal dropped"
        )
        return log_line(node, DEBUG, template, configuration_text)
    template = "initiating automatic transition out of joint configuration %s"
    return log_line(node, INFO, template, configuration_text)
