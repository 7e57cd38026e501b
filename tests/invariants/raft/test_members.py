"""What a member holds fits together: configuration, progress, disk and application."""

from tests.invariants.raft.by_hand import (
    THREE,
    crashed_member,
    evidence_of,
    group_of,
    holds,
    leader,
    log_of,
    member,
    with_disk,
)
from wavetank.model.raft.conf_change import (
    ChangeType,
    ConfChange,
    ConfChangeSingle,
    ConfChangeTransition,
    Configuration,
)
from wavetank.model.raft.group.member import step_member
from wavetank.model.raft.group.observed import Restored
from wavetank.model.raft.log import Entry, Log, Snapshot
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import NodeConfig
from wavetank.model.raft.progress import Progress


def test_a_commit_index_beyond_the_log_is_a_panic() -> None:
    def with_commit(commit: int):
        beat = Message(MessageType.HEARTBEAT, 2, 1, 1, commit=commit)
        return group_of(step_member(member(1, log=log_of(1)), beat).member)

    assert holds("raft_member_never_panics", with_commit(1))
    assert evidence_of("raft_member_never_panics", with_commit(2)) == [
        "member 1 panics: tocommit(2) is out of range [lastIndex(1)]"
    ]


def test_voter_demoted_jointly_becomes_a_learner_only_on_leaving() -> None:
    demotion = ConfChange(
        (ConfChangeSingle(ChangeType.ADD_LEARNER_NODE, 3),), ConfChangeTransition.IMPLICIT
    )

    def at(applied: int, now: Configuration):
        log = Log((Entry(1, 1, change=demotion),))
        return group_of(member(1, log=log, commit=1, applied=applied, configuration=now))

    joint = Configuration((1, 2), (1, 2, 3), (), (3,), auto_leave=True)
    assert holds("raft_config_matches_applied_conf_changes", at(0, THREE), at(1, joint))
    assert evidence_of(
        "raft_config_matches_applied_conf_changes",
        at(0, THREE),
        at(1, Configuration((1, 2), (), (3,))),
    )


def test_a_leader_tracks_all_members() -> None:
    assert holds("raft_progress_tracker_matches_config", group_of(leader(1)))
    assert evidence_of(
        "raft_progress_tracker_matches_config", group_of(leader(1, progress={1: Progress()}))
    )


def test_async_apply_waits_for_the_log_to_be_synced() -> None:
    log = log_of(1)
    waits = {"log": log, "to_apply": log.entries, "limits": NodeConfig(async_storage_writes=True)}
    assert holds("raft_apply_waits_for_snapshot_and_sync", group_of(member(1, **waits)))
    assert evidence_of(
        "raft_apply_waits_for_snapshot_and_sync", group_of(member(1, synced=Log(), **waits))
    )
    assert holds("raft_pending_writes_cover_whole_log", group_of(member(1, log=log, synced=Log())))
    assert evidence_of(
        "raft_pending_writes_cover_whole_log", group_of(with_disk(member(1, log=log), log=Log()))
    )


def test_restored_snapshot_is_durable_and_applied() -> None:
    group = group_of(member(1, log=log_of(after=(2, 1))))
    assert holds(
        "raft_restored_snapshot_is_durable_and_applied",
        group,
        group,
        Restored(1, Snapshot(2, 1, THREE, ())),
    )
    assert evidence_of(
        "raft_restored_snapshot_is_durable_and_applied",
        group,
        group,
        Restored(1, Snapshot(2, 1, THREE, ("v1",))),
    )


def test_leadership_transfer_completes() -> None:
    assert holds("raft_pending_reads_and_transfers_complete", group_of(leader(1)))
    assert evidence_of(
        "raft_pending_reads_and_transfers_complete", group_of(leader(1, transferee=2))
    )


def test_majority_elects_a_leader_while_a_member_stays_down() -> None:
    rest = (member(2, leader=1), crashed_member(member(3)))
    bounds = {"changes": 0, "minority_stays_down": True}
    assert holds("raft_leader_is_eventually_elected", group_of(leader(1), *rest, **bounds))
    assert evidence_of(
        "raft_leader_is_eventually_elected", group_of(member(1), *rest, **bounds)
    ) == ["the cluster has no leader"]
