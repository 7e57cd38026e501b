"""Linearizable reads without a log entry (dissertation, section 6.4)."""

from __future__ import annotations

from collections.abc import Generator
from math import inf

from attrs import frozen

from wavetank.invariants.invariant import history
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.observed import (
    BecameLeader,
    Committed,
    Handled,
    ReadConfirmed,
    ReadInvoked,
)
from wavetank.model.raft.message import MessageType
from wavetank.model.world import Observation

READ_OBSERVATIONS = (BecameLeader, Committed, ReadInvoked, ReadConfirmed)
READ_REQUEST_TYPE = MessageType.READ_INDEX


@frozen
class ReadFloors:
    """How far anything was known committed, in all and by term, and how far when a read was asked.

    ``floors``: by read; ``floors_by_term``: by read, how far was committed in which term.
    ``lone``: the terms that began with a leader that was the only voter.
    ``own``: by term, the first commit index that took in an entry of that term.
    ``usurped``: the reads that came to a leader without a vote, while another was the only voter.
    """

    committed: int = 0
    by_term: FrozenMap[int, int] = FrozenMap()
    floors: FrozenMap[str, int] = FrozenMap()
    floors_by_term: FrozenMap[str, FrozenMap[int, int]] = FrozenMap()
    lone: frozenset[int] = frozenset()
    own: FrozenMap[int, int] = FrozenMap()
    usurped: frozenset[str] = frozenset()

    def is_answered_unasked(self, seen: ReadConfirmed) -> bool:
        """Whether a leader has asked nobody though it should, because there is one voter (W4).

        etcd-io/raft does not look whether that voter is the leader itself.
        """
        return seen.context in self.usurped or self.is_of_a_lone_beginner(seen)

    def is_of_a_lone_beginner(self, seen: ReadConfirmed) -> bool:
        """Whether a lone voter may have answered that had yet to commit anything of its term.

        It asks nobody, so it does not wait for that either (etcd-io/raft raft.go, IsSingleton);
        the commit index that it has read from its disk may be behind (W4).
        """
        committed = self.floors_by_term.get(seen.context, FrozenMap())
        return seen.term in self.lone and committed.get(seen.term, 0) < self.own.get(seen.term, inf)


def _update_floors(floors: ReadFloors, seen: Observation) -> ReadFloors:
    """The floors after an observation. A read that is asked again keeps its first floor."""
    if isinstance(seen, BecameLeader):
        alone = len(seen.configuration.voters) == 1 and not seen.configuration.outgoing
        return evolve(floors, lone=floors.lone | {seen.term}) if alone else floors
    if isinstance(seen, Handled) and seen.given.type is READ_REQUEST_TYPE:
        node, now = seen.before, seen.before.configuration
        if node.leader == node.id not in now.voters and len(now.voters) == 1 and not now.outgoing:
            return evolve(floors, usurped=floors.usurped | {seen.given.context})
    if isinstance(seen, Committed):
        last = seen.entries[-1].index
        if seen.entries[-1].term == seen.term not in floors.own:
            floors = evolve(floors, own=floors.own.set(seen.term, last))
        known = floors.by_term.get(seen.term, 0)
        if last <= floors.committed and last <= known:
            return floors
        return evolve(
            floors,
            committed=max(last, floors.committed),
            by_term=floors.by_term.set(seen.term, max(last, known)),
        )
    if isinstance(seen, ReadInvoked) and seen.context not in floors.floors:
        return evolve(
            floors,
            floors=floors.floors.set(seen.context, floors.committed),
            floors_by_term=floors.floors_by_term.set(seen.context, floors.by_term),
        )
    return floors


def _describe_stale_read(floors: ReadFloors, seen: ReadConfirmed) -> str:
    floor = floors.floors.get(seen.context, 0)
    if seen.index >= floor:
        return ""
    return (
        f"read {seen.context} may be served at index {seen.index} by member {seen.member}, "
        f"but index {floor} was committed before it was asked"
    )


@history(
    "raft",
    source="dissertation, section 6.4; etcd-io/raft read_only.go",
    start=ReadFloors(),
    sees=(*READ_OBSERVATIONS, Handled),
    of=(READ_REQUEST_TYPE.value,),
)
def read_index_is_fresh(floors: ReadFloors, seen: Observation) -> Generator[str, None, ReadFloors]:
    """A read that a quorum confirms includes all that was committed when it was asked.

    Not asked of a lone voter whose term has just begun, nor of a leader that has left its vote to a
    lone voter (W4), see ``docs/raft.md``.
    """
    if (
        isinstance(seen, ReadConfirmed)
        and not seen.on_lease
        and not floors.is_answered_unasked(seen)
    ):
        stale = _describe_stale_read(floors, seen)
        if stale:
            yield stale
    return _update_floors(floors, seen)


@history(
    "raft",
    source="dissertation, section 6.4, step 1; etcd-io/raft raft.go, IsSingleton",
    start=ReadFloors(),
    sees=(*READ_OBSERVATIONS, Handled),
    of=(READ_REQUEST_TYPE.value,),
    anomaly="W4",
)
def reads_of_a_lone_voter_are_fresh(
    floors: ReadFloors, seen: Observation
) -> Generator[str, None, ReadFloors]:
    """A read of a lone voter includes all that was committed when it was asked. Not so in etcd."""
    if isinstance(seen, ReadConfirmed) and floors.is_answered_unasked(seen):
        stale = _describe_stale_read(floors, seen)
        if stale:
            yield stale
    return _update_floors(floors, seen)


@history(
    "raft",
    source="dissertation, section 6.4.1; etcd-io/raft issue 166",
    start=ReadFloors(),
    sees=READ_OBSERVATIONS,
    anomaly="R10",
)
def lease_reads_are_fresh(
    floors: ReadFloors, seen: Observation
) -> Generator[str, None, ReadFloors]:
    """A read that is served on a lease includes all that was committed when it was asked."""
    if isinstance(seen, ReadConfirmed) and seen.on_lease:
        stale = _describe_stale_read(floors, seen)
        if stale:
            yield stale
    return _update_floors(floors, seen)


@history(
    "raft",
    source="dissertation, section 6.4, step 1; section 5.4",
    start=ReadFloors(),
    sees=READ_OBSERVATIONS,
)
def lease_reads_include_their_own_term(
    floors: ReadFloors, seen: Observation
) -> Generator[str, None, ReadFloors]:
    """A read on a lease misses nothing of its own term, at most what a later leader committed."""
    if isinstance(seen, ReadConfirmed) and seen.on_lease and not floors.is_of_a_lone_beginner(seen):
        by_term = floors.floors_by_term.get(seen.context, FrozenMap())
        floor = max((index for term, index in by_term.items() if term <= seen.term), default=0)
        if seen.index < floor:
            yield (
                f"read {seen.context} may be served at index {seen.index} by member {seen.member} "
                f"in term {seen.term}, but index {floor} was committed in that term or before"
            )
    return _update_floors(floors, seen)
