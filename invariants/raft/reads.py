"""Linearizability of ReadIndex and lease-based reads, and their steps (dissertation, 6.4)."""

from __future__ import annotations

from collections.abc import Generator, Iterator
from math import inf

from attrs import frozen

from wavetank.invariants.invariant import history
from wavetank.invariants.plurals import format_count
from wavetank.invariants.raft.inputs import input_invariant, remains_leader, sent_messages
from wavetank.invariants.raft.quorums import is_quorum, voters_in
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.observed import (
    BecameLeader,
    Committed,
    Handled,
    ReadConfirmed,
    ReadInvoked,
)
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.message import MessageType as Type
from wavetank.model.raft.node import NONE, Node, ReadOnly, Role
from wavetank.model.world import Observation

READ_OBSERVATIONS = (BecameLeader, Committed, ReadInvoked, ReadConfirmed)
READ_REQUEST_TYPE = MessageType.READ_INDEX


@frozen
class ReadFloors:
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


def _update_floors(floors: ReadFloors, seen: Observation) -> ReadFloors:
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


def _describe_stale_read(floors: ReadFloors, seen: ReadConfirmed) -> str:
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
    start=ReadFloors(),
    sees=(*READ_OBSERVATIONS, Handled),
    of=(READ_REQUEST_TYPE.value,),
)
def read_index_is_fresh(floors: ReadFloors, seen: Observation) -> Generator[str, None, ReadFloors]:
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
    """A read in a single-voter group reflects every entry committed before it was requested.

    etcd does not guarantee this.
    """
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
    """A lease-based read reflects every entry committed before it was requested."""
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
    return _update_floors(floors, seen)


READ_INPUT_TYPES = (Type.READ_INDEX, Type.READ_INDEX_RESP, Type.HEARTBEAT_RESP, Type.APP_RESP)


def _released_reads(old: Node, new: Node) -> list[tuple[str, int]]:
    """Return (context, index) for each read that the input released, locally or to a follower."""
    here = [(read.context, read.index) for read in new.ready_reads[len(old.ready_reads) :]]
    return [*here, *((m.context, m.index) for m in sent_messages(old, new, Type.READ_INDEX_RESP))]


@input_invariant(*READ_INPUT_TYPES, source="dissertation, section 6.4, steps 1 to 3")
def reads_wait_for_a_quorum(old: Node, given: Message, new: Node) -> Iterator[str]:
    """A read gets the commit index at its arrival, and is released once a quorum has responded
    since.
    """
    answered = _released_reads(old, new)
    if any(each.target == old.id for each in sent_messages(old, new, Type.READ_INDEX_RESP)):
        yield "sends a MsgReadIndexResp to itself, which a leader ignores"
    if old.role is not Role.LEADER:
        from_leader = [(given.context, given.index)] if given.type is Type.READ_INDEX_RESP else []
        if answered and answered != from_leader:
            yield (
                f"serves read {answered[0][0]} at index {answered[0][1]} without a matching "
                "MsgReadIndexResp from a leader"
            )
        return
    for read in new.pending_reads[len(old.pending_reads) :]:
        if read.index != new.commit or new.log.term_at(read.index) != new.term:
            yield (
                f"assigns read index {read.index} to read {read.context}; expected its commit "
                f"index, at an entry of its own term {new.term}"
            )
    if any(len({*read.acks}) < len(read.acks) for read in new.pending_reads):
        yield f"counts the acknowledgement of member {given.source} twice for one read"
    if old.config.read_only is not ReadOnly.SAFE or len(voters_in(old.configuration)) == 1:
        return
    heard = len(old.pending_reads) if given.type is Type.HEARTBEAT_RESP else 0
    if heard and given.context.isdigit():
        heard = int(given.context) - old.confirmed_reads
        if remains_leader(old, new) and new.confirmed_reads != old.confirmed_reads + len(answered):
            yield (
                "miscounts its confirmed reads, so a stale heartbeat response will confirm a new "
                "read"
            )
    confirmed = 0
    for number, read in enumerate(old.pending_reads, start=1):
        if is_quorum(old.configuration, (*read.acks, given.source if number <= heard else NONE)):
            confirmed = number
    expected = [(read.context, read.index) for read in old.pending_reads[:confirmed]]
    if (
        given.context.isdigit()
        and given.term == old.term
        and len(answered) < len(expected)
        and given.source in old.progress
    ):
        yield f"does not respond to read {expected[-1][0]}, although a quorum has confirmed it"
    for context, index in answered:
        if (context, index) not in expected:
            yield f"responds to read {context} with index {index} before a quorum has confirmed it"


@input_invariant(*READ_INPUT_TYPES, source="etcd-io/raft raft.go MsgReadIndex")
def no_read_is_lost(old: Node, given: Message, new: Node) -> Iterator[str]:
    """A follower forwards each read, and a stable leader keeps each read pending until it
    responds.
    """
    is_request = given.type is Type.READ_INDEX
    if remains_leader(old, new):
        had = len(old.pending_reads) + len(old.postponed_reads) + is_request
        has = len(new.pending_reads) + len(new.postponed_reads) + len(_released_reads(old, new))
        if has != had:
            yield (
                f"had {format_count(had, 'read')} to handle, but the number now pending or "
                f"answered is {has}"
            )
    elif old.role is Role.FOLLOWER and old.leader != NONE:
        if is_request and [m.target for m in sent_messages(old, new, Type.READ_INDEX)] != [
            old.leader
        ]:
            yield f"does not forward read {given.context} to leader {old.leader}"
        is_answer = given.type is Type.READ_INDEX_RESP and given.term == old.term
        if is_answer and not _released_reads(old, new):
            yield f"drops the leader's response to read {given.context}"
