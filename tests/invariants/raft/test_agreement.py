"""What a whole run agrees on: leader completeness and state machine safety."""

import pytest

from tests.invariants.raft.by_hand import evidence_of, holds
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.group.observed import (
    Applied,
    BecameLeader,
    Committed,
    Crashed,
    Restarted,
    Restored,
)
from wavetank.model.raft.log import Entry, Log, Snapshot

ONE, TWO = Entry(1, 1, "a"), Entry(2, 2, "b")

# -- leader_completeness ----------------------------------------------------------------------


def test_later_leader_without_a_committed_entry_is_reported() -> None:
    assert evidence_of(
        "leader_completeness",
        Committed(1, 2, (ONE, TWO)),
        BecameLeader(3, 3, Log((ONE,))),
    ) == [
        "member 3 is leader in term 3, but its log lacks the entry at index 2 (term 2, data b), "
        "which was committed in term 2"
    ]


def test_an_entry_of_another_term_in_its_place_does_not_count() -> None:
    log = Log((ONE, Entry(1, 2, "c")))
    assert evidence_of(
        "leader_completeness", Committed(1, 2, (ONE, TWO)), BecameLeader(3, 3, log)
    ) == [
        "member 3 is leader in term 3, but its log lacks the entry at index 2 (term 2, data b), "
        "which was committed in term 2"
    ]


def test_only_the_first_missing_entry_is_reported() -> None:
    assert evidence_of(
        "leader_completeness", Committed(1, 2, (ONE, TWO)), BecameLeader(3, 3, Log())
    ) == [
        "member 3 is leader in term 3, but its log lacks the entry at index 1 (term 1, data a), "
        "which was committed in term 2"
    ]


@pytest.mark.parametrize(
    ("term", "log"),
    [
        (3, Log((ONE, TWO))),
        (3, Log((ONE, TWO, Entry(2, 3)))),
        (3, Log((), 2, 2)),
        (3, Log((Entry(3, 4),), 3, 2)),
        (2, Log((ONE,))),
        (1, Log()),
    ],
    ids=["has all", "has more", "compacted up to it", "compacted beyond", "same term", "earlier"],
)
def test_leader_with_all_earlier_committed_entries_is_accepted(term: int, log: Log) -> None:
    seen = (Committed(1, 2, (ONE, TWO)), BecameLeader(3, term, log))
    assert holds("leader_completeness", *seen)


def test_leader_elected_before_the_commit_was_observed_is_checked() -> None:
    assert evidence_of(
        "leader_completeness", BecameLeader(3, 4, Log((ONE,))), Committed(1, 3, (ONE, TWO))
    ) == [
        "member 3 is leader in term 4, but its log lacks the entry at index 2 (term 2, data b), "
        "which was committed in term 3"
    ]


def test_lowest_term_that_committed_an_entry_counts() -> None:
    assert evidence_of(
        "leader_completeness",
        Committed(1, 5, (ONE, TWO)),
        Committed(2, 3, (ONE, TWO)),
        BecameLeader(3, 4, Log((ONE,))),
    ) == [
        "member 3 is leader in term 4, but its log lacks the entry at index 2 (term 2, data b), "
        "which was committed in term 3"
    ]


def test_conflicting_committed_entries_are_reported() -> None:
    assert evidence_of(
        "leader_completeness", Committed(1, 2, (ONE,)), Committed(2, 3, (Entry(3, 1, "c"),))
    ) == [
        "member 2 commits the entry at index 1 (term 3, data c), but a different entry was "
        "already committed at index 1 (term 1, data a)"
    ]


def test_matching_committed_entries_are_accepted() -> None:
    seen = (Committed(1, 2, (ONE,)), Committed(2, 3, (ONE, TWO)), Committed(1, 3, (TWO,)))
    assert holds("leader_completeness", *seen)


# -- state_machine_safety ---------------------------------------------------------------------

APPLIED = (Applied(1, (ONE,)), Applied(1, (TWO,)))


def snapshot_of(data: tuple[str, ...] = ("a", "b"), index: int = 2, term: int = 2) -> Snapshot:
    return Snapshot(index, term, Configuration((1, 2, 3)), data)


def test_different_entries_applied_at_one_index_are_reported() -> None:
    assert evidence_of("state_machine_safety", *APPLIED, Applied(2, (ONE, Entry(3, 2, "c")))) == [
        "member 2 applies the entry at index 2 (term 3, data c), but a different entry was "
        "already applied at index 2 (term 2, data b)"
    ]


def test_gap_in_applied_entries_is_reported() -> None:
    assert evidence_of("state_machine_safety", Applied(1, (ONE,)), Applied(1, (Entry(2, 3),))) == [
        "member 1 applies the entries at indexes [3]; expected consecutive indexes from 2"
    ]


def test_entry_applied_twice_is_reported() -> None:
    assert evidence_of("state_machine_safety", Applied(1, (ONE,)), Applied(1, (ONE, TWO))) == [
        "member 1 applies the entries at indexes [1, 2]; expected consecutive indexes from 2"
    ]


def test_members_apply_the_same_entries_each_at_its_own_pace() -> None:
    assert holds("state_machine_safety", *APPLIED, Applied(2, (ONE,)), Applied(3, (ONE, TWO)))


def test_a_member_that_crashed_applies_again_from_its_snapshot_on() -> None:
    again = (Crashed(1), Restarted(1), Applied(1, (ONE, TWO)))
    assert holds("state_machine_safety", *APPLIED, *again)
    from_snapshot = (Crashed(1), Restarted(1, snapshot_of(("a",), 1, 1)), Applied(1, (TWO,)))
    assert holds("state_machine_safety", *APPLIED, *from_snapshot)
    assert evidence_of("state_machine_safety", *APPLIED, *from_snapshot, Applied(1, (TWO,))) == [
        "member 1 applies the entries at indexes [2]; expected consecutive indexes from 3"
    ]


def test_entries_in_a_restored_snapshot_are_not_applied_again() -> None:
    restored = (*APPLIED, Restored(3, snapshot_of()))
    assert holds("state_machine_safety", *restored, Applied(3, (Entry(2, 3, "c"),)))
    assert evidence_of("state_machine_safety", *restored, Applied(3, (TWO,))) == [
        "member 3 applies the entries at indexes [2]; expected consecutive indexes from 3"
    ]


def test_snapshot_missing_a_value_is_reported() -> None:
    assert evidence_of("state_machine_safety", *APPLIED, Restored(3, snapshot_of(("a",)))) == [
        "member 3 restores a snapshot at index 2 with the values ['a'], but the values applied "
        "up to that index were ['a', 'b']"
    ]


def test_snapshot_with_a_wrong_last_term_is_reported() -> None:
    assert evidence_of("state_machine_safety", *APPLIED, Restored(3, snapshot_of(term=1))) == [
        "member 3 restores a snapshot that ends at index 2 (term 1), but the applied entry was "
        "at index 2 (term 2, data b)"
    ]


def test_restoring_an_older_snapshot_while_running_is_reported() -> None:
    older = snapshot_of(("a",), 1, 1)
    assert evidence_of("state_machine_safety", *APPLIED, Restored(1, older)) == [
        "member 1 restores a snapshot at index 1, although it had already applied index 2"
    ]
    assert holds("state_machine_safety", *APPLIED, Restored(1, snapshot_of()))


def test_entries_without_a_value_are_no_part_of_the_state() -> None:
    applied = Applied(1, (ONE, Entry(2, 2), Entry(2, 3, "c")))
    assert holds("state_machine_safety", applied, Restored(3, snapshot_of(("a", "c"), 3)))


def test_bootstrap_snapshot_does_not_constrain_values() -> None:
    begins = Snapshot(configuration=Configuration((1, 2, 3)))
    assert holds("state_machine_safety", Applied(1, (ONE,)), Crashed(1), Restarted(1, begins))
