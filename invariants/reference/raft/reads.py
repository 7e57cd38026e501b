"""The steps of a ReadIndex request in etcd-io/raft (dissertation, 6.4).

Each invariant compares a node before (``old``) and after (``new``) it handles the message
``given``.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.plurals import format_count
from wavetank.invariants.raft.inputs import input_invariant, remains_leader, sent_messages
from wavetank.invariants.raft.quorums import is_quorum, voters_in
from wavetank.model.raft.message import Message
from wavetank.model.raft.message import MessageType as Type
from wavetank.model.raft.node import NO_MEMBER, Node, ReadOnlyOption, Role

READ_INPUT_TYPES = (Type.READ_INDEX, Type.READ_INDEX_RESP, Type.HEARTBEAT_RESP, Type.APP_RESP)


def _released_reads(old: Node, new: Node) -> list[tuple[str, int]]:
    """Return (context, index) for each read that the input released, locally or to a follower."""
    local = [(read.context, read.index) for read in new.ready_reads[len(old.ready_reads) :]]
    return [*local, *((m.context, m.index) for m in sent_messages(old, new, Type.READ_INDEX_RESP))]


@input_invariant(*READ_INPUT_TYPES, source="dissertation, section 6.4, steps 1 to 3")
def raft_read_index_waits_for_quorum(old: Node, given: Message, new: Node) -> Iterator[str]:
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
    if old.config.read_only is not ReadOnlyOption.SAFE or len(voters_in(old.configuration)) == 1:
        return
    acked_count = len(old.pending_reads) if given.type is Type.HEARTBEAT_RESP else 0
    # A numeric context is the position of the last read that the response acknowledges.
    if acked_count and given.context.isdigit():
        acked_count = int(given.context) - old.confirmed_reads
        if remains_leader(old, new) and new.confirmed_reads != old.confirmed_reads + len(answered):
            yield (
                "miscounts its confirmed reads, so a stale heartbeat response will confirm a new "
                "read"
            )
    confirmed = 0
    for number, read in enumerate(old.pending_reads, start=1):
        if is_quorum(
            old.configuration, (*read.acks, given.source if number <= acked_count else NO_MEMBER)
        ):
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
def raft_read_request_is_never_dropped(old: Node, given: Message, new: Node) -> Iterator[str]:
    """A follower forwards each read, and a stable leader keeps each read pending until it
    responds.
    """
    is_request = given.type is Type.READ_INDEX
    if remains_leader(old, new):
        old_count = len(old.pending_reads) + len(old.postponed_reads) + is_request
        new_count = (
            len(new.pending_reads) + len(new.postponed_reads) + len(_released_reads(old, new))
        )
        if new_count != old_count:
            yield (
                f"had {format_count(old_count, 'read')} to handle, but the number now pending or "
                f"answered is {new_count}"
            )
    elif old.role is Role.FOLLOWER and old.leader != NO_MEMBER:
        if is_request and [m.target for m in sent_messages(old, new, Type.READ_INDEX)] != [
            old.leader
        ]:
            yield f"does not forward read {given.context} to leader {old.leader}"
        is_answer = given.type is Type.READ_INDEX_RESP and given.term == old.term
        if is_answer and not _released_reads(old, new):
            yield f"drops the leader's response to read {given.context}"
