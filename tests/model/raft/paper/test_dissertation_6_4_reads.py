"""Dissertation, section 6.4: linearizable reads without a log entry; 6.4.1: leases."""

import pytest

from tests.model.raft.paper.vocabulary import (
    Group,
    Member,
    ack,
    candidate,
    disk_with_terms,
    follower,
    heartbeat,
    heartbeat_response,
    leader,
    leader_acked_by,
    messages_of_type,
    only_message,
)
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import ReadOnlyOption, ReadState, Role
from wavetank.model.raft.proposal import propose
from wavetank.model.raft.read import read_index

FIVE = (1, 2, 3, 4, 5)


def heartbeat_context(sent: list[Message]) -> str:
    """What the heartbeats of one broadcast all name."""
    (context,) = {message.context for message in messages_of_type(MessageType.HEARTBEAT, sent)}
    return context


def forwarded_read(peer: int, context: str) -> Message:
    """A follower passes on the read of a client of its own."""
    return Message(MessageType.READ_INDEX, peer, 1, context=context)


def ack_heartbeats(made: Member, context: str, *peers: int) -> list[Message]:
    return made.receives(*(heartbeat_response(peer, made.node.term, context) for peer in peers))


# -- step 1: an entry of the leader's own term is committed -----------------------------------


def test_6_4_step_1_no_read_before_an_entry_of_the_leaders_term_is_committed() -> None:
    """Dissertation, 6.4, step 1: before that its commit index may be behind an earlier leader's."""
    made = leader(disk_with_terms((1, 1), commit=2))
    assert made.asks_to_read("a") == [], "nobody is asked to confirm anything yet"
    made.receives(heartbeat_response(2, 2), heartbeat_response(3, 2))
    assert made.reads == []


def test_6_4_step_1_early_read_resumes_after_the_first_commit() -> None:
    """Dissertation, 6.4, step 1: it waits for that commit, and reads what is committed by then."""
    made = leader(disk_with_terms((1, 1), commit=2))
    made.asks_to_read("a")
    sent = made.receives(ack(2, 2, 3))
    assert made.node.commit == 3
    assert made.reads == []
    ack_heartbeats(made, heartbeat_context(sent), 2)
    assert made.reads == [ReadState("a", 3)]


def test_6_4_step_1_early_reads_resume_in_order() -> None:
    """Dissertation, 6.4, step 1: none is lost, none twice."""
    made = leader(disk_with_terms((1,)))
    made.asks_to_read("a")
    made.asks_to_read("b")
    sent = made.receives(ack(2, 2, 2))
    for message in messages_of_type(MessageType.HEARTBEAT, sent):
        if message.target == 2:
            ack_heartbeats(made, message.context, 2)
    assert made.reads == [ReadState("a", 2), ReadState("b", 2)]
    made.proposes("x")
    assert messages_of_type(MessageType.HEARTBEAT, made.receives(ack(2, 2, 3))) == []
    assert len(made.reads) == 2


# -- step 2: the read index -------------------------------------------------------------------


def test_6_4_step_2_the_read_index_is_the_commit_index_when_the_read_arrives() -> None:
    """Dissertation, 6.4, step 2: what is committed later is not waited for."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    beat = heartbeat_context(made.asks_to_read("a"))
    made.proposes("x")
    made.receives(ack(2, 2, 3))
    assert made.node.commit == 3
    ack_heartbeats(made, beat, 2)
    assert made.reads == [ReadState("a", 2)]


def test_6_4_step_2_read_does_not_wait_for_uncommitted_entries() -> None:
    """Dissertation, 6.4, step 2: the commit index, not the last index."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    made.proposes("x")
    ack_heartbeats(made, heartbeat_context(made.asks_to_read("a")), 2)
    assert made.reads == [ReadState("a", 2)]


# -- step 3: a majority confirms --------------------------------------------------------------


def test_6_4_step_3_read_broadcasts_heartbeats_to_all_followers() -> None:
    """Dissertation, 6.4, step 3: at once, whenever the next one was due."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,), learners=(4,)))
    sent = made.asks_to_read("a")
    assert [(m.type, m.target, m.term) for m in sent] == [
        (MessageType.HEARTBEAT, peer, 2) for peer in (2, 3, 4)
    ]
    assert all(message.context == sent[0].context != "" for message in sent)


@pytest.mark.parametrize(("size", "others"), [(2, 1), (3, 1), (4, 2), (5, 2), (6, 3)])
def test_6_4_step_3_read_is_confirmed_only_by_a_majority(size: int, others: int) -> None:
    """Dissertation, 6.4, step 3: the leader and so many others are more than half."""
    voters = tuple(range(1, size + 1))
    made = leader_acked_by(*voters[1:], of=disk_with_terms((1,), voters=voters))
    beat = heartbeat_context(made.asks_to_read("a"))
    for peer in range(2, 2 + others):
        assert made.reads == []
        ack_heartbeats(made, beat, peer)
    assert made.reads == [ReadState("a", 2)]
    ack_heartbeats(made, beat, *voters[1:])
    assert len(made.reads) == 1, "those who come late confirm nothing new"


def test_6_4_step_3_duplicate_ack_counts_once() -> None:
    """Dissertation, 6.4, step 3: a majority of servers, not of messages."""
    made = leader_acked_by(*FIVE[1:], of=disk_with_terms((1,), voters=FIVE))
    beat = heartbeat_context(made.asks_to_read("a"))
    ack_heartbeats(made, beat, 2, 2, 2)
    assert made.reads == []
    ack_heartbeats(made, beat, 5)
    assert made.reads == [ReadState("a", 2)]


def test_6_4_step_3_acks_of_learners_and_non_members_do_not_count() -> None:
    """Dissertation, 6.4, step 3: only voters could have elected somebody else."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,), learners=(4, 5)))
    ack_heartbeats(made, heartbeat_context(made.asks_to_read("a")), 4, 5, 9)
    assert made.reads == []


@pytest.mark.parametrize(
    ("answering", "confirmed"), [((2, 3), False), ((4, 5), False), ((2, 5), True)]
)
def test_6_4_step_3_while_joint_both_halves_confirm(
    answering: tuple[int, ...], confirmed: bool
) -> None:
    """Dissertation, 6.4, step 3 with 4.3: a new leader may come from either half."""
    made = leader_acked_by(
        *FIVE[1:], of=disk_with_terms((1,), voters=(1, 2, 3), outgoing=(1, 4, 5))
    )
    ack_heartbeats(made, heartbeat_context(made.asks_to_read("a")), *answering)
    assert (made.reads == [ReadState("a", 2)]) is confirmed


def test_6_4_step_3_a_leader_outside_the_configuration_does_not_confirm_itself() -> None:
    """Dissertation, 6.4, step 3 with 4.2.2: it is no voter of the new half."""
    made = leader_acked_by(*(2, 3, 4), of=disk_with_terms((1,), voters=(2, 3, 4), outgoing=(1, 2)))
    beat = heartbeat_context(made.asks_to_read("a"))
    ack_heartbeats(made, beat, 2)
    assert made.reads == []
    ack_heartbeats(made, beat, 3)
    assert made.reads == [ReadState("a", 2)]


def test_6_4_step_3_acks_of_earlier_heartbeats_do_not_count() -> None:
    """Dissertation, 6.4, step 3: only a round that began after the read arrived counts."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    earlier = heartbeat_context(made.ticks())
    made.asks_to_read("a")
    ack_heartbeats(made, earlier, 2, 3)
    assert made.reads == []


def test_6_4_step_3_ack_for_an_earlier_read_does_not_confirm_a_later() -> None:
    """Dissertation, 6.4, step 3: the leader may have been replaced between the two."""
    made = leader_acked_by(*FIVE[1:], of=disk_with_terms((1,), voters=FIVE))
    first = heartbeat_context(made.asks_to_read("a"))
    second = heartbeat_context(made.asks_to_read("b"))
    ack_heartbeats(made, first, 2, 3)
    assert made.reads == [ReadState("a", 2)]
    ack_heartbeats(made, first, 4, 5)
    assert len(made.reads) == 1
    ack_heartbeats(made, second, 4, 5)
    assert made.reads == [ReadState("a", 2), ReadState("b", 2)]


def test_6_4_step_3_ack_for_a_later_read_confirms_earlier_reads() -> None:
    """Dissertation, 6.4: one round serves all reads that have gathered by then."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    made.asks_to_read("a")
    made.asks_to_read("b")
    last = heartbeat_context(made.asks_to_read("c"))
    ack_heartbeats(made, last, 3)
    assert [read.context for read in made.reads] == ["a", "b", "c"]


def test_6_4_step_3_periodic_heartbeat_confirms_the_last_read() -> None:
    """Dissertation, 6.4, step 3: when the first round was lost, the next one does it."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    made.asks_to_read("a")
    made.asks_to_read("b")
    ack_heartbeats(made, heartbeat_context(made.ticks()), 2)
    assert made.reads == [ReadState("a", 2), ReadState("b", 2)]
    assert heartbeat_context(made.ticks()) == "", "nothing is left to be confirmed"


def test_6_4_step_3_append_responses_do_not_confirm_reads() -> None:
    """Dissertation, 6.4, step 3: acknowledgements of entries may have been sent before."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    made.asks_to_read("a")
    made.receives(ack(2, 2, 2), ack(3, 2, 2), heartbeat_response(2, 2))
    assert made.reads == []


def test_6_4_step_3_a_leader_that_steps_down_forgets_its_reads() -> None:
    """Dissertation, 6.4, step 3: late answers do not confirm a leadership that is over."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    beat = heartbeat_context(made.asks_to_read("a"))
    made.receives(heartbeat(3, source=3))
    ack_heartbeats(made, beat, 2)
    made.campaigns()
    made.receives(Message(MessageType.VOTE_RESP, 2, 1, 4))
    made.receives(ack(2, 4, made.node.log.last_index))
    ack_heartbeats(made, beat, 2, 3)
    assert (made.node.role, made.reads) == (Role.LEADER, [])


def test_6_4_step_3_a_deposed_leader_cannot_confirm() -> None:
    """Dissertation, 6.4, step 3: those who have moved to a newer term do not answer it so."""
    group = Group({id: disk_with_terms((1,)) for id in (1, 2, 3)})
    group.elect(1)
    group.elect(2, among=(2, 3))
    group.sends(group[2].proposes("x"))
    group.deliver(among=(2, 3))
    assert group.leaders() == [1, 2]
    group.sends(group[1].asks_to_read("a"))
    group.deliver()
    assert group[1].reads == []


def test_6_4_step_3_single_voter_needs_no_heartbeats() -> None:
    """Dissertation, 6.4, step 3: a majority of one is itself."""
    made = leader(disk_with_terms((1,), voters=(1,), learners=(2,)))
    assert made.asks_to_read("a") == []
    assert made.reads == [ReadState("a", 2)]


def test_6_4_step_2_single_voter_reads_at_commit_not_applied_index() -> None:
    """Dissertation, 6.4, step 2: the commit index there, too."""
    made = leader(disk_with_terms((1,), voters=(1,)))
    made.does(lambda node: propose(node, "x")[0])
    made.ready()
    assert (made.node.commit, made.node.applied) == (3, 2)
    made.does(lambda node: read_index(node, "a"))
    assert made.node.ready_reads == (ReadState("a", 3),)


def test_6_4_step_3_single_voter_shortcut_does_not_apply_while_joint() -> None:
    """Dissertation, 6.4, step 3 with 4.3: the other half has something to say."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,), voters=(1,), outgoing=(1, 2, 3)))
    beat = heartbeat_context(made.asks_to_read("a"))
    assert made.reads == []
    ack_heartbeats(made, beat, 2)
    assert made.reads == [ReadState("a", 2)]


# -- step 4: the state machine has got there --------------------------------------------------


def test_6_4_step_4_read_state_gives_the_index_to_wait_for() -> None:
    """Dissertation, 6.4, step 4: the read is served at its index, though less is applied yet."""
    made = follower(disk_with_terms((1, 1, 1)), leader=2)
    made.receives(Message(MessageType.READ_INDEX_RESP, 2, 1, 1, index=3, context="a"))
    assert made.reads == [ReadState("a", 3)]
    assert made.node.applied == 0


def test_6_4_step_4_confirmed_read_appears_in_one_ready() -> None:
    """Dissertation, 6.4, steps 3 and 4: with one Ready and no other."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    ack_heartbeats(made, heartbeat_context(made.asks_to_read("a")), 2)
    made.ticks(3)
    assert made.reads == [ReadState("a", 2)]


# -- reads of followers -----------------------------------------------------------------------


def test_6_4_follower_requests_the_read_index_from_its_leader() -> None:
    """Dissertation, 6.4: so followers serve reads, too, and relieve the leader."""
    made = follower(disk_with_terms((1,)), leader=3)
    message = only_message(made.asks_to_read("a"))
    assert (message.type, message.source, message.target, message.context) == (
        *(MessageType.READ_INDEX, 1, 3),
        "a",
    )
    assert made.reads == []


def test_6_4_follower_forwards_a_misdirected_read_request() -> None:
    """Dissertation, 6.4 (etcd): the leader has changed; the answer goes to who asked first."""
    made = follower(disk_with_terms((1,)), leader=3)
    assert made.receives(forwarded_read(2, "a")) == [
        Message(MessageType.READ_INDEX, 2, 3, context="a")
    ]


def test_6_4_leader_responds_to_the_follower_after_steps_1_to_3() -> None:
    """Dissertation, 6.4: with the read index, to the one who asked, once a majority confirms."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    beat = heartbeat_context(made.receives(forwarded_read(3, "a")))
    made.proposes("x")
    made.receives(ack(2, 2, 3))
    answer = only_message(
        messages_of_type(MessageType.READ_INDEX_RESP, ack_heartbeats(made, beat, 2))
    )
    assert (answer.target, answer.index, answer.context, answer.term) == (3, 2, "a", 2)
    assert made.reads == [], "it is not a read of its own clients"


def test_6_4_each_follower_gets_its_own_read_response() -> None:
    """Dissertation, 6.4: also when both chose the same name for their read."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    made.receives(forwarded_read(2, "a"))
    beat = heartbeat_context(made.receives(forwarded_read(3, "a")))
    answers = messages_of_type(MessageType.READ_INDEX_RESP, ack_heartbeats(made, beat, 2))
    assert [(m.target, m.context) for m in answers] == [(2, "a"), (3, "a")]


def test_6_4_early_follower_read_gets_a_delayed_response() -> None:
    """Dissertation, 6.4, step 1: the leader keeps whose read it is."""
    made = leader(disk_with_terms((1,)))
    made.receives(forwarded_read(3, "a"))
    beat = heartbeat_context(made.receives(ack(2, 2, 2)))
    answer = only_message(
        messages_of_type(MessageType.READ_INDEX_RESP, ack_heartbeats(made, beat, 2))
    )
    assert (answer.target, answer.index, answer.context) == (3, 2, "a")


def test_6_4_single_voter_responds_to_a_learner_immediately() -> None:
    """Dissertation, 6.4: a learner may ask as well."""
    made = leader(disk_with_terms((1,), voters=(1,), learners=(2,)))
    answer = only_message(made.receives(forwarded_read(2, "a")))
    assert (answer.type, answer.target, answer.index) == (MessageType.READ_INDEX_RESP, 2, 2)


def test_6_4_without_a_leader_a_read_is_dropped() -> None:
    """Dissertation, 6.4: neither a follower of nobody nor a candidate can serve it."""
    made = follower(disk_with_terms((1,))).crashes()
    assert (made.asks_to_read("a"), made.reads) == ([], [])
    standing = candidate(disk_with_terms((1,)))
    assert (standing.asks_to_read("a"), standing.reads) == ([], [])


def test_6_4_follower_read_sees_all_earlier_commits() -> None:
    """Dissertation, 6.4: the whole way, there and back."""
    group = Group({id: disk_with_terms((1,)) for id in (1, 2, 3)})
    group.elect(1)
    group.sends(group[1].proposes("x"))
    group.deliver(among=(1, 2))
    assert (group[1].node.commit, group[3].node.commit) == (3, 2)
    group.sends(group[3].asks_to_read("a"))
    group.deliver()
    assert group[3].reads == [ReadState("a", 3)]


# -- 6.4.1 leases -----------------------------------------------------------------------------


def lease_holder(stable=None) -> Member:
    of = disk_with_terms((1,)) if stable is None else stable
    return leader_acked_by(2, 3, of=of, read_only=ReadOnlyOption.LEASE_BASED, check_quorum=True)


def test_6_4_1_with_a_lease_no_round_of_heartbeats_is_needed() -> None:
    """Dissertation, 6.4.1: while the lease holds, nobody else can have been elected."""
    made = lease_holder()
    assert made.asks_to_read("a") == []
    assert made.reads == [ReadState("a", 2)]
    answer = only_message(made.receives(forwarded_read(3, "b")))
    assert (answer.type, answer.target, answer.index) == (MessageType.READ_INDEX_RESP, 3, 2)


def test_6_4_1_step_1_holds_with_a_lease_too() -> None:
    """Dissertation, 6.4.1 with 6.4, step 1: the commit index must be known first."""
    made = leader(disk_with_terms((1,)), read_only=ReadOnlyOption.LEASE_BASED, check_quorum=True)
    made.asks_to_read("a")
    assert made.reads == []
    made.receives(ack(2, 2, 2))
    assert made.reads == [ReadState("a", 2)]


def test_6_4_1_heartbeats_of_a_lease_holder_confirm_no_reads() -> None:
    """Dissertation, 6.4.1: they renew the lease."""
    made = lease_holder()
    made.asks_to_read("a")
    assert heartbeat_context(made.ticks()) == ""
    ack_heartbeats(made, "1", 2, 3)
    assert made.reads == [ReadState("a", 2)]


def test_6_4_1_lease_ends_when_no_majority_responds() -> None:
    """Dissertation, 6.4.1 with 6.2: after an election timeout without answers it leads no more."""
    made = lease_holder()
    made.ticks(20)
    assert made.node.role is Role.FOLLOWER
    assert made.asks_to_read("a") == []
    assert made.reads == []
