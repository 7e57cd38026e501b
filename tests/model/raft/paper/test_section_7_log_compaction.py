"""Section 7 and dissertation, chapter 5: snapshots, and what is left of the log."""

import pytest

from tests.model.raft.paper.vocabulary import (
    LEARN,
    Group,
    Member,
    ack,
    append_entries,
    append_rejection,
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
    request_vote,
    terms_of,
)
from wavetank.model.evolve import evolve
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.log import Snapshot
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.progress import ProgressState
from wavetank.model.raft.ready import take_ready
from wavetank.model.raft.snapshot import compact
from wavetank.model.raft.step import step

# -- 5.1 taking a snapshot --------------------------------------------------------------------


def test_7_snapshot_replaces_the_entries_it_covers() -> None:
    """Section 7: the log is discarded up to and with the last included index, no further."""
    made = follower(disk_with_terms((1, 1, 2, 2), commit=3))
    made.compacts(3)
    log = made.node.log
    assert (log.compacted, log.compacted_term, terms_of(log)) == (3, 2, [2])
    assert (log.first_index, log.last_index, log.last_term) == (4, 4, 2)


def test_7_snapshot_has_last_included_index_term_and_configuration() -> None:
    """Section 7: index and term for the consistency check, the configuration for what follows."""
    made = leader_acked_by(2, 3, of=disk_with_terms((1, 1), learners=(4,)))
    made.compacts(3)
    assert made.node.snapshot == Snapshot(3, 2, Configuration((1, 2, 3), (), (4,)), "state")


@pytest.mark.parametrize(("upto", "compacted"), [(0, 0), (1, 1), (2, 2), (3, 2), (9, 2)])
def test_7_only_applied_entries_are_compacted(upto: int, compacted: int) -> None:
    """Section 7: a snapshot covers committed and applied entries alone."""
    made = follower(disk_with_terms((1, 1, 1), commit=2))
    made.compacts(upto)
    assert made.node.log.compacted == compacted
    assert made.node.log.last_index == 3


def test_7_only_stable_entries_are_compacted() -> None:
    """Section 7 (etcd): an entry that is still being written is needed for that."""
    made = follower(disk_with_terms((1,)))
    made.does(lambda node: step(node, append_entries(1, (1, 1), (1,), commit=2)))
    node = take_ready(made.raw)[1].node
    assert compact(evolve(node, applied=2), Snapshot(2, 1), 2).log.compacted == 1


def test_7_committed_but_unapplied_entries_are_not_compacted() -> None:
    """Section 7: the snapshot does not have it yet."""
    made = follower(disk_with_terms((1, 1, 1), commit=1))
    made.does(lambda node: step(node, heartbeat(1, commit=3)))
    assert compact(made.node, Snapshot(1, 1), 3).log.compacted == 1


def test_7_compacting_to_an_older_index_changes_nothing() -> None:
    """Section 7: an older snapshot than the last one takes nothing more."""
    made = follower(disk_with_terms((1, 1, 1, 1), commit=3))
    made.compacts(3)
    made.compacts(2)
    assert (made.node.log.compacted, terms_of(made.node.log)) == (3, [1])


def test_7_first_entry_after_a_snapshot_is_checked_against_it() -> None:
    """Section 7: prevLogIndex and prevLogTerm may be those of the last included entry."""
    for term, matches in ((2, True), (1, False), (3, False)):
        made = follower(disk_with_terms((), compacted=(3, 2), term=3))
        answer = only_message(made.receives(append_entries(3, (3, term), (3,))))
        assert answer.reject is not matches
        assert terms_of(made.node.log) == ([3] if matches else [])


def test_7_fully_compacted_log_is_as_up_to_date_as_its_snapshot() -> None:
    """Section 7 with 5.4.1: the last included entry counts as the last one of the log."""
    for last, granted in (((3, 2), True), ((2, 2), False), ((9, 1), False), ((1, 3), True)):
        made = member(disk_with_terms((), compacted=(3, 2), term=3))
        assert only_message(made.receives(request_vote(4, last))).reject is not granted
    standing = candidate(disk_with_terms((), compacted=(3, 2)))
    asked = only_message(m for m in standing.campaigns() if m.target == 2)
    assert (asked.index, asked.log_term) == (3, 2)


def test_7_a_server_restarts_from_its_snapshot() -> None:
    """Section 7: what it covers is committed and applied, its configuration is in force."""
    node = member(disk_with_terms((2,), compacted=(3, 2), commit=0, learners=(4,))).node
    assert (node.applied, node.commit, node.log.first_index, node.log.last_index) == (3, 3, 4, 4)
    assert node.configuration == Configuration((1, 2, 3), (), (4,))


# -- who is sent a snapshot -------------------------------------------------------------------


def leader_with_lagging_follower(next_index: int, **config) -> Member:
    """A leader whose log begins at 4, and has 4 and 5; 2 has refused all from ``next_index`` on."""
    made = leader(disk_with_terms((2,), compacted=(3, 2)), **config)
    made.receives(heartbeat_response(2, 3))
    made.sent = made.receives(append_rejection(2, 3, 4, (next_index - 1, 0)))
    return made


@pytest.mark.parametrize(("next_index", "kind"), [(4, "MsgApp"), (3, "MsgSnap"), (1, "MsgSnap")])
def test_7_follower_needing_compacted_entries_is_sent_a_snapshot(
    next_index: int, kind: str
) -> None:
    """Section 7: only then; the entry before the next one may be the last one of the snapshot."""
    made = leader_with_lagging_follower(next_index)
    message = only_message(made.sent)
    assert message.type.value == kind
    assert message.target == 2
    if message.snapshot is not None:
        assert (message.term, message.snapshot) == (3, made.node.snapshot)
        assert (message.snapshot.index, message.snapshot.term) == (3, 2)


def test_7_while_a_snapshot_is_on_its_way_nothing_else_is_sent() -> None:
    """Section 7 (etcd: progress is "snapshot", the flow is paused)."""
    made = leader_with_lagging_follower(1)
    progress = made.progress(2)
    assert (progress.state, progress.pending_snapshot) == (ProgressState.SNAPSHOT, 3)
    assert progress.next == 4
    assert messages_to(2, made.proposes("x")) == []
    assert made.receives(heartbeat_response(2, 3)) == []


def test_7_inactive_follower_is_sent_no_snapshot() -> None:
    """Section 7 (etcd): it may be down, and a snapshot is large."""
    made = leader(disk_with_terms((2,), compacted=(3, 2)))
    snapshot = made.node.snapshot
    made.does(lambda node: evolve(node, snapshot=Snapshot()))
    made.receives(append_rejection(2, 3, 4, (0, 0)), Message(MessageType.CHECK_QUORUM, 1, 1))
    made.does(lambda node: evolve(node, snapshot=snapshot))
    assert not made.progress(2).active
    assert messages_to(2, made.proposes("x")) == []
    assert only_message(made.receives(heartbeat_response(2, 3))).type is MessageType.SNAP


def test_7_nothing_is_sent_while_the_snapshot_is_unavailable() -> None:
    """Section 7 (etcd: the application may have none ready at the moment)."""
    made = leader(disk_with_terms((2,), compacted=(3, 2)))
    made.does(lambda node: evolve(node, snapshot=Snapshot()))
    made.receives(heartbeat_response(2, 3))
    assert made.receives(append_rejection(2, 3, 4, (0, 0))) == []
    assert made.progress(2).state is ProgressState.PROBE


def test_7_ack_triggers_nothing_while_the_snapshot_is_unavailable() -> None:
    """Section 7 (etcd): the follower waits until the application has a snapshot."""
    made = leader(disk_with_terms((2,), compacted=(3, 2)))
    made.does(lambda node: evolve(node, snapshot=Snapshot()))
    assert messages_to(2, made.receives(ack(2, 3, 1))) == []
    progress = made.progress(2)
    assert (progress.match, progress.next, progress.state) == (1, 2, ProgressState.REPLICATE)


@pytest.mark.parametrize(
    ("index", "state", "following"),
    [
        (2, ProgressState.SNAPSHOT, 4),
        (3, ProgressState.REPLICATE, 6),
        (5, ProgressState.REPLICATE, 6),
    ],
)
def test_7_replication_resumes_after_the_snapshot_is_acknowledged(
    index: int, state: ProgressState, following: int
) -> None:
    """Section 7: its acknowledgement, of the snapshot's index or beyond, ends the wait."""
    made = leader_with_lagging_follower(1)
    sent = messages_to(2, made.receives(ack(2, 3, index)))
    progress = made.progress(2)
    assert (progress.match, progress.state, progress.next) == (index, state, following)
    entries = [[entry.index for entry in m.entries] for m in sent if m.entries]
    assert entries == ([[4, 5]] if index == 3 else [])
    assert messages_of_type(MessageType.SNAP, sent) == []


def test_7_delivered_snapshot_is_followed_by_later_entries() -> None:
    """Section 7 (etcd: reported by the application; the leader then probes behind it)."""
    made = leader_with_lagging_follower(1)
    made.receives(Message(MessageType.SNAP_STATUS, 2, 1))
    progress = made.progress(2)
    assert (progress.state, progress.next, progress.pending_snapshot) == (ProgressState.PROBE, 4, 0)
    assert progress.paused, "until it answers"
    message = only_message(made.receives(heartbeat_response(2, 3)))
    assert (message.type, message.index) == (MessageType.APP, 3)


def test_7_a_snapshot_that_was_lost_is_sent_again() -> None:
    """Section 7 (etcd: reported by the application; the next heartbeat's answer tries again)."""
    made = leader_with_lagging_follower(1)
    made.receives(Message(MessageType.SNAP_STATUS, 2, 1, reject=True))
    progress = made.progress(2)
    assert (progress.state, progress.next, progress.match) == (ProgressState.PROBE, 1, 0)
    assert progress.paused
    assert only_message(made.receives(heartbeat_response(2, 3))).type is MessageType.SNAP


def test_7_snapshot_report_without_a_pending_snapshot_is_ignored() -> None:
    """Section 7 (etcd): a late report does not disturb the replication."""
    made = leader_acked_by(2, of=disk_with_terms((1,)))
    before = made.node
    for reject in (False, True):
        assert made.receives(Message(MessageType.SNAP_STATUS, 2, 1, reject=reject)) == []
    assert made.node == before


# -- together ---------------------------------------------------------------------------------


def test_7_lagging_follower_catches_up_by_snapshot_and_log() -> None:
    """Section 7: a server far behind gets the snapshot, then the entries behind it."""
    group = Group({id: disk_with_terms((1,)) for id in (1, 2, 3)})
    group.elect(1)
    for data in ("a", "b", "c"):
        group.sends(group[1].proposes(data))
        group.deliver(among=(1, 2))
    group[1].compacts(4)
    group.sends(group[1].receives(Message(MessageType.UNREACHABLE, 3, 1)))
    group.members[3] = group[3].crashes()
    for _ in range(3):
        group.sends(group[1].ticks())
        group.deliver()
    node = group[3].node
    assert node.log.last_index == group[1].node.log.last_index == 5
    assert (node.commit, node.applied) == (5, 5)
    assert group[1].progress(3).state is ProgressState.REPLICATE


def test_7_a_new_server_far_behind_is_sent_a_snapshot_first() -> None:
    """Dissertation, 4.2.1 and 5.3: a learner of a group with a long history begins with it."""
    group = Group({**{id: disk_with_terms((1, 1)) for id in (1, 2, 3)}, 4: disk_with_terms()})
    group.elect(1, among=(1, 2, 3))
    group.sends(group[1].changes(conf_change((LEARN, 4))))
    group.deliver(among=(1, 2, 3))
    group[1].compacts(4)
    group.sends(group[1].ticks())
    seen = group.deliver()
    assert len(messages_of_type(MessageType.SNAP, seen)) == 1
    node = group[4].node
    assert (node.log.compacted, node.commit) == (4, 4)
    assert node.configuration == Configuration((1, 2, 3), (), (4,))
