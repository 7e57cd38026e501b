"""Figure 2, rules for leaders."""

import pytest

from tests.model.raft.paper.vocabulary import (
    CAMPAIGN,
    ack,
    append_rejection,
    candidate,
    disk_with_terms,
    heartbeat,
    heartbeat_response,
    leader,
    leader_acked_by,
    messages_of_type,
    messages_to,
    only_message,
    vote_response,
)
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import Role
from wavetank.model.raft.progress import ProgressState
from wavetank.model.raft.step import step


def test_figure_2_leaders_announce_themselves_at_once() -> None:
    """Figure 2, leaders: upon election, AppendEntries to each (etcd: with an entry of its term)."""
    standing = candidate(disk_with_terms((1, 1)))
    sent = standing.receives(vote_response(2, 2))
    assert [(m.type, m.target, m.term, m.index, m.log_term) for m in sent] == [
        (MessageType.APP, peer, 2, 2, 1) for peer in (2, 3)
    ]
    for message in sent:
        entry = only_message(message.entries)
        assert (entry.term, entry.index, entry.data, entry.change) == (2, 3, "", None)


def test_figure_2_leaders_do_not_probe_their_own_log() -> None:
    """Figure 2, leaders: a leader needs no probing of its own log, nor to hear from itself."""
    own = leader(disk_with_terms((1, 1))).progress(1)
    assert (own.match, own.next, own.state) == (3, 4, ProgressState.REPLICATE)
    assert own.active


@pytest.mark.parametrize("timeout", [1, 3])
def test_figure_2_leaders_send_heartbeats_while_idle(timeout: int) -> None:
    """Figure 2, leaders: a heartbeat to each follower each heartbeat timeout, so nobody stands."""
    made = leader(disk_with_terms((1,)), heartbeat_timeout=timeout)
    for _ in range(3):
        assert made.ticks(timeout - 1) == []
        assert [(m.type, m.target, m.term) for m in made.ticks()] == [
            (MessageType.HEARTBEAT, peer, 2) for peer in (2, 3)
        ]


def test_figure_2_leaders_begin_with_a_whole_heartbeat_interval() -> None:
    """Figure 2, leaders: what was left of an earlier leadership's interval is forgotten."""
    made = leader(disk_with_terms((1,)), heartbeat_timeout=3)
    made.ticks(2)
    made.receives(heartbeat(3, source=3))
    made.campaigns()
    made.receives(vote_response(2, 4))
    assert made.node.role is Role.LEADER
    assert made.ticks(2) == []
    assert made.ticks(1) != []


def test_figure_2_leaders_do_not_time_out() -> None:
    """Figure 2, leaders: a leader does not stand for election, even on request."""
    made = leader(disk_with_terms((1,)))
    made.ticks(50)
    made.receives(CAMPAIGN)
    assert (made.node.role, made.node.term) == (Role.LEADER, 2)


def test_figure_2_leaders_append_a_command_and_respond_once_applied() -> None:
    """Figure 2, leaders: a command goes into the local log first, and is applied once committed."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    made.applied.clear()
    sent = made.proposes("x")
    entry = made.node.log.entries[-1]
    assert (entry.term, entry.index, entry.data) == (2, 3, "x")
    assert made.applied == []
    assert [(m.target, m.index, m.log_term, m.entries) for m in sent] == [
        (peer, 2, 2, (entry,)) for peer in (2, 3)
    ]
    made.receives(ack(3, 2, 3))
    assert made.applied == [entry]


def test_figure_2_leaders_send_entries_from_next_index() -> None:
    """Figure 2, leaders: last log index >= nextIndex: AppendEntries with all from nextIndex on."""
    made = leader(disk_with_terms((1, 1, 1)))
    message = only_message(made.receives(append_rejection(2, 2, 3, (1, 1))))
    assert (message.target, message.index, message.log_term) == (2, 1, 1)
    assert [entry.index for entry in message.entries] == [2, 3, 4]


def test_figure_2_leaders_update_match_and_next_index_on_ack() -> None:
    """Figure 2, leaders: success updates nextIndex and matchIndex of that follower alone."""
    made = leader(disk_with_terms((1, 1)))
    made.receives(ack(2, 2, 3))
    assert (made.progress(2).match, made.progress(2).next) == (3, 4)
    assert (made.progress(3).match, made.progress(3).next) == (0, 3)


def test_figure_2_leaders_decrement_next_index_on_log_mismatch() -> None:
    """Figure 2, leaders: failure decrements nextIndex and tries again (etcd: by the hint)."""
    made = leader(disk_with_terms((1, 1, 1)))
    first = only_message(made.receives(append_rejection(2, 2, 3, (2, 1))))
    assert (first.index, made.progress(2).next) == (2, 3)
    second = only_message(made.receives(append_rejection(2, 2, 2, (1, 1))))
    assert (second.index, made.progress(2).next) == (1, 2)
    third = only_message(made.receives(append_rejection(2, 2, 1, (0, 0))))
    assert (third.index, third.log_term, made.progress(2).next) == (0, 0, 1)
    assert [entry.index for entry in third.entries] == [1, 2, 3, 4]


COMMITTED = [
    *(((), 1, 4), ((4,), 2, 4), ((3,), 2, 3), ((0,), 2, 0)),
    *(((4, 0), 3, 4), ((3, 4), 3, 4), ((0, 0), 3, 0), ((0, 3), 3, 3)),
    *(((4, 0, 0), 4, 0), ((4, 3, 0), 4, 3), ((4, 4, 0), 4, 4), ((3, 3, 4), 4, 3)),
    *(((4, 0, 0, 0), 5, 0), ((4, 3, 0, 0), 5, 3), ((4, 4, 0, 0), 5, 4), ((3, 4, 3, 3), 5, 3)),
    *(((4, 4, 0, 0, 0), 6, 0), ((4, 4, 3, 0, 0), 6, 3), ((4, 4, 4, 0, 0), 6, 4)),
]


@pytest.mark.parametrize(("acknowledged", "size", "commit"), COMMITTED)
def test_figure_2_leaders_commit_entries_replicated_on_a_majority(
    acknowledged: tuple[int, ...], size: int, commit: int
) -> None:
    """Figure 2, leaders: the greatest N with a majority of matchIndex >= N, of the current term."""
    made = leader(disk_with_terms((1, 1), voters=tuple(range(1, size + 1))))
    made.proposes("x")
    assert made.progress(1).match == 4
    for peer, index in enumerate(acknowledged, start=2):
        if index:
            made.receives(ack(peer, 2, index))
    assert made.node.commit == commit
    assert [entry.index for entry in made.applied] == list(range(1, commit + 1))


def test_figure_2_leaders_do_not_commit_an_entry_of_an_older_term_by_counting() -> None:
    """Figure 2, leaders: log[N].term must be the current term (section 5.4.2)."""
    made = leader(disk_with_terms((1, 1)))
    made.receives(ack(2, 2, 2), ack(3, 2, 2))
    assert made.node.commit == 0
    made.receives(ack(2, 2, 3))
    assert made.node.commit == 3


def test_figure_2_leaders_send_nothing_if_the_commit_index_is_unchanged() -> None:
    """Figure 2, leaders: also while what is committed already still waits to be applied."""
    made = leader(disk_with_terms((1,), voters=(1, 2, 3, 4, 5)))
    for peer in (2, 3):
        made.does(lambda node, peer=peer: step(node, ack(peer, 2, 2)))
    assert (made.node.commit, made.node.applied) == (2, 0)
    before = made.node.outbox
    made.does(lambda node: step(node, ack(4, 2, 1)))
    assert messages_to(5, made.node.outbox) == messages_to(5, before)


def test_figure_2_leaders_broadcast_a_new_commit_index() -> None:
    """Figure 2, leaders: the commit index goes out with the next AppendEntries to everybody."""
    made = leader(disk_with_terms((1,)))
    made.receives(ack(3, 2, 2))
    sent = made.receives(ack(2, 2, 2))
    assert made.node.commit == 2
    assert only_message(messages_to(2, sent)).commit == 2


def test_figure_2_leaders_cap_heartbeat_commit_at_match_index() -> None:
    """Figure 2, leaders (etcd): a heartbeat compares no logs, so commit <= matchIndex."""
    made = leader_acked_by(2, of=disk_with_terms((1, 1, 1), voters=(1, 2, 3, 4, 5)))
    made.receives(ack(3, 2, 4), ack(4, 2, 1))
    assert made.node.commit == 4
    beats = messages_of_type(MessageType.HEARTBEAT, made.ticks())
    assert [(m.target, m.commit) for m in beats] == [(2, 4), (3, 4), (4, 1), (5, 0)]


def test_figure_2_leaders_cap_heartbeat_commit_at_the_commit_index() -> None:
    """Figure 2, leaders: however much a follower has."""
    made = leader(disk_with_terms((1, 1)))
    made.receives(ack(2, 2, 2))
    assert [(m.target, m.commit) for m in made.ticks()] == [(2, 0), (3, 0)]


def test_figure_2_leaders_heartbeats_carry_commit_not_applied_index() -> None:
    """Figure 2, leaders: commitIndex goes out, lastApplied is nobody else's business."""
    made = leader(disk_with_terms((1,)))
    made.does(lambda node: step(node, ack(2, 2, 2)))
    assert (made.node.commit, made.node.applied) == (2, 0)
    made.does(lambda node: step(node, Message(MessageType.BEAT, 1, 1)))
    beats = messages_of_type(MessageType.HEARTBEAT, made.node.outbox)
    assert [(m.target, m.commit) for m in beats] == [(2, 2), (3, 0)]


def test_figure_2_leaders_resend_commit_index_after_a_capped_heartbeat() -> None:
    """Figure 2, leaders (etcd): the commit index last sent counts, though it is out of date."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1,)))
    made.proposes("x")
    made.receives(ack(2, 2, 3))
    assert made.progress(3).sent_commit == 3
    assert [m.commit for m in messages_to(3, made.ticks())] == [2]
    assert [(m.index, m.commit) for m in made.receives(ack(3, 2, 3))] == [(3, 3)]


def test_figure_2_leaders_resend_unacknowledged_entries() -> None:
    """Figure 2, leaders (section 5.3): they try until all followers have stored all entries."""
    made = leader(disk_with_terms((1,)))
    for _ in range(3):
        message = only_message(made.receives(heartbeat_response(2, 2)))
        assert (message.type, message.target, message.index) == (MessageType.APP, 2, 1)
        assert [entry.index for entry in message.entries] == [2]


def test_figure_2_leaders_send_no_append_to_a_caught_up_follower() -> None:
    """Figure 2, leaders: no AppendEntries where nextIndex is beyond the last log index."""
    made = leader_acked_by(2, of=disk_with_terms((1,)))
    assert made.receives(heartbeat_response(2, 2)) == []


def test_figure_2_leaders_ignore_non_members() -> None:
    """Figure 2, leaders: nextIndex and matchIndex are of servers in the configuration."""
    made = leader(disk_with_terms((1,)))
    before = made.node
    answers = (ack(9, 2, 2), append_rejection(9, 2, 1, (0, 0)), heartbeat_response(9, 2))
    assert made.receives(*answers) == []
    assert made.node == before


def test_figure_2_leaders_ignore_late_votes() -> None:
    """Figure 2, leaders: the election is over."""
    made = leader(disk_with_terms((1,), voters=(1, 2, 3, 4, 5)))
    before = made.node
    assert made.receives(vote_response(5, 2), vote_response(4, 2, granted=False)) == []
    made.does(lambda node: step(node, Message(MessageType.VOTE_RESP, 4, 1, 2, reject=True)))
    assert made.node == before
