"""A candidate whose configuration changes while it stands (``raft.go``, campaign)."""

from tests.model.raft.node.driving import (
    after_messages,
    clear_notes,
    drain_readies,
    log_lines,
    new_node,
)
from wavetank.model.raft.conf_change import ChangeType, ConfChange, ConfChangeSingle
from wavetank.model.raft.configure import apply_conf_change
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import Role

REMOVE_1 = ConfChange((ConfChangeSingle(ChangeType.REMOVE_NODE, 1),))
HUP = Message(MessageType.HUP, 1, 1)


def vote_granted(kind: MessageType, source: int, term: int) -> Message:
    return Message(kind, source, 1, term)


def test_removed_pre_candidate_still_campaigns_and_logs_a_warning() -> None:
    node, _ = drain_readies(after_messages(new_node(pre_vote=True), HUP))
    node = clear_notes(apply_conf_change(node, REMOVE_1))
    for voter in (2, 3):
        node = after_messages(node, vote_granted(MessageType.PRE_VOTE_RESP, voter, 2))
    assert node.role is Role.CANDIDATE
    noted = log_lines(node)
    at = noted.index("WARN 1 is unpromotable; campaign() should have been called")
    assert noted[at + 1] == "INFO 1 became candidate at term 2"


def test_voting_pre_candidate_campaigns_without_a_warning() -> None:
    node, _ = drain_readies(after_messages(new_node(pre_vote=True), HUP))
    node = after_messages(node, vote_granted(MessageType.PRE_VOTE_RESP, 2, 2))
    assert node.role is Role.CANDIDATE
    assert not any("unpromotable" in line for line in log_lines(node))


def test_removed_member_is_not_promotable() -> None:
    node = clear_notes(apply_conf_change(new_node(), REMOVE_1))
    node = after_messages(node, HUP)
    assert node.role is Role.FOLLOWER
    assert log_lines(node) == ["WARN 1 is unpromotable and can not campaign"]
