"""Section 5.1 and 5.3: what becomes of the commands of clients."""

from tests.model.raft.paper.vocabulary import (
    Group,
    ack,
    disk_with_terms,
    follower,
    leader,
    leader_acked_by,
    only_message,
)
from wavetank.model.raft.log import Entry
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import Role


def test_5_3_follower_forwards_a_proposal_to_the_leader() -> None:
    """Section 5.1: commands that reach a follower go to the leader (etcd: forwarded)."""
    made = follower(disk_with_terms((1,)), leader=3)
    assert made.accepts("x")
    message = only_message(made.settles())
    assert (message.type, message.source, message.target) == (MessageType.PROP, 1, 3)
    assert message.entries == (Entry(0, 0, "x"),), "term and index are for the leader to say"
    assert made.node.log.last_index == 1


def test_5_3_a_forwarded_command_is_appended_like_any_other() -> None:
    """Section 5.1: whoever it came through, the leader makes it an entry of its term."""
    group = Group({id: disk_with_terms((1,)) for id in (1, 2, 3)})
    group.elect(1)
    group.sends(group[3].proposes("x"))
    group.deliver()
    for id in (1, 2, 3):
        assert [entry.data for entry in group[id].node.log.entries] == ["1.1", "", "x"]
        assert group[id].applied[-1].data == "x"


def test_5_3_proposal_forwarding_can_be_disabled() -> None:
    """Section 5.1 (etcd: disable_proposal_forwarding)."""
    made = follower(disk_with_terms((1,)), disable_proposal_forwarding=True)
    assert not made.accepts("x")
    assert made.settles() == []


def test_5_3_without_a_leader_a_command_is_dropped() -> None:
    """Section 5.1: there is nobody to pass it on to."""
    made = follower(disk_with_terms((1,)))
    made.receives(Message(MessageType.HEARTBEAT_RESP, 3, 1, 2))
    assert not made.accepts("x")
    assert made.settles() == []


def test_5_3_leader_limits_uncommitted_bytes() -> None:
    """Section 5.3 (etcd: max_uncommitted_size): the first always fits, then up to the limit."""
    made = leader_acked_by(2, of=disk_with_terms((1,)), max_uncommitted_size=5)
    assert made.accepts("1234567")
    assert not made.accepts("8")
    assert made.accepts("")
    made.settles()
    made.receives(ack(2, 2, 4))
    assert made.accepts("123")
    assert made.accepts("45")
    assert not made.accepts("6")
    assert (made.node.log.last_index, made.node.role) == (6, Role.LEADER)


def test_5_3_only_the_first_proposal_may_exceed_max_uncommitted_size() -> None:
    """Section 5.3 (etcd: max_uncommitted_size): one byte is something, too."""
    made = leader_acked_by(2, of=disk_with_terms((1,)), max_uncommitted_size=5)
    assert made.accepts("1")
    assert not made.accepts("23456")
    assert made.accepts("2345")
    assert not made.accepts("6")


def test_5_3_applying_entries_reduces_the_uncommitted_size() -> None:
    """Section 5.3 (etcd: max_uncommitted_size): the rest still counts."""
    made = leader_acked_by(2, of=disk_with_terms(), max_uncommitted_size=5)
    assert made.accepts("123")
    assert made.accepts("45")
    made.settles()
    made.receives(ack(2, 1, 2))
    assert (made.node.applied, made.node.log.last_index) == (2, 3)
    assert made.accepts("678")
    assert not made.accepts("9")


def test_5_3_entries_of_earlier_leaders_do_not_reduce_uncommitted_size() -> None:
    """Section 5.3 (etcd: max_uncommitted_size): it was never counted, so it frees nothing."""
    made = leader(disk_with_terms((1, 1)), max_uncommitted_size=5)
    assert made.accepts("12")
    made.settles()
    made.receives(ack(2, 2, 4))
    assert made.node.applied == 4
    assert made.accepts("345")
    assert not made.accepts("678")


def test_5_3_new_leadership_resets_the_uncommitted_size() -> None:
    """Section 5.3 (etcd: max_uncommitted_size): what an earlier one had accepted is past."""
    made = leader(disk_with_terms(), max_uncommitted_size=5)
    assert made.accepts("1234567")
    assert not made.accepts("8")
    made.settles()
    made.receives(Message(MessageType.HEARTBEAT, 3, 1, 2))
    made.campaigns()
    made.receives(Message(MessageType.VOTE_RESP, 2, 1, 3))
    assert made.node.role is Role.LEADER
    assert made.accepts("1234567")


def test_5_3_forwarded_proposal_preserves_its_original_sender() -> None:
    """Section 5.1 (etcd): a follower passes on what another one has passed on to it."""
    made = follower(disk_with_terms((1,)), leader=3)
    entries = (Entry(0, 0, "x"),)
    message = only_message(made.receives(Message(MessageType.PROP, 2, 1, entries=entries)))
    assert message == Message(MessageType.PROP, 2, 3, entries=entries)
