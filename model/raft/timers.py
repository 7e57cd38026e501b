"""Election and heartbeat timers (etcd-io/raft ``tickElection``, ``tickHeartbeat``)."""

from __future__ import annotations

from wavetank.model.evolve import evolve
from wavetank.model.raft.election import CampaignType, hup, is_promotable
from wavetank.model.raft.logger import WARN
from wavetank.model.raft.node import NO_MEMBER, Node, Role, log_line
from wavetank.model.raft.quorum import joint_has_quorum
from wavetank.model.raft.replication import broadcast_heartbeat
from wavetank.model.raft.roles import become_follower
from wavetank.model.raft.transfer import abort_transfer


def campaign(node: Node) -> Node:
    """Start an election, or a pre-election if PreVote is enabled."""
    return hup(node, CampaignType.PRE_ELECTION if node.config.pre_vote else CampaignType.ELECTION)


def fire_election_timer(node: Node) -> Node:
    """Fire the election timer immediately (section 5.2)."""
    return campaign(evolve(node, election_elapsed=0))


def tick(node: Node) -> Node:
    """Advance the node's clock by one tick."""
    if node.role is Role.LEADER:
        return _tick_leader(node)
    node = evolve(node, election_elapsed=node.election_elapsed + 1)
    if node.election_elapsed >= node.timeout and is_promotable(node):
        return fire_election_timer(node)
    return node


def _tick_leader(node: Node) -> Node:
    config = node.config
    node = evolve(
        node,
        election_elapsed=node.election_elapsed + 1,
        heartbeat_elapsed=node.heartbeat_elapsed + 1,
    )
    if node.election_elapsed >= config.election_timeout:
        node = evolve(node, election_elapsed=0)
        if config.check_quorum:
            node = check_quorum(node)
        if node.role is Role.LEADER:
            node = abort_transfer(node)  # the transfer timed out
    if node.role is Role.LEADER and node.heartbeat_elapsed >= config.heartbeat_timeout:
        node = broadcast_heartbeat(evolve(node, heartbeat_elapsed=0))
    return node


def check_quorum(node: Node) -> Node:
    """Step down unless a quorum has been active since the last check."""
    active = [peer for peer, each in node.progress.items() if each.active or peer == node.id]
    if not joint_has_quorum(node.configuration, active):
        template = "%x stepped down to follower since quorum is not active"
        node = become_follower(log_line(node, WARN, template, node.id), node.term, NO_MEMBER)
    progress = node.progress
    for peer, each in node.progress.items():
        if peer != node.id and each.active:
            progress = progress.set(peer, evolve(each, active=False))
    return evolve(node, progress=progress)
