"""Linearizability of ReadIndex and lease-based reads (dissertation, 6.4)."""

from __future__ import annotations

from collections.abc import Generator
from math import inf

from attrs import frozen

from wavetank.invariants.invariant import history
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Observation
from wavetank.model.raft.group.observed import (
    BecameLeader,
    Committed,
    Handled,
    ReadConfirmed,
    ReadInvoked,
)
from wavetank.model.raft.message import MessageType

READ_OBSERVATIONS = (BecameLeader, Committed, ReadInvoked, ReadConfirmed)
READ_REQUEST_TYPE = MessageType.READ_INDEX


@frozen
class MinReadIndexes:
    """The highest known commit index, now and at the time of each read request.

    - ``committed``, ``by_term``: the highest known commit index, overall and by term.
    - ``floors``, ``floors_by_term``: their values when each read was requested, by read context.
    - ``lone``: the terms whose leader was the only voter when it was elected.
    - ``own``: for each term, the first commit index that included an entry of that term.
    - ``usurped``: the reads received by a non-voting leader while another member was the only
      voter.
    """

    committed: int = 0
    by_term: FrozenMap[int, int] = FrozenMap()
    floors: FrozenMap[str, int] = FrozenMap()
    floors_by_term: FrozenMap[str, FrozenMap[int, int]] = FrozenMap()
    lone: frozenset[int] = frozenset()
    own: FrozenMap[int, int] = FrozenMap()
    usurped: frozenset[str] = frozenset()

    def is_answered_unasked(self, seen: ReadConfirmed) -> bool:
        """Return whether the leader skipped a necessary check because there is one voter (W4).

        etcd-io/raft does not check whether that voter is the leader itself.
        """
        return seen.context in self.usurped or self.is_of_a_lone_beginner(seen)

    def is_of_a_lone_beginner(self, seen: ReadConfirmed) -> bool:
        """Return whether a single voter may have responded before committing in its term.

        It needs no quorum, so it does not wait for that commit either (etcd-io/raft raft.go,
        IsSingleton). The commit index that it loaded from disk may be stale (W4).
        """
        committed = self.floors_by_term.get(seen.context, FrozenMap())
        return seen.term in self.lone and committed.get(seen.term, 0) < self.own.get(seen.term, inf)


def _update_min_read_indexes(floors: MinReadIndexes, seen: Observation) -> MinReadIndexes:
    """Return the floors updated with an observation. A retried read keeps its first floor."""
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


def _describe_stale_read(floors: MinReadIndexes, seen: ReadConfirmed) -> str:
    floor = floors.floors.get(seen.context, 0)
    if seen.index >= floor:
        return ""
    return (
        f"stale read: member {seen.member} may serve read {seen.context} at index {seen.index}, "
        f"but index {floor} was committed before the read was requested"
    )


@history(
    "raft",
    source="dissertation, section 6.4; etcd-io/raft read_only.go",
    start=MinReadIndexes(),
    sees=(*READ_OBSERVATIONS, Handled),
    of=(READ_REQUEST_TYPE.value,),
)
def raft_read_index_is_linearizable(
    floors: MinReadIndexes, seen: Observation
) -> Generator[str, None, MinReadIndexes]:
    """A read confirmed by a quorum reflects every entry committed before it was requested.

    Not checked for a single voter at the start of its term, or for a non-voting leader of a single
    voter (W4).
    """
    if (
        isinstance(seen, ReadConfirmed)
        and not seen.on_lease
        and not floors.is_answered_unasked(seen)
    ):
        stale = _describe_stale_read(floors, seen)
        if stale:
            yield stale
    return _update_min_read_indexes(floors, seen)


@history(
    "raft",
    source="dissertation, section 6.4, step 1; etcd-io/raft raft.go, IsSingleton",
    start=MinReadIndexes(),
    sees=(*READ_OBSERVATIONS, Handled),
    of=(READ_REQUEST_TYPE.value,),
    anomaly="W4",
)
def raft_single_voter_reads_are_linearizable(
    floors: MinReadIndexes, seen: Observation
) -> Generator[str, None, MinReadIndexes]:
    """A read in a single-voter group reflects every entry committed before it was requested.

    etcd does not guarantee this.
    """
    if isinstance(seen, ReadConfirmed) and floors.is_answered_unasked(seen):
        stale = _describe_stale_read(floors, seen)
        if stale:
            yield stale
    return _update_min_read_indexes(floors, seen)


@history(
    "raft",
    source="dissertation, section 6.4.1; etcd-io/raft issue 166",
    start=MinReadIndexes(),
    sees=READ_OBSERVATIONS,
    anomaly="R10",
)
def raft_lease_reads_are_linearizable(
    floors: MinReadIndexes, seen: Observation
) -> Generator[str, None, MinReadIndexes]:
    """A lease-based read reflects every entry committed before it was requested."""
    if isinstance(seen, ReadConfirmed) and seen.on_lease:
        stale = _describe_stale_read(floors, seen)
        if stale:
            yield stale
    return _update_min_read_indexes(floors, seen)


@history(
    "raft",
    source="dissertation, section 6.4, step 1; section 5.4",
    start=MinReadIndexes(),
    sees=READ_OBSERVATIONS,
)
def raft_lease_reads_miss_only_later_term_entries(
    floors: MinReadIndexes, seen: Observation
) -> Generator[str, None, MinReadIndexes]:
    """A lease-based read can miss only entries that were committed in a later term."""
    if isinstance(seen, ReadConfirmed) and seen.on_lease and not floors.is_of_a_lone_beginner(seen):
        by_term = floors.floors_by_term.get(seen.context, FrozenMap())
        floor = max((index for term, index in by_term.items() if term <= seen.term), default=0)
        if seen.index < floor:
            yield (
                f"stale read: member {seen.member} may serve read {seen.context} at index "
                f"{seen.index} in term {seen.term}, but index {floor} was committed in that term "
                "or earlier"
            )
    return _update_min_read_indexes(floors, seen)
