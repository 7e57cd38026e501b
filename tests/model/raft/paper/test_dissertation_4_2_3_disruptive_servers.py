"""Dissertation, section 4.2.3: servers that nobody leads disrupt nobody."""

import pytest

from tests.model.raft.paper.vocabulary import (
    REMOVE,
    Group,
    ack,
    append_entries,
    candidate,
    conf_change,
    disk_with_terms,
    follower,
    heartbeat,
    leader,
    leader_acked_by,
    member,
    only_message,
    request_pre_vote,
    request_vote,
)
from wavetank.model.raft.message import CAMPAIGN_TRANSFER, Message, MessageType
from wavetank.model.raft.node import Role

REQUESTS = [request_vote(9, (9, 9), source=3), request_pre_vote(9, (9, 9), source=3)]


@pytest.mark.parametrize("request_", REQUESTS)
def test_4_2_3_vote_request_is_ignored_within_the_leader_lease(request_: Message) -> None:
    """Dissertation, 4.2.3: within the minimum election timeout a RequestVote changes nothing."""
    made = follower(disk_with_terms((1,)), check_quorum=True, election_timeout=10)
    made.ticks(9)
    before = made.node
    assert made.receives(request_) == []
    assert made.node == before


@pytest.mark.parametrize("request_", REQUESTS)
def test_4_2_3_vote_is_granted_after_the_leader_lease_expires(
    request_: Message,
) -> None:
    """Dissertation, 4.2.3: not a tick later than the minimum election timeout."""
    made = follower(disk_with_terms((1,)), check_quorum=True, election_timeout=10)
    made.ticks(10)
    assert made.node.role is Role.FOLLOWER
    assert not only_message(made.receives(request_)).reject


def test_4_2_3_follower_without_a_leader_grants_its_vote() -> None:
    """Dissertation, 4.2.3: only a current leader is protected."""
    made = member(disk_with_terms((1,)), check_quorum=True)
    assert not only_message(made.receives(request_vote(9, (9, 9)))).reject


def test_4_2_3_leader_with_a_quorum_ignores_a_vote_request() -> None:
    """Dissertation, 4.2.3: nor does the leader itself move to the term of such a server."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)), check_quorum=True)
    before = made.node
    assert made.receives(request_vote(9, (9, 9), source=4)) == []
    assert made.node == before


def test_4_2_3_vote_request_deposes_the_leader_without_check_quorum() -> None:
    """Dissertation, 4.2.3 (etcd: the rule is part of CheckQuorum)."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    assert only_message(made.receives(request_vote(9, (0, 0), source=4))).reject
    assert (made.node.role, made.node.term) == (Role.FOLLOWER, 9)


def test_4_2_3_transfer_vote_request_overrides_the_leader_lease() -> None:
    """Dissertation, 4.2.3: a request with the leader's own permission is no disruption."""
    made = follower(disk_with_terms((1,)), check_quorum=True)
    answer = only_message(
        made.receives(request_vote(2, (1, 1), source=3, context=CAMPAIGN_TRANSFER))
    )
    assert (answer.reject, answer.term, made.node.vote) == (False, 2, 3)


def test_4_2_3_server_with_a_higher_term_can_rejoin() -> None:
    """Dissertation, 4.2.3 (etcd): its answer to the leader's heartbeat raises the leader's term."""
    made = candidate(disk_with_terms((1,), term=7), check_quorum=True)
    for message in (heartbeat(3), append_entries(3, (1, 1), (1,))):
        answer = only_message(made.receives(message))
        assert (answer.type, answer.term) == (MessageType.APP_RESP, 8)
    assert made.node.role is Role.CANDIDATE
    old = leader(disk_with_terms((1,), term=2), check_quorum=True)
    old.receives(ack(2, 8, 0))
    assert (old.node.role, old.node.term) == (Role.FOLLOWER, 8)


def test_4_2_3_a_removed_server_does_not_disturb_the_others() -> None:
    """Dissertation, 4.2.3: unaware of its removal, it keeps campaigning and is ignored."""
    group = Group({id: disk_with_terms((1,)) for id in (1, 2, 3)}, check_quorum=True)
    group.elect(1)
    group.sends(group[1].changes(conf_change((REMOVE, 3))))
    group.deliver(among=(1, 2))
    group.sends(group[1].ticks())
    group.deliver(among=(1, 2))
    for _ in range(3):
        group.elect(3)
    assert [group[id].node.term for id in (1, 2, 3)] == [2, 2, 5]
    assert group.leaders() == [1]
