"""What a leader hears from who is no member, and what is not meant for a leader (``raft.go``)."""

import pytest

from tests.model.raft.node.driving import after_messages, leader_node, log_lines
from wavetank.model.raft.message import Message, MessageType

OF_A_MEMBER = (
    MessageType.APP,
    MessageType.APP_RESP,
    MessageType.HEARTBEAT,
    MessageType.HEARTBEAT_RESP,
    MessageType.SNAP,
    MessageType.VOTE_RESP,
    MessageType.PRE_VOTE_RESP,
    MessageType.TIMEOUT_NOW,
    MessageType.TRANSFER_LEADER,
    MessageType.READ_INDEX_RESP,
    MessageType.UNREACHABLE,
    MessageType.SNAP_STATUS,
)


@pytest.mark.parametrize("kind", OF_A_MEMBER)
def test_message_from_a_non_member_is_only_logged(kind: MessageType) -> None:
    leader = leader_node()
    node = after_messages(leader, Message(kind, 9, 1, 2))
    assert log_lines(node) == ["DEBUG 1 no progress available for 9"]
    assert (node.progress, node.outbox, node.after_append) == (
        leader.progress,
        leader.outbox,
        leader.after_append,
    )


@pytest.mark.parametrize(
    "kind",
    [
        MessageType.VOTE_RESP,
        MessageType.PRE_VOTE_RESP,
        MessageType.TIMEOUT_NOW,
        MessageType.READ_INDEX_RESP,
        MessageType.FORGET_LEADER,
    ],
)
def test_leader_silently_ignores_messages_for_other_roles(kind: MessageType) -> None:
    leader = leader_node()
    assert after_messages(leader, Message(kind, 2, 1, 2)) == leader


def test_leader_ignores_forget_leader_from_any_sender() -> None:
    leader = leader_node()
    assert after_messages(leader, Message(MessageType.FORGET_LEADER, 9, 1)) == leader
