"""Dissertation, section 3.10: leadership transfer."""

import pytest

from tests.model.raft.paper.vocabulary import (
    REMOVE,
    Group,
    Member,
    ack,
    candidate,
    conf_change,
    disk_with_terms,
    follower,
    heartbeat,
    heartbeat_response,
    leader,
    leader_acked_by,
    member,
    messages_of_type,
    messages_to,
    only_message,
)
from wavetank.model.raft.message import CAMPAIGN_TRANSFER, Message, MessageType
from wavetank.model.raft.node import ReadOnlyOption, Role

TIMEOUT_NOW = Message(MessageType.TIMEOUT_NOW, 1, 2, 2)


def transfer_leader_message(to_: int) -> Message:
    return Message(MessageType.TRANSFER_LEADER, to_, 1)


def transferring_leader(**config) -> Member:
    """A leader that is about to hand over to 2, which lacks 3 and 4."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)), **config)
    made.proposes("x", "y")
    made.receives(transfer_leader_message(2))
    return made


def test_3_10_step_1_proposals_are_dropped_during_a_transfer() -> None:
    """Dissertation, 3.10, step 1: the prior leader stops accepting new requests."""
    made = transferring_leader()
    assert not made.accepts("z")
    assert made.node.log.last_index == 4


def test_3_10_step_2_target_is_caught_up_first() -> None:
    """Dissertation, 3.10, step 2: it is sent what it lacks, by ordinary replication."""
    made = leader(disk_with_terms((1, 1)))
    made.receives(heartbeat_response(2, 2))
    made.receives(transfer_leader_message(2))
    assert made.node.transferee == 2
    sent = made.receives(heartbeat_response(2, 2))
    assert [m.type for m in sent] == [MessageType.APP], "no MsgTimeoutNow until it catches up"


def test_3_10_step_2_missing_entries_are_sent_to_the_target_at_once() -> None:
    """Dissertation, 3.10, step 2: if nothing is on its way to it."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    made.proposes("x")
    made.receives(Message(MessageType.UNREACHABLE, 2, 1))
    message = only_message(made.receives(transfer_leader_message(2)))
    assert (message.type, message.target, message.index) == (MessageType.APP, 2, 2)
    assert [entry.index for entry in message.entries] == [3]


@pytest.mark.parametrize(("index", "expected"), [(2, False), (3, False), (4, True)])
def test_3_10_step_3_timeout_now_waits_until_the_target_is_caught_up(
    index: int, expected: bool
) -> None:
    """Dissertation, 3.10, step 3: TimeoutNow when its log matches the leader's, not before."""
    made = transferring_leader()
    sent = messages_of_type(MessageType.TIMEOUT_NOW, made.receives(ack(2, 2, index)))
    assert sent == ([TIMEOUT_NOW] if expected else [])


def test_3_10_step_3_caught_up_target_gets_timeout_now_at_once() -> None:
    """Dissertation, 3.10, step 3: no replication is needed."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    assert made.receives(transfer_leader_message(2)) == [TIMEOUT_NOW]
    assert made.node.transferee == 2


def test_3_10_step_3_timeout_now_is_sent_once() -> None:
    """Dissertation, 3.10, step 3: an acknowledgement that arrives twice does not repeat it."""
    made = transferring_leader()
    assert messages_of_type(MessageType.TIMEOUT_NOW, made.receives(ack(2, 2, 4))) == [TIMEOUT_NOW]
    assert made.receives(ack(2, 2, 4)) == []


def test_3_10_only_the_target_gets_timeout_now() -> None:
    """Dissertation, 3.10: the target, and nobody else, is to stand."""
    made = transferring_leader()
    assert messages_of_type(MessageType.TIMEOUT_NOW, made.receives(ack(3, 2, 4))) == []


@pytest.mark.parametrize("config", [{}, {"pre_vote": True}, {"check_quorum": True}])
def test_3_10_target_campaigns_immediately(config: dict[str, bool]) -> None:
    """Dissertation, 3.10: as if its timer had fired; it says so (and asks no PreVote before)."""
    made = follower(disk_with_terms((1, 1), term=2), leader=2, **config)
    sent = made.receives(Message(MessageType.TIMEOUT_NOW, 2, 1, 2))
    assert sent == [
        Message(MessageType.VOTE, 1, peer, 3, 1, 2, context=CAMPAIGN_TRANSFER) for peer in (2, 3)
    ]
    assert (made.node.role, made.node.term) == (Role.CANDIDATE, 3)


def test_3_10_ordinary_campaign_does_not_set_the_transfer_flag() -> None:
    """Dissertation, 3.10 with 4.2.3: the flag is for transfers only."""
    made = member(disk_with_terms((1,)))
    assert {message.context for message in made.campaigns()} == {""}


def test_3_10_transfer_succeeds_despite_the_leader_lease() -> None:
    """Dissertation, 3.10: the target wins against followers that hear their leader."""
    group = Group({id: disk_with_terms((1,)) for id in (1, 2, 3)}, check_quorum=True, pre_vote=True)
    group.elect(1)
    group.sends(group[1].receives(transfer_leader_message(3)))
    group.deliver()
    assert group.leaders() == [3]
    assert [group[id].node.leader for id in (1, 2, 3)] == [3, 3, 3]
    assert [group[id].node.term for id in (1, 2, 3)] == [3, 3, 3]


def test_3_10_transfer_is_aborted_after_an_election_timeout() -> None:
    """Dissertation, 3.10: after that the leader resumes accepting commands, not before."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)), election_timeout=10)
    made.ticks(7)
    made.receives(transfer_leader_message(2))
    made.ticks(9)
    assert not made.accepts("x")
    made.ticks(1)
    assert (made.node.transferee, made.node.role) == (0, Role.LEADER)
    assert made.accepts("x")


def test_3_10_repeated_request_does_not_extend_the_transfer() -> None:
    """Dissertation, 3.10 (etcd): a second request for the same target is ignored."""
    made = transferring_leader()
    made.ticks(6)
    assert made.receives(transfer_leader_message(2)) == []
    assert (made.node.transferee, made.node.election_elapsed) == (2, 6)


def test_3_10_new_target_replaces_the_first() -> None:
    """Dissertation, 3.10 (etcd): the last request counts."""
    made = transferring_leader()
    made.receives(ack(3, 2, 4))
    sent = made.receives(transfer_leader_message(3))
    assert [(m.type, m.target) for m in sent] == [(MessageType.TIMEOUT_NOW, 3)]
    assert made.node.transferee == 3
    assert messages_of_type(MessageType.TIMEOUT_NOW, made.receives(ack(2, 2, 4))) == []


def test_3_10_transfer_to_self_only_aborts_a_pending_transfer() -> None:
    """Dissertation, 3.10 (etcd): it only ends a transfer to somebody else."""
    made = transferring_leader()
    assert made.receives(transfer_leader_message(1)) == []
    assert (made.node.transferee, made.node.role) == (0, Role.LEADER)


@pytest.mark.parametrize("target", [4, 9])
def test_3_10_learner_or_non_member_cannot_be_the_target(target: int) -> None:
    """Dissertation, 3.10: neither a learner nor a stranger is a target."""
    made = leader_acked_by(2, 3, 4, of=disk_with_terms((1,), learners=(4,)))
    assert made.receives(transfer_leader_message(target)) == []
    assert made.node.transferee == 0


def test_3_10_removing_the_target_aborts_the_transfer() -> None:
    """Dissertation, 3.10 (etcd): the transfer ends with the change of the configuration."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    made.changes(conf_change((REMOVE, 2)))
    made.receives(transfer_leader_message(2))
    made.receives(ack(3, 2, 3))
    assert (made.node.transferee, made.node.configuration.voters) == (0, (1, 3))


def test_3_10_unrelated_conf_change_does_not_abort_the_transfer() -> None:
    """Dissertation, 3.10: a change that concerns others does not end the transfer."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    made.changes(conf_change((REMOVE, 3)))
    made.receives(transfer_leader_message(2))
    made.receives(ack(2, 2, 3))
    assert (made.node.transferee, made.node.configuration.voters) == (2, (1, 2))


def test_3_10_losing_leadership_aborts_the_transfer() -> None:
    """Dissertation, 3.10: the transfer ends with the leadership."""
    made = transferring_leader()
    made.receives(heartbeat(3, source=3))
    assert (made.node.transferee, made.node.role) == (0, Role.FOLLOWER)


def test_3_10_follower_forwards_a_transfer_request_to_its_leader() -> None:
    """Dissertation, 3.10 (etcd): wherever it is asked, the leader has to do it."""
    made = follower(disk_with_terms((1,)), leader=3)
    message = only_message(made.receives(transfer_leader_message(1)))
    assert message == Message(MessageType.TRANSFER_LEADER, 1, 3, term=1)
    assert made.crashes().receives(transfer_leader_message(1)) == [], "nobody to pass it on to"


def test_3_10_candidate_ignores_timeout_now() -> None:
    """Dissertation, 3.10: TimeoutNow is for followers."""
    made = candidate(disk_with_terms((1,)))
    before = made.node
    assert made.receives(Message(MessageType.TIMEOUT_NOW, 2, 1, 2)) == []
    assert made.node == before


def test_3_10_leader_ignores_timeout_now() -> None:
    """Dissertation, 3.10: nor does a leader, whoever sent it."""
    made = leader(disk_with_terms((1,)))
    before = made.node
    assert made.receives(Message(MessageType.TIMEOUT_NOW, 2, 1, 2)) == []
    assert made.node == before


# -- forgetting a leader (etcd) ---------------------------------------------------------------

FORGET = Message(MessageType.FORGET_LEADER, 1, 1)


def test_3_10_forget_leader_lets_a_follower_vote_again() -> None:
    """Dissertation, 4.2.3 (etcd's ForgetLeader): it votes again, in the same term, for another."""
    made = follower(disk_with_terms((1,)), check_quorum=True)
    assert made.receives(FORGET) == []
    node = made.node
    assert (node.leader, node.role, node.term) == (0, Role.FOLLOWER, 1)
    assert (
        messages_to(3, made.receives(Message(MessageType.VOTE, 3, 1, 2, 1, 1)))[0].reject is False
    )
    assert made.receives(FORGET) == []


def test_3_10_forget_leader_is_ignored_with_lease_based_reads() -> None:
    """Dissertation, 6.4.1 (etcd): reads of the leader count on its followers' patience."""
    made = follower(disk_with_terms((1,)), check_quorum=True, read_only=ReadOnlyOption.LEASE_BASED)
    made.receives(FORGET)
    assert made.node.leader == 2


def test_3_10_leader_ignores_forget_leader() -> None:
    """Dissertation, 4.2.3 (etcd): it is its own leader, and stays that."""
    made = leader(disk_with_terms((1,)))
    before = made.node
    made.receives(FORGET)
    assert made.node == before
