"""Handing leadership over to a follower to which nothing may be sent just now (``raft.go``)."""

from tests.model.raft.node.driving import (
    BOOTSTRAP,
    ack,
    after_messages,
    clear_notes,
    drain_readies,
    leader_node,
    log_lines,
    sent_to,
)
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.proposal import propose
from wavetank.model.raft.timers import tick

TO_2 = Message(MessageType.TRANSFER_LEADER, 2, 1)


def test_up_to_date_target_gets_timeout_now_immediately() -> None:
    node = after_messages(leader_node(), TO_2)
    assert len(sent_to(node, 2, MessageType.TIMEOUT_NOW)) == 1
    assert log_lines(node) == [
        "INFO 1 [term 2] starts to transfer leadership to 2",
        "INFO 1 sends MsgTimeoutNow to 2 immediately as 2 already has up-to-date log",
    ]


def test_paused_target_is_sent_nothing_until_it_responds() -> None:
    node = after_messages(leader_node(), Message(MessageType.UNREACHABLE, 2, 1))
    node, _ = drain_readies(propose(node, "x")[0])
    assert node.progress[2].is_paused, "one probe is on its way"
    node = after_messages(node, TO_2)
    assert node.outbox == ()
    node = after_messages(node, Message(MessageType.HEARTBEAT_RESP, 2, 1, 2))
    assert len(sent_to(node, 2, MessageType.APP)) == 1
    node = after_messages(clear_notes(node), ack(2, BOOTSTRAP + 2))
    assert "INFO 1 sent MsgTimeoutNow to 2 after received MsgAppResp" in log_lines(node)


def test_new_transfer_replaces_the_first_and_a_repeat_is_ignored() -> None:
    node = clear_notes(after_messages(leader_node(), TO_2))
    assert log_lines(after_messages(node, TO_2)) == [
        "INFO 1 [term 2] transfer leadership to 2 is in progress, ignores request to same node 2"
    ]
    node = after_messages(node, Message(MessageType.TRANSFER_LEADER, 3, 1))
    assert node.transferee == 3
    assert log_lines(node)[:2] == [
        "INFO 1 [term 2] abort previous transferring leadership to 2",
        "INFO 1 [term 2] starts to transfer leadership to 3",
    ]
    node = after_messages(clear_notes(node), Message(MessageType.TRANSFER_LEADER, 1, 1))
    assert node.transferee == 0, "who hands over to itself keeps the lead"
    assert (
        log_lines(node)[-1] == "DEBUG 1 is already leader. Ignored transferring leadership to self"
    )


def test_proposals_are_dropped_until_the_transfer_times_out() -> None:
    node = clear_notes(after_messages(leader_node(), TO_2))
    node, accepted = propose(node, "x")
    assert not accepted
    assert log_lines(node) == [
        "DEBUG 1 [term 2] transfer leadership to 2 is in progress; dropping proposal"
    ]
    for _ in range(node.config.election_timeout):
        node = tick(node)
    assert propose(node, "x")[1]
