"""Leadership transfer (dissertation, section 3.10; etcd-io/raft ``raft.go``)."""

from __future__ import annotations

from wavetank.model.evolve import evolve
from wavetank.model.raft.election import CampaignType, hup
from wavetank.model.raft.logger import DEBUG, ERROR, INFO
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import NO_MEMBER, Node, ReadOnlyOption, Role, log_line, send
from wavetank.model.raft.progress import Progress
from wavetank.model.raft.replication import send_append
from wavetank.model.semantic_types import MemberId


def is_transferee_caught_up(node: Node, progress: Progress) -> bool:
    """Return whether the follower's log is up to date, so that it can win at once (step 2)."""
    return progress.match == node.log.last_index


def is_transferring(node: Node) -> bool:
    """Return whether a transfer is in progress, during which proposals are dropped (step 1)."""
    return node.transferee != NO_MEMBER


def send_timeout_now(node: Node, peer: MemberId) -> Node:
    """Send a MsgTimeoutNow, which makes the follower campaign immediately (step 3)."""
    return send(node, Message(MessageType.TIMEOUT_NOW, node.id, peer, node.term))


def abort_transfer(node: Node) -> Node:
    """Cancel the leadership transfer in progress, if any."""
    return evolve(node, transferee=NO_MEMBER) if node.transferee != NO_MEMBER else node


def receive_transfer(node: Node, message: Message) -> Node:
    """Handle a MsgTransferLeader: start transferring leadership to the sender, a member."""
    peer = message.source
    progress: Progress = node.progress[peer]
    if progress.learner:
        return log_line(node, DEBUG, "%x is learner. Ignored transferring leadership", node.id)
    previous_transferee = node.transferee
    if previous_transferee == peer:
        return log_line(
            node,
            INFO,
            "%x [term %d] transfer leadership to %x is in progress, "
            "ignores request to same node %x",
            *(node.id, node.term, peer, peer),
        )
    if previous_transferee != NO_MEMBER:
        template = "%x [term %d] abort previous transferring leadership to %x"
        node = log_line(
            abort_transfer(node), INFO, template, node.id, node.term, previous_transferee
        )
    if peer == node.id:
        template = "%x is already leader. Ignored transferring leadership to self"
        return log_line(node, DEBUG, template, node.id)
    template = "%x [term %d] starts to transfer leadership to %x"
    node = log_line(node, INFO, template, node.id, node.term, peer)
    # The transfer must finish within one election timeout.
    node = evolve(node, election_elapsed=0, transferee=peer)
    if is_transferee_caught_up(node, progress):
        template = "%x sends MsgTimeoutNow to %x immediately as %x already has up-to-date log"
        return log_line(send_timeout_now(node, peer), INFO, template, node.id, peer, peer)
    return send_append(node, peer)  # if paused, the peer's next response resumes replication


def forward_transfer(node: Node, message: Message) -> Node:
    """Forward a follower's transfer request to its leader."""
    if node.leader == NO_MEMBER:
        template = "%x no leader at term %d; dropping leader transfer msg"
        return log_line(node, INFO, template, node.id, node.term)
    return send(node, evolve(message, target=node.leader, term=node.term))


def receive_timeout_now(node: Node, message: Message) -> Node:
    """Handle a MsgTimeoutNow: campaign at once, skipping PreVote since the leader requested it."""
    node = log_line(
        node,
        INFO,
        "%x [term %d] received MsgTimeoutNow from %x and starts an election to get leadership.",
        *(node.id, node.term, message.source),
    )
    return hup(node, CampaignType.TRANSFER)


def ignore_timeout_now(node: Node, message: Message) -> Node:
    """Ignore a MsgTimeoutNow on a node that is already campaigning."""
    return log_line(
        node,
        DEBUG,
        "%x [term %d state %s] ignored MsgTimeoutNow from %x",
        *(node.id, node.term, role_display_name(node.role), message.source),
    )


def role_display_name(role: Role) -> str:
    """Return etcd's name for a role, for example ``StatePreCandidate``."""
    return "State" + "".join(word.capitalize() for word in role.value.split("-"))


def forget_leader(node: Node) -> Node:
    """Make a follower forget its leader, so that it may vote for another node in this term."""
    if node.config.read_only is ReadOnlyOption.LEASE_BASED:
        return log_line(node, ERROR, "ignoring MsgForgetLeader due to ReadOnlyLeaseBased")
    if node.leader == NO_MEMBER:
        return node
    template = "%x forgetting leader %x at term %d"
    node = log_line(node, INFO, template, node.id, node.leader, node.term)
    return evolve(node, leader=NO_MEMBER)
