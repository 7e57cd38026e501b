"""What a node takes for durable is: matches, limits, what is stable, promises."""

import pytest
from attrs import evolve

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
    with_node,
    with_pending_snapshot,
)
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.group.disk import Disk
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.observed import Promised
from wavetank.model.raft.log import Entry, Log, Snapshot
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import NodeConfig, PersistentState, Role, Unstable
from wavetank.model.raft.progress import Progress, ProgressState

# -- raft_match_index_is_durable_on_follower
# -----------------------------------------------------------


def group_with_match_index(match: int, follower, following: int | None = None, **of_leader: object):
    """A leader of term 2 counts member 2 at ``match``."""
    progress = {
        1: Progress(2, 3),
        2: Progress(match, match + 1 if following is None else following),
        3: Progress(),
    }
    made = leader(1, **{"term": 2, "log": log_of(1, 2), "progress": progress, **of_leader})
    return group_of(made, follower, member(3))


def test_match_index_beyond_the_followers_disk_is_reported() -> None:
    evidence = ["leader 1 has matchIndex=2 for member 2, but that member has persisted 1 entry"]
    lacks = member(2, term=2, log=log_of(1))
    assert (
        evidence_of("raft_match_index_is_durable_on_follower", group_with_match_index(2, lacks))
        == evidence
    )
    cached = member(2, term=2, log=log_of(1, 2), synced=log_of(1))
    assert (
        evidence_of("raft_match_index_is_durable_on_follower", group_with_match_index(2, cached))
        == evidence
    )
    assert (
        evidence_of(
            "raft_match_index_is_durable_on_follower",
            group_with_match_index(2, crashed_member(lacks)),
        )
        == evidence
    )


def test_next_index_not_above_match_index_is_reported() -> None:
    has_all = member(2, term=2, log=log_of(1, 2))
    assert evidence_of(
        "raft_match_index_is_durable_on_follower", group_with_match_index(2, has_all, following=2)
    ) == ["leader 1 has matchIndex=2 and nextIndex=2 for member 2; nextIndex must be greater"]


@pytest.mark.parametrize(
    "group",
    [
        group_with_match_index(2, member(2, term=2, log=log_of(1, 2))),
        group_with_match_index(2, member(2, term=1, log=log_of(1, 2, 2))),
        group_with_match_index(2, member(2, term=2, log=log_of(after=(2, 2)))),
        group_with_match_index(1, member(2, term=2, log=log_of(1, 2))),
        group_with_match_index(2, member(2, term=3, log=log_of(1))),
        group_with_match_index(2, with_disk(crashed_member(member(2, log=log_of(1))), term=3)),
        group_with_match_index(
            2, member(2, term=2, log=log_of(1)), configuration=Configuration((2, 3))
        ),
        group_with_match_index(2, member(2, term=2, log=log_of(1)), role=Role.FOLLOWER),
    ],
    ids=[
        "just that",
        "more",
        "in a snapshot",
        "less is counted",
        "the follower is in a later term",
        "its disk is in a later term",
        "the leader was removed",
        "it does not lead",
    ],
)
def test_match_index_within_the_followers_disk_is_accepted(group) -> None:
    assert holds("raft_match_index_is_durable_on_follower", group)


# -- raft_leader_respects_flow_control_limits -----------------------------------------------------


def group_with_inflights(messages: int, **more: object):
    """A leader that may have two messages in flight to a follower has so many."""
    flying = Progress(
        0, messages + 1, ProgressState.REPLICATE, inflights=tuple((i, 1) for i in range(messages))
    )
    made = leader(1, **{"limits": NodeConfig(max_inflight=2), "progress": {2: flying}, **more})
    return group_of(made, member(2))


def test_inflights_above_the_limit_are_reported() -> None:
    assert evidence_of("raft_leader_respects_flow_control_limits", group_with_inflights(3)) == [
        "leader 1 has 3 messages in flight to member 2, exceeding MaxInflightMsgs=2"
    ]


def test_inflights_at_the_limit_are_accepted() -> None:
    assert holds("raft_leader_respects_flow_control_limits", group_with_inflights(2))
    assert holds(
        "raft_leader_respects_flow_control_limits", group_with_inflights(3, role=Role.FOLLOWER)
    )
    asleep = crashed_member(group_with_inflights(3).members[1])
    assert holds("raft_leader_respects_flow_control_limits", group_of(asleep, member(2)))


def group_with_uncommitted(
    *values: str, committed: int = 0, older: tuple[str, ...] = (), **more: object
):
    """A leader of term 2 that may hold four uncommitted bytes has accepted these values."""
    entries = [Entry(1, i, value) for i, value in enumerate(older, 1)]
    entries += [Entry(2, i, value) for i, value in enumerate(values, len(older) + 1)]
    limits = NodeConfig(max_uncommitted_size=4)
    made = leader(
        1, **{"term": 2, "log": Log(tuple(entries)), "commit": committed, "limits": limits, **more}
    )
    return group_of(made, member(2))


def test_uncommitted_size_above_the_limit_is_reported() -> None:
    assert evidence_of(
        "raft_leader_respects_flow_control_limits", group_with_uncommitted("aa", "bb", "c")
    ) == [
        "leader 1 has accepted 5 bytes of uncommitted entries, exceeding "
        "MaxUncommittedEntriesSize=4"
    ]
    assert evidence_of(
        "raft_leader_respects_flow_control_limits",
        group_with_uncommitted("a", "bb", "cc", committed=0),
    ) == [
        "leader 1 has accepted 5 bytes of uncommitted entries, exceeding "
        "MaxUncommittedEntriesSize=4"
    ]
    assert (
        evidence_of("raft_leader_respects_flow_control_limits", group_with_uncommitted("äää")) == []
    )
    assert evidence_of(
        "raft_leader_respects_flow_control_limits", group_with_uncommitted("ää", "ö")
    ) == [
        "leader 1 has accepted 6 bytes of uncommitted entries, exceeding "
        "MaxUncommittedEntriesSize=4"
    ]


@pytest.mark.parametrize(
    "group",
    [
        group_with_uncommitted("aa", "bb"),
        group_with_uncommitted("aaaaaaaa"),
        group_with_uncommitted("aa", "bb", "cc", committed=1),
        group_with_uncommitted("aa", "bb", "c", older=("x",)),
        group_with_uncommitted("aa", "bb", "cc", limits=NodeConfig()),
        group_with_uncommitted("aa", "bb", "cc", role=Role.FOLLOWER),
    ],
    ids=[
        "just as much",
        "the first is as large as it likes",
        "some is committed",
        "an older entry made room",
        "no limit",
        "a follower",
    ],
)
def test_uncommitted_size_at_the_limit_is_accepted(group) -> None:
    assert holds("raft_leader_respects_flow_control_limits", group)


# -- raft_stable_entries_are_on_disk ----------------------------------------------


def group_with_stable_index(upto: int, on_disk: Log, log: Log = Log((Entry(1, 1), Entry(2, 2)))):  # noqa: B008
    made = member(1, term=2, log=log, synced=on_disk)
    return group_of(with_node(made, unstable=Unstable(upto + 1, log.last_index + 1)))


def test_stable_entry_missing_from_disk_is_reported() -> None:
    assert evidence_of(
        "raft_stable_entries_are_on_disk", group_with_stable_index(2, log_of(1))
    ) == ["member 1 treats index 2 (term 2) as stable, but its disk has no entry at that index"]


def test_stable_entry_with_another_term_on_disk_is_reported() -> None:
    assert evidence_of(
        "raft_stable_entries_are_on_disk", group_with_stable_index(2, log_of(1, 1))
    ) == [
        "member 1 treats index 2 (term 2) as stable, but its disk has an entry of term 1 at that "
        "index"
    ]


@pytest.mark.parametrize(
    "group",
    [
        group_with_stable_index(2, log_of(1, 2)),
        group_with_stable_index(1, log_of(1, 1)),
        group_with_stable_index(0, Log()),
        group_with_stable_index(2, log_of(after=(2, 2))),
        group_with_stable_index(2, log_of(1, 2), log=log_of(after=(2, 2))),
        group_of(with_pending_snapshot(member(1), Snapshot(3, 1, THREE))),
        group_of(crashed_member(member(1, log=log_of(1), synced=Log()))),
    ],
    ids=[
        "all of it is there",
        "only up to where they agree",
        "nothing",
        "in a snapshot on disk",
        "compacted in memory only",
        "a snapshot is on its way to the disk",
        "down",
    ],
)
def test_stable_entries_on_disk_are_accepted(group) -> None:
    assert holds("raft_stable_entries_are_on_disk", group)


# -- raft_syncs_before_acking_or_voting
# ---------------------------------------------------------------------


def ack_or_vote_step(
    message: Message, synced: PersistentState
) -> tuple[RaftGroup, RaftGroup, Promised]:
    """A step in which member 2, with this on its disk, sends the message."""
    second = evolve(member(2), disk=Disk(synced, synced))
    group = group_of(member(1), second, member(3))
    return group, group, Promised(2, message)


VOTE = Message(MessageType.VOTE_RESP, 2, 1, 3)
ACK = Message(MessageType.APP_RESP, 2, 1, 3, index=2)


@pytest.mark.parametrize(
    ("message", "synced"),
    [
        (VOTE, PersistentState(term=2, vote=1)),
        (VOTE, PersistentState(term=3, vote=3)),
        (VOTE, PersistentState(term=3)),
        (ACK, PersistentState(term=3, log=log_of(1))),
        (ACK, PersistentState(term=2, log=log_of(1))),
        (ACK, PersistentState(term=2, log=log_of(1, 3))),
    ],
    ids=[
        "an older term",
        "another vote",
        "no vote",
        "an entry short",
        "older and short",
        "the entry without the term",
    ],
)
def test_ack_or_vote_before_sync_is_reported(message: Message, synced: PersistentState) -> None:
    what = "that vote" if message is VOTE else "those entries"
    assert evidence_of(
        "raft_syncs_before_acking_or_voting", *ack_or_vote_step(message, synced)
    ) == [f"member 2 sent {message.sentence()} before syncing {what} to disk"]


@pytest.mark.parametrize(
    ("message", "synced"),
    [
        (VOTE, PersistentState(term=3, vote=1)),
        (VOTE, PersistentState(term=4, vote=3)),
        (ACK, PersistentState(term=3, log=log_of(1, 3))),
        (ACK, PersistentState(term=3, log=log_of(after=(2, 1)))),
        (ACK, PersistentState(term=4, log=log_of(1))),
    ],
    ids=[
        "that vote",
        "a later term",
        "just that entry",
        "in a snapshot",
        "overwritten in a later term",
    ],
)
def test_ack_or_vote_after_sync_is_accepted(message: Message, synced: PersistentState) -> None:
    assert holds("raft_syncs_before_acking_or_voting", *ack_or_vote_step(message, synced))


def test_unstable_snapshot_without_a_pending_write_is_reported() -> None:
    waits = with_node(member(2), unstable=Unstable(snapshot=Snapshot(2, 1)))
    assert evidence_of("raft_unstable_snapshot_has_pending_write", group_of(member(1), waits)) == [
        "member 2 is waiting for a snapshot to be persisted, but no disk write or "
        "acknowledgement is pending"
    ]
    answered = evolve(waits, memory=evolve(waits.memory, storage_responses=(ACK,)))
    assert holds("raft_unstable_snapshot_has_pending_write", group_of(member(1), answered))
