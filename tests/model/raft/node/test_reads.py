"""ReadIndex as etcd confirms it: by counting reads, not by their names (``read_only.go``)."""

import pytest

from tests.model.raft.node.driving import (
    BOOTSTRAP,
    VOTERS,
    ack,
    after_messages,
    leader_node,
    sent_to,
)
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import Node, ReadOnlyOption, ReadState
from wavetank.model.raft.read import read_index

FIVE = Configuration((1, 2, 3, 4, 5))
COMMITTED = BOOTSTRAP + 1


def heartbeat_response(source: int, context: str) -> Message:
    """``source`` has answered a heartbeat with this context."""
    return Message(MessageType.HEARTBEAT_RESP, source, 1, 2, context=context)


def with_pending_reads(node: Node, *contexts: str) -> Node:
    for context in contexts:
        node = read_index(node, context)
    return node


def served_reads(node: Node) -> list[str]:
    return [state.context for state in node.ready_reads]


def test_heartbeat_context_carries_the_read_count() -> None:
    node = with_pending_reads(leader_node(), "a", "b")
    assert [m.context for m in sent_to(node, 2, MessageType.HEARTBEAT)] == ["1", "2"]
    beat = after_messages(node, Message(MessageType.BEAT, 1, 1))
    assert sent_to(beat, 2, MessageType.HEARTBEAT)[-1].context == "2", "the last one that waits"


def test_read_counter_continues_after_a_confirmed_read() -> None:
    node = after_messages(with_pending_reads(leader_node(), "a"), heartbeat_response(2, "1"))
    assert node.ready_reads == (ReadState("a", COMMITTED),)
    node = with_pending_reads(node, "b")
    assert sent_to(node, 2, MessageType.HEARTBEAT)[-1].context == "2"


def test_ack_for_a_later_read_confirms_earlier_reads() -> None:
    node = after_messages(
        with_pending_reads(leader_node(), "a", "b", "c"), heartbeat_response(3, "2")
    )
    assert served_reads(node) == ["a", "b"]
    assert [read.context for read in node.pending_reads] == ["c"]


def test_acks_for_different_reads_add_up_to_a_quorum() -> None:
    node = after_messages(
        with_pending_reads(leader_node(FIVE), "a", "b"), heartbeat_response(2, "1")
    )
    assert served_reads(node) == []
    node = after_messages(node, heartbeat_response(3, "2"))
    assert served_reads(node) == ["a"], "1, 2 and 3 confirm it; only 1 and 3 confirm the second"


def test_reads_with_the_same_context_are_distinct() -> None:
    node = with_pending_reads(leader_node(), "same")
    node = after_messages(with_pending_reads(node, "same"), heartbeat_response(2, "1"))
    assert served_reads(node) == ["same"], "the answer is older than the second"
    assert len(node.pending_reads) == 1


def test_stale_ack_confirms_no_read() -> None:
    node = after_messages(with_pending_reads(leader_node(), "a"), heartbeat_response(2, "1"))
    node = after_messages(
        with_pending_reads(node, "b"), heartbeat_response(3, "1"), heartbeat_response(2, "")
    )
    assert served_reads(node) == ["a"]
    assert node.pending_reads[0].acks == (1,)


def test_read_counter_resets_with_a_new_leadership() -> None:
    node = after_messages(with_pending_reads(leader_node(), "a"), heartbeat_response(2, "1"))
    assert node.confirmed_reads == 1
    assert after_messages(node, Message(MessageType.APP, 2, 1, 3)).confirmed_reads == 0


def test_sole_voter_in_joint_config_still_waits_for_an_ack() -> None:
    """Only the single voter of a configuration that is not joint answers at once."""
    joint = Configuration((1,), (1,), (2,))
    node = with_pending_reads(leader_node(joint), "a")
    assert served_reads(node) == []
    assert served_reads(after_messages(node, heartbeat_response(2, "1"))) == ["a"], (
        "a learner's answer is occasion enough"
    )
    assert served_reads(with_pending_reads(leader_node(Configuration((1,), (), (2,))), "a")) == [
        "a"
    ]


def test_forwarded_read_response_goes_to_its_sender() -> None:
    request = Message(MessageType.READ_INDEX, 3, 1, context="a")
    node = after_messages(leader_node(), request, heartbeat_response(2, "1"))
    (response,) = sent_to(node, 3, MessageType.READ_INDEX_RESP)
    assert (response.index, response.context, response.term) == (COMMITTED, "a", 2)
    assert node.ready_reads == ()


def test_read_before_the_first_commit_of_the_term_resumes_on_commit() -> None:
    node = with_pending_reads(leader_node(committed=False), "a")
    assert node.pending_reads == ()
    node = after_messages(node, ack(2, COMMITTED))
    assert [(read.context, read.index) for read in node.pending_reads] == [("a", COMMITTED)]
    heartbeat, append = [m for m in node.outbox if m.target == 2][:2]
    assert (heartbeat.type, append.type) == (MessageType.HEARTBEAT, MessageType.APP)


@pytest.mark.parametrize("role", ["follower", "candidate"])
def test_without_a_leader_a_read_is_lost(role: str) -> None:
    node = leader_node()
    node = after_messages(node, Message(MessageType.VOTE, 2, 1, 3, 2, COMMITTED))
    if role == "candidate":
        node = after_messages(node, Message(MessageType.HUP, 1, 1))
    before = node
    after = with_pending_reads(node, "a")
    assert (after.outbox, after.ready_reads) == (before.outbox, before.ready_reads)


def test_lease_based_read_sends_no_heartbeat() -> None:
    node = with_pending_reads(
        leader_node(VOTERS, read_only=ReadOnlyOption.LEASE_BASED, check_quorum=True), "a"
    )
    assert served_reads(node) == ["a"]
    assert sent_to(node, 2, MessageType.HEARTBEAT) == []
