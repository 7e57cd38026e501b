"""Leader Completeness and State Machine Safety over a whole run (Raft paper, figure 3)."""

from __future__ import annotations

from collections.abc import Generator, Iterator

from attrs import frozen

from wavetank.invariants.invariant import history
from wavetank.invariants.raft.evidence import describe_entry
from wavetank.invariants.raft.quorums import has_entry
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.observed import (
    Applied,
    BecameLeader,
    Committed,
    Crashed,
    Restarted,
    Restored,
)
from wavetank.model.raft.log import Entry, Snapshot
from wavetank.model.semantic_types import Index, MemberId, Term

NO_ENTRIES: FrozenMap[Index, Entry] = FrozenMap()


@frozen
class CommittedLog:
    """All entries that any member has known to be committed.

    - ``entries``: the entries by index.
    - ``known_in``: the lowest term in which each index was known to be committed.
    - ``leaders``: the elected leader of each term.
    """

    entries: FrozenMap[Index, Entry] = NO_ENTRIES
    known_in: FrozenMap[Index, Term] = FrozenMap()
    leaders: FrozenMap[Term, BecameLeader] = FrozenMap()


def _find_conflicting_entries(
    entries: FrozenMap[Index, Entry], new_entries: tuple[Entry, ...], prefix: str, verb: str
) -> Iterator[str]:
    for entry in new_entries:
        other = entries.get(entry.index)
        if other is not None and other != entry:
            yield (
                f"{prefix} the entry at {describe_entry(entry)}, but a different entry was "
                f"already {verb} at {describe_entry(other)}"
            )


def _check_leader_has_entry(leader: BecameLeader, entry: Entry, term: Term) -> Iterator[str]:
    """Yield a violation if the leader lacks an entry that was committed in an earlier term."""
    if term < leader.term and not has_entry(leader.log, entry.index, entry.term):
        yield (
            f"member {leader.member} is leader in term {leader.term}, but its log lacks the entry "
            f"at {describe_entry(entry)}, which was committed in term {term}"
        )


@history(
    "raft",
    source="Raft paper, figure 3: leader completeness",
    start=CommittedLog(),
    sees=(Committed, BecameLeader),
)
def leader_completeness(
    committed: CommittedLog, seen: Committed | BecameLeader
) -> Generator[str, None, CommittedLog]:
    """An entry committed in one term is present in the log of the leader of every later term."""
    if isinstance(seen, Committed):
        yield from _find_conflicting_entries(
            committed.entries, seen.entries, f"member {seen.member} commits", "committed"
        )
        known_in = committed.known_in
        # The entries not yet known to be committed in this term or an earlier one.
        new_entries = [e for e in seen.entries if seen.term < known_in.get(e.index, seen.term + 1)]
        if not new_entries:
            return committed
        for leader in committed.leaders.values():
            for entry in new_entries:
                yield from _check_leader_has_entry(leader, entry, seen.term)
        first_seen = {e.index: e for e in new_entries if e.index not in committed.entries}
        return evolve(
            committed,
            entries=committed.entries.update(first_seen),
            known_in=known_in.update({e.index: seen.term for e in new_entries}),
        )
    for index, entry in committed.entries.items():
        violations = tuple(_check_leader_has_entry(seen, entry, committed.known_in[index]))
        if violations:
            yield from violations
            break
    return evolve(committed, leaders=committed.leaders.set(seen.term, seen))


@frozen
class AppliedLog:
    """All applied ``entries`` by index, and each running member's applied index (``upto``)."""

    entries: FrozenMap[Index, Entry] = NO_ENTRIES
    upto: FrozenMap[MemberId, Index] = FrozenMap()


def _check_snapshot_contents(
    entries: FrozenMap[Index, Entry], snapshot: Snapshot, member: int
) -> Iterator[str]:
    """Yield a violation unless the snapshot holds exactly the entries applied up to its index."""
    if not snapshot.index:
        return
    values = tuple(e.data for i, e in entries.items() if i <= snapshot.index and e.data)
    if isinstance(snapshot.data, tuple) and snapshot.data != values:
        yield (
            f"member {member} restores a snapshot at index {snapshot.index} with the values "
            f"{list(snapshot.data)}, but the values applied up to that index were {list(values)}"
        )
    entry = entries.get(snapshot.index)
    if entry is not None and entry.term != snapshot.term:
        yield (
            f"member {member} restores a snapshot that ends at index {snapshot.index} (term "
            f"{snapshot.term}), but the applied entry was at {describe_entry(entry)}"
        )


@history(
    "raft",
    source="Raft paper, figure 3 and section 7",
    start=AppliedLog(),
    sees=(Applied, Crashed, Restarted, Restored),
)
def state_machine_safety(
    applied: AppliedLog, seen: Applied | Crashed | Restarted | Restored
) -> Generator[str, None, AppliedLog]:
    """No two members apply different entries at one index, and each applies in order without
    gaps.
    """
    if isinstance(seen, Crashed):
        return evolve(applied, upto=applied.upto.discard(seen.member))
    if isinstance(seen, Restarted | Restored):
        yield from _check_snapshot_contents(applied.entries, seen.snapshot, seen.member)
        if seen.snapshot.index < applied.upto.get(seen.member, 0):
            yield (
                f"member {seen.member} restores a snapshot at index {seen.snapshot.index}, "
                f"although it had already applied index {applied.upto[seen.member]}"
            )
        return evolve(applied, upto=applied.upto.set(seen.member, seen.snapshot.index))
    expected = applied.upto.get(seen.member, 0) + 1
    indexes = [entry.index for entry in seen.entries]
    if indexes != list(range(expected, expected + len(indexes))):
        yield (
            f"member {seen.member} applies the entries at indexes {indexes}; expected consecutive "
            f"indexes from {expected}"
        )
    yield from _find_conflicting_entries(
        applied.entries, seen.entries, f"member {seen.member} applies", "applied"
    )
    return AppliedLog(
        applied.entries.update({entry.index: entry for entry in seen.entries}),
        applied.upto.set(seen.member, indexes[-1]),
    )
