"""Dissertation, section 10.2.1: the leader writes its disk in parallel; storage threads."""

from attrs import evolve as attrs_evolve

from tests.model.raft.paper.vocabulary import (
    CAMPAIGN,
    Member,
    ack,
    append_entries,
    disk_with_terms,
    entries_with_terms,
    follower,
    install_snapshot,
    leader_acked_by,
    member,
    messages_of_type,
    only_message,
    terms_of,
)
from wavetank.model.raft.log import Entry, entry_size
from wavetank.model.raft.message import APPEND_THREAD, APPLY_THREAD, Message, MessageType
from wavetank.model.raft.node import Role, Unstable
from wavetank.model.raft.proposal import propose
from wavetank.model.raft.ready import take_ready
from wavetank.model.raft.step import step


def take_ready_messages(made: Member) -> list[Message]:
    """What a Ready asks for; with storage threads nothing of it is done yet."""
    ready, made.raw = take_ready(made.raw)
    return list(ready.messages)


def step_messages(made: Member, *messages: Message) -> None:
    """These messages arrive; nothing is written or sent yet."""
    for message in messages:
        made.does(lambda node, message=message: step(node, message))


def test_10_2_1_leader_replicates_in_parallel_with_its_own_write() -> None:
    """Dissertation, 10.2.1: they may leave before the leader's own disk has them."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    made.does(lambda node: propose(node, "x")[0])
    sent = made.node.outbox
    assert [(m.type, m.target, [e.index for e in m.entries]) for m in sent] == [
        (MessageType.APP, peer, [3]) for peer in (2, 3)
    ]
    assert made.progress(1).match == 2


def test_10_2_1_followers_may_commit_before_the_leader_has_written() -> None:
    """Dissertation, 10.2.1: a majority without the leader is a majority."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    made.does(lambda node: propose(node, "x")[0])
    step_messages(made, ack(2, 2, 3))
    assert made.node.commit == 2, "the leader has not written it, and one of three is too few"
    step_messages(made, ack(3, 2, 3))
    assert made.node.commit == 3


def test_10_2_1_a_leaders_entry_counts_once_it_is_written() -> None:
    """Dissertation, 10.2.1: then its own acknowledgement commits it with one other."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    made.does(lambda node: propose(node, "x")[0])
    step_messages(made, ack(2, 2, 3))
    made.ready()
    assert made.node.commit == 3


def async_storage_follower(of=None, **config) -> Member:
    """A follower of 2 in term 1 whose disk is a thread of its own, with nothing left to do."""
    made = member(disk_with_terms((1,)) if of is None else of, async_storage_writes=True, **config)
    step_messages(made, Message(MessageType.HEARTBEAT, 2, 1, made.node.term))
    take_ready_messages(made)
    return made


def storage_append_response(term: int, index: int, log_term: int) -> Message:
    """The disk says that it has written all up to here."""
    return Message(MessageType.STORAGE_APPEND_RESP, APPEND_THREAD, 1, term, log_term, index)


def test_10_2_1_storage_append_carries_its_responses() -> None:
    """Dissertation, 10.2.1 (etcd: MsgStorageAppend): entries, vote and term; then the answers."""
    made = async_storage_follower()
    step_messages(made, append_entries(1, (1, 1), (1, 1)))
    work = only_message(take_ready_messages(made))
    assert (work.type, work.target) == (MessageType.STORAGE_APPEND, APPEND_THREAD)
    assert work.entries == entries_with_terms((1, 1), after=1)
    answer, done = work.responses
    assert (answer.type, answer.target, answer.index) == (MessageType.APP_RESP, 2, 3)
    assert (done.type, done.index, done.log_term) == (MessageType.STORAGE_APPEND_RESP, 3, 1)
    assert take_ready_messages(made) == [], "it is not handed out twice"
    assert made.node.unstable.offset == 2
    step_messages(made, done)
    assert made.node.unstable.offset == 4


def test_10_2_1_vote_response_is_sent_after_the_vote_is_durable() -> None:
    """Dissertation, 10.2.1: the answer to RequestVote leaves when the vote is durable."""
    made = async_storage_follower()
    step_messages(made, Message(MessageType.VOTE, 3, 1, 2, 1, 1))
    work = only_message(take_ready_messages(made))
    assert (work.term, work.vote) == (2, 3)
    assert [(m.type, m.target) for m in work.responses] == [(MessageType.VOTE_RESP, 3)]


def test_10_2_1_candidate_counts_its_own_vote_once_it_is_durable() -> None:
    """Dissertation, 10.2.1: its own vote is one of the disk's answers, to itself."""
    made = async_storage_follower(disk_with_terms((1,), voters=(1,)))
    step_messages(made, CAMPAIGN)
    work = only_message(take_ready_messages(made))
    assert made.node.role is Role.CANDIDATE
    step_messages(made, *work.responses)
    assert made.node.role is Role.LEADER


def test_10_2_1_nothing_is_applied_that_is_not_on_disk() -> None:
    """Dissertation, 10.2.1 (etcd): with two threads only the order of answers keeps it so."""
    made = async_storage_follower()
    step_messages(made, append_entries(1, (1, 1), (1, 1), commit=2))
    first = take_ready_messages(made)
    applying = only_message(messages_of_type(MessageType.STORAGE_APPLY, first))
    assert applying.target == APPLY_THREAD
    assert [entry.index for entry in applying.entries] == [1], "2 is committed, yet not written"
    assert take_ready_messages(made) == [], "nor while it is being written"
    step_messages(made, messages_of_type(MessageType.STORAGE_APPEND, first)[0].responses[-1])
    applying = only_message(messages_of_type(MessageType.STORAGE_APPLY, take_ready_messages(made)))
    assert [entry.index for entry in applying.entries] == [2], "3 is written, yet not committed"
    assert made.node.applied == 0
    step_messages(made, *applying.responses)
    assert made.node.applied == 2


def test_10_2_1_stale_storage_ack_does_not_cover_a_replaced_entry() -> None:
    """Dissertation, 10.2.1 (etcd): the entry at that index was replaced in the meantime."""
    made = async_storage_follower()
    step_messages(made, append_entries(1, (1, 1), (1, 1)))
    old = only_message(take_ready_messages(made)).responses[-1]
    step_messages(made, append_entries(2, (1, 1), (2, 2), source=3))
    step_messages(made, old)
    assert terms_of(made.node.log) == [1, 2, 2]
    assert made.node.unstable.offset == 2, "its term is over"
    new = only_message(take_ready_messages(made)).responses[-1]
    step_messages(made, new)
    assert made.node.unstable.offset == 4


def test_10_2_1_storage_ack_with_a_different_log_term_is_ignored() -> None:
    """Dissertation, 10.2.1 (etcd): index and term must both be those of the entry."""
    made = async_storage_follower(disk_with_terms((1, 1), term=2))
    step_messages(made, append_entries(2, (2, 1), (2,)))
    take_ready_messages(made)
    for index, log_term in ((3, 1), (4, 2), (2, 1), (1, 1)):
        step_messages(made, storage_append_response(2, index, log_term))
        assert made.node.unstable == Unstable(3, 4)
    step_messages(made, storage_append_response(2, 3, 2))
    assert made.node.unstable == Unstable(4, 4)


def test_10_2_1_stable_entries_are_not_written_again() -> None:
    """Dissertation, 10.2.1: even if the disk is said to be ahead of what it was given."""
    made = async_storage_follower()
    step_messages(made, append_entries(1, (1, 1), (1, 1)), storage_append_response(1, 2, 1))
    assert made.node.unstable == Unstable(3, 3)


def test_10_2_1_replaced_entries_become_unstable() -> None:
    """Dissertation, 10.2.1: the disk has something else there until it has written anew."""
    made = async_storage_follower(disk_with_terms((1, 1, 1, 1)))
    assert made.node.unstable == Unstable(5, 5)
    step_messages(made, append_entries(2, (1, 1), (2, 2), commit=3, source=3))
    assert made.node.unstable == Unstable(2, 2)
    applying = only_message(messages_of_type(MessageType.STORAGE_APPLY, take_ready_messages(made)))
    assert [entry.index for entry in applying.entries] == [1]


def test_10_2_1_unsubmitted_entries_before_a_conflict_are_still_written() -> None:
    """Dissertation, 10.2.1: also the part of it that precedes what was replaced."""
    made = async_storage_follower()
    step_messages(
        made, append_entries(1, (1, 1), (1, 1, 1)), append_entries(2, (2, 1), (2,), source=3)
    )
    work = only_message(take_ready_messages(made))
    assert [(entry.index, entry.term) for entry in work.entries] == [(2, 1), (3, 2)]


def test_10_2_1_storage_may_ack_a_prefix_of_pending_entries() -> None:
    """Dissertation, 10.2.1: what was handed out later is still on its way."""
    made = async_storage_follower()
    step_messages(made, append_entries(1, (1, 1), (1,)))
    first = only_message(take_ready_messages(made)).responses[-1]
    step_messages(made, append_entries(1, (2, 1), (1,)))
    second = only_message(take_ready_messages(made))
    assert [entry.index for entry in second.entries] == [3]
    step_messages(made, first)
    assert made.node.unstable.offset == 3
    assert take_ready_messages(made) == []
    step_messages(made, second.responses[-1])
    assert made.node.unstable.offset == 4


def test_10_2_1_replacing_in_progress_entries_rewrites_from_the_conflict() -> None:
    """Dissertation, 10.2.1: from the first entry that differs on; the rest is on its way."""
    made = async_storage_follower()
    step_messages(made, append_entries(1, (1, 1), (1, 1, 1)))
    take_ready_messages(made)
    step_messages(made, append_entries(2, (2, 1), (2,), source=3))
    assert made.node.unstable.offset == 2
    work = only_message(take_ready_messages(made))
    assert [(entry.index, entry.term) for entry in work.entries] == [(3, 2)]


def test_10_2_1_snapshot_storage_ack_is_accepted_in_any_term() -> None:
    """Section 7 (etcd): it holds committed state, so a newer term does not make it void."""
    made = async_storage_follower()
    step_messages(made, install_snapshot(2, 5, 2))
    work = only_message(take_ready_messages(made))
    assert work.snapshot is not None
    step_messages(made, Message(MessageType.HEARTBEAT, 3, 1, 3))
    take_ready_messages(made)
    assert (made.node.commit, made.node.applied) == (5, 0)
    step_messages(made, work.responses[-1])
    assert (made.node.applied, made.node.unstable) == (5, Unstable(6, 6))
    assert made.node.applying.index == 5
    before = made.node
    step_messages(made, work.responses[-1])
    assert made.node == before, "an answer that arrives twice says nothing new"


def test_10_2_1_no_entries_are_applied_while_a_snapshot_is_written() -> None:
    """Section 7 (etcd): the state machine starts over from it first."""
    made = async_storage_follower()
    step_messages(made, install_snapshot(1, 5, 1))
    first = take_ready_messages(made)
    step_messages(made, append_entries(1, (5, 1), (1,), commit=6))
    second = take_ready_messages(made)
    assert messages_of_type(MessageType.STORAGE_APPLY, [*first, *second]) == []
    step_messages(made, first[-1].responses[-1], second[-1].responses[-1])
    applying = only_message(messages_of_type(MessageType.STORAGE_APPLY, take_ready_messages(made)))
    assert [entry.index for entry in applying.entries] == [6]


def test_10_2_1_newer_snapshot_replaces_one_being_written() -> None:
    """Section 7 (etcd): the answer for the older one does not vouch for the newer."""
    made = async_storage_follower()
    step_messages(made, install_snapshot(1, 5, 1))
    first = only_message(take_ready_messages(made))
    step_messages(made, install_snapshot(1, 8, 1))
    second = only_message(take_ready_messages(made))
    step_messages(made, first.responses[-1])
    assert made.node.unstable.snapshot is not None
    step_messages(made, second.responses[-1])
    assert (made.node.unstable.snapshot, made.node.applied) == (None, 8)


def test_10_2_1_empty_storage_response_changes_nothing() -> None:
    """Dissertation, 10.2.1 (etcd): neither of the two threads has to have done anything."""
    made = async_storage_follower()
    before = made.node
    step_messages(
        made,
        Message(MessageType.STORAGE_APPLY_RESP, APPLY_THREAD, 1),
        storage_append_response(1, 0, 0),
    )
    assert made.node == before


def test_10_2_1_a_follower_acknowledges_once_its_disk_has_written() -> None:
    """Dissertation, 10.2.1: for followers nothing is sent in parallel."""
    made = follower(disk_with_terms((1,)))
    step_messages(made, append_entries(1, (1, 1), (1,)))
    assert made.node.outbox == ()
    assert [m.type for m in made.node.after_append] == [MessageType.APP_RESP]


# -- how much is applied at a time ------------------------------------------------------------

SIZE = entry_size(entries_with_terms((1,))[0])


def indexes_to_apply(made: Member, commit: int) -> list[int]:
    """The indexes that are handed out for applying once all up to ``commit`` is committed."""
    step_messages(made, Message(MessageType.HEARTBEAT, 2, 1, 1, commit=commit))
    work = messages_of_type(MessageType.STORAGE_APPLY, take_ready_messages(made))
    return [entry.index for each in work for entry in each.entries]


def ack_applied(made: Member, *indexes: int) -> None:
    """The apply thread is done with these."""
    entries = tuple(made.node.log.entries[index - 1] for index in indexes)
    step_messages(made, Message(MessageType.STORAGE_APPLY_RESP, APPLY_THREAD, 1, entries=entries))


def test_10_2_1_bytes_being_applied_are_limited() -> None:
    """Dissertation, 10.2.1 (etcd: max_committed_size_per_ready, over all that is not done)."""
    made = async_storage_follower(disk_with_terms((1,) * 9), max_committed_size_per_ready=4 * SIZE)
    assert indexes_to_apply(made, 2) == [1, 2]
    assert indexes_to_apply(made, 9) == [3, 4], "two are being applied, so there is room for two"
    assert indexes_to_apply(made, 9) == [], "it is full"
    ack_applied(made, 1, 2)
    assert indexes_to_apply(made, 9) == [5, 6]
    ack_applied(made, 3, 4, 5, 6)
    assert made.node.applied == 6
    assert indexes_to_apply(made, 9) == [7, 8, 9]


def test_10_2_1_entries_over_the_apply_limit_wait_for_an_apply_ack() -> None:
    """Dissertation, 10.2.1 (etcd): even where a part of the limit is left."""
    made = async_storage_follower(
        disk_with_terms((1,) * 9), max_committed_size_per_ready=2 * SIZE + 1
    )
    assert indexes_to_apply(made, 3) == [1, 2]
    assert indexes_to_apply(made, 4) == []
    ack_applied(made, 1, 2)
    assert indexes_to_apply(made, 4) == [3, 4]


def test_10_2_1_applying_pauses_at_the_size_limit() -> None:
    """Dissertation, 10.2.1 (etcd): also where all that was committed had fitted."""
    made = async_storage_follower(disk_with_terms((1,) * 9), max_committed_size_per_ready=2 * SIZE)
    assert indexes_to_apply(made, 2) == [1, 2]
    assert indexes_to_apply(made, 4) == []
    ack_applied(made, 1, 2)
    assert indexes_to_apply(made, 4) == [3, 4]


def test_10_2_1_applying_continues_below_the_size_limit() -> None:
    """Dissertation, 10.2.1 (etcd): less than the limit is being applied, so at least one fits."""
    made = async_storage_follower(disk_with_terms((1,) * 9), max_committed_size_per_ready=SIZE + 1)
    assert indexes_to_apply(made, 1) == [1]
    assert indexes_to_apply(made, 3) == [2]
    assert indexes_to_apply(made, 3) == []
    ack_applied(made, 1)
    assert indexes_to_apply(made, 3) == [3]


def test_10_2_1_an_entry_as_large_as_the_limit_is_applied_alone() -> None:
    """Dissertation, 10.2.1 (etcd): at the limit nothing more is handed out."""
    large = Entry(1, 2, "x" * 40)
    made = async_storage_follower(max_committed_size_per_ready=entry_size(large))
    step_messages(made, attrs_evolve(append_entries(1, (1, 1)), entries=(large, Entry(1, 3))))
    step_messages(made, *take_ready_messages(made)[-1].responses[-1:])
    assert indexes_to_apply(made, 1) == [1]
    assert indexes_to_apply(made, 2) == [2]
    ack_applied(made, 1)
    assert indexes_to_apply(made, 3) == []
    ack_applied(made, 2)
    assert indexes_to_apply(made, 3) == [3]


def test_10_2_1_all_committed_entries_are_applied_without_a_limit() -> None:
    """Dissertation, 10.2.1 (etcd): whatever else is being applied."""
    made = async_storage_follower(disk_with_terms((1,) * 9))
    assert indexes_to_apply(made, 4) == [1, 2, 3, 4]
    assert indexes_to_apply(made, 9) == [5, 6, 7, 8, 9]
    assert made.node.applying.size == 0


def test_10_2_1_late_apply_response_does_not_lower_last_applied() -> None:
    """Figure 2, all servers: lastApplied only grows."""
    made = async_storage_follower(disk_with_terms((1,) * 4))
    assert indexes_to_apply(made, 4) == [1, 2, 3, 4]
    ack_applied(made, 1, 2, 3)
    ack_applied(made, 1, 2)
    assert made.node.applied == 3
    assert indexes_to_apply(made, 4) == []
