"""Section 7, figure 13 (dissertation, figure 5.3): InstallSnapshot, what its receiver does."""

import pytest

from tests.model.raft.paper.vocabulary import (
    append_entries,
    disk_with_terms,
    follower,
    heartbeat,
    install_snapshot,
    leader,
    member,
    only_message,
    terms_of,
)
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import Role, Unstable
from wavetank.model.raft.snapshot import restore_snapshot
from wavetank.model.raft.step import step


def test_7_install_1_an_older_term_is_refused() -> None:
    """Figure 13, step 1: a snapshot of a deposed leader is ignored."""
    made = follower(disk_with_terms((1,), term=3))
    before = made.node
    assert made.receives(install_snapshot(2, 9, 2)) == []
    assert made.node == before


def test_7_install_7_log_without_the_last_included_entry_is_discarded() -> None:
    """Figure 13, step 7: then nothing of the log is known to be right, all of it goes."""
    for log in ((), (1,), (1, 1, 1), (1, 1, 1, 1, 1, 1)):
        made = follower(disk_with_terms(log, term=3))
        answer = only_message(made.receives(install_snapshot(3, 4, 2)))
        node = made.node
        assert (node.log.entries, node.log.compacted, node.log.compacted_term) == ((), 4, 2)
        assert (node.commit, node.applied) == (4, 4)
        assert (answer.type, answer.target, answer.index, answer.reject) == (
            *(MessageType.APP_RESP, 2, 4),
            False,
        )


def test_7_install_8_the_state_machine_starts_over_from_the_snapshot() -> None:
    """Figure 13, step 8: the snapshot reaches the application, and so does its configuration."""
    made = follower(disk_with_terms((1,)))
    message = install_snapshot(3, 4, 2, voters=(1, 2, 5), learners=(6,))
    made.receives(message)
    assert made.snapshots == [message.snapshot]
    assert made.applied == []
    assert made.node.unstable == Unstable(offset=5, in_progress=5)
    assert made.node.configuration == Configuration((1, 2, 5), (), (6,))
    assert list(made.node.progress) == [1, 2, 5, 6]
    assert [m.target for m in made.campaigns()] == [2, 5]


def test_7_install_8_joint_configuration_is_restored() -> None:
    """Figure 13, step 8: whichever configuration was in force at that index."""
    made = follower(disk_with_terms((1,)))
    made.receives(install_snapshot(3, 4, 2, voters=(1, 2), outgoing=(1, 5, 6), learners_next=(5,)))
    assert made.node.configuration == Configuration((1, 2), (1, 5, 6), (), (5,))
    assert [m.target for m in made.campaigns()] == [2, 5, 6]


def test_7_install_6_log_with_the_last_included_entry_is_retained() -> None:
    """Figure 13, step 6: what follows it stays (etcd: and all before, it is a commit index)."""
    made = follower(disk_with_terms((1, 1, 2, 2)))
    answer = only_message(made.receives(install_snapshot(3, 3, 2)))
    assert terms_of(made.node.log) == [1, 1, 2, 2]
    assert (made.node.log.compacted, made.node.commit, made.snapshots) == (0, 3, [])
    assert (answer.index, answer.reject) == (3, False)
    assert [entry.index for entry in made.applied] == [1, 2, 3]


@pytest.mark.parametrize(("index", "taken"), [(1, False), (2, False), (3, True)])
def test_7_install_snapshot_at_or_below_the_commit_index_is_ignored(
    index: int, taken: bool
) -> None:
    """Section 7: a snapshot up to the commit index or before it brings nothing new."""
    made = follower(disk_with_terms((1, 1, 1, 1), commit=2, term=3))
    answer = only_message(made.receives(install_snapshot(3, index, 3)))
    assert (made.snapshots != []) is taken
    assert made.node.commit == (3 if taken else 2)
    assert (answer.index, answer.reject) == (3 if taken else 2, False)
    assert terms_of(made.node.log) == ([] if taken else [1, 1, 1, 1])


def test_7_install_compares_with_the_commit_index_not_last_applied() -> None:
    """Section 7: such a snapshot would bring nothing new, whatever was applied."""
    made = follower(disk_with_terms((1, 1, 1, 1)))
    made.does(lambda node: step(node, heartbeat(1, commit=2)))
    made.does(lambda node: step(node, install_snapshot(3, 2, 3)))
    assert (made.node.log.last_index, made.node.unstable.snapshot) == (4, None)


def test_7_install_missing_snapshot_is_treated_as_empty() -> None:
    """Section 7 (etcd): answered with the commit index."""
    made = follower(disk_with_terms((1, 1), commit=1))
    answer = only_message(made.receives(Message(MessageType.SNAP, 2, 1, 1)))
    assert (answer.type, answer.index, answer.reject) == (MessageType.APP_RESP, 1, False)


def test_7_install_is_not_for_leaders() -> None:
    """Section 7 (etcd: should never happen; it would give up its term rather than its log)."""
    made = leader(disk_with_terms((1,)))
    snapshot = install_snapshot(2, 9, 2).snapshot
    assert snapshot is not None
    node = restore_snapshot(made.node, snapshot)
    assert (node.role, node.term, node.leader) == (Role.FOLLOWER, 3, 0)
    assert node.log == made.node.log


def test_7_install_duplicate_snapshot_is_installed_once() -> None:
    """Section 7: the second one is up to the commit index."""
    made = follower(disk_with_terms((1,)))
    made.receives(install_snapshot(3, 4, 2), install_snapshot(3, 4, 2))
    assert len(made.snapshots) == 1
    assert made.node.commit == 4


def test_7_install_snapshot_without_the_receiver_is_ignored() -> None:
    """Section 7 (etcd: should never happen, and would leave a node without any place)."""
    made = follower(disk_with_terms((1,)))
    answer = only_message(made.receives(install_snapshot(3, 4, 2, voters=(2, 3))))
    assert (answer.index, made.node.commit, made.snapshots) == (0, 0, [])
    assert made.node.configuration == Configuration((1, 2, 3))


@pytest.mark.parametrize(
    "place",
    [
        {"voters": (1, 2)},
        {"voters": (2, 3), "learners": (1,)},
        {"voters": (2, 3), "outgoing": (1, 2)},
    ],
)
def test_7_install_voters_of_either_half_and_learners_take_snapshots(place) -> None:
    """Section 7: whatever its place in the snapshot's configuration, it is a place."""
    made = follower(disk_with_terms((1,)))
    assert only_message(made.receives(install_snapshot(3, 4, 2, **place))).index == 4


def test_7_install_log_continues_after_the_snapshot() -> None:
    """Section 7: the log begins anew with what follows the last included entry."""
    made = follower(disk_with_terms((1, 1)))
    made.receives(install_snapshot(3, 4, 2))
    answer = only_message(made.receives(append_entries(3, (4, 2), (3, 3), commit=5)))
    assert (answer.reject, answer.index) == (False, 6)
    assert [entry.index for entry in made.applied] == [5]
    assert [entry.index for entry in made.written] == [5, 6]
    assert made.node.log.last_index == 6


def test_7_install_server_with_an_unsaved_snapshot_does_not_campaign() -> None:
    """Section 7 (etcd): until it is on disk, a crash would bring the older log back."""
    made = follower(disk_with_terms((1,)))
    made.does(lambda node: step(node, install_snapshot(3, 4, 2)))
    before = made.node
    made.does(lambda node: step(node, Message(MessageType.HUP, 1, 1)))
    assert made.node == before
    made.settles()
    made.campaigns()
    assert made.node.role is Role.CANDIDATE


def test_7_install_snapshot_is_acknowledged_once_it_is_on_disk() -> None:
    """Section 7: like entries, a snapshot is durable before the leader may count on it."""
    made = follower(disk_with_terms((1,)))
    made.does(lambda node: step(node, install_snapshot(3, 4, 2)))
    assert made.node.outbox == ()
    ready = made.ready()
    assert ready.snapshot is not None
    assert [(m.type, m.index) for m in ready.messages] == [(MessageType.APP_RESP, 4)]
    assert ready.committed_entries == (), "there is nothing to apply before that"


def test_7_install_later_entries_are_applied_after_the_snapshot() -> None:
    """Section 7 (etcd): entries that are committed behind it wait for the next Ready."""
    made = follower(disk_with_terms((1,)))
    made.does(lambda node: step(node, install_snapshot(3, 4, 2)))
    made.does(lambda node: step(node, append_entries(3, (4, 2), (3,), commit=5)))
    ready = made.ready()
    assert ready.snapshot is not None
    assert [entry.index for entry in ready.entries] == [5]
    assert ready.committed_entries == ()
    assert [entry.index for entry in made.ready().committed_entries] == [5]


def test_7_install_a_snapshot_counts_as_contact_with_the_leader() -> None:
    """Section 7: it comes from the leader, so the election timer starts again."""
    made = member(disk_with_terms((1,), term=3))
    made.ticks(9)
    made.receives(install_snapshot(3, 4, 2, source=3))
    assert (made.node.leader, made.node.election_elapsed) == (3, 0)
