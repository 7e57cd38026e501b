"""Computes the events that etcd's tracer writes during a step of a modelled node.

These are pure functions of the node before, its input, and the node after. Events follow the order
of the calls in etcd-io/raft ``raft.go``, ``rawnode.go`` and ``bootstrap.go``:

1. The received message, with the state before it.
2. The roles that were entered.
3. The commit index, whenever a leader checks whether it advances.
4. The sent messages, with the state after them.

There are two exceptions: entries are traced before they are appended, and a vote response before
the vote is recorded.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.evolve import evolve
from wavetank.model.raft.conf_change import ChangeType, ConfChange, Configuration
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import NO_MEMBER, Node, Role
from wavetank.model.raft.progress import Progress, ProgressState, maybe_update
from wavetank.model.raft.transfer import role_display_name
from wavetank.model.semantic_types import Index, Term
from wavetank.model.values import frozen
from wavetank.selftest.conformance.raft_trace.event import TraceMessage, TracingEvent

Events = tuple[TracingEvent, ...]


@frozen
class TracerDialect:
    """The differences between versions of the tracer.

    - ``conf_at_start``: a node writes ApplyConfChange when it takes its configuration from storage
      or from a snapshot.
    - ``one_replicate``: there is one Replicate per append, whatever is appended, instead of one per
      normal entry.
    - ``bootstrap``, ``advance``: events with these names exist.
    """

    conf_at_start: bool = True
    one_replicate: bool = False
    bootstrap: bool = False
    advance: bool = False


NEWEST_DIALECT = TracerDialect()

ROLE_NAMES = {role: role_display_name(role) for role in Role}

RECEIVE_EVENT_NAMES = {
    MessageType.APP: "ReceiveAppendEntriesRequest",
    MessageType.HEARTBEAT: "ReceiveAppendEntriesRequest",
    MessageType.SNAP: "ReceiveAppendEntriesRequest",
    MessageType.APP_RESP: "ReceiveAppendEntriesResponse",
    MessageType.HEARTBEAT_RESP: "ReceiveAppendEntriesResponse",
    MessageType.VOTE: "ReceiveRequestVoteRequest",
    MessageType.VOTE_RESP: "ReceiveRequestVoteResponse",
}
SEND_EVENT_NAMES = {
    kind: name.replace("Receive", "Send") for kind, name in RECEIVE_EVENT_NAMES.items()
}

CONF_CHANGE_ACTION_NAMES = {
    ChangeType.ADD_NODE: "AddNewServer",
    ChangeType.REMOVE_NODE: "RemoveServer",
    ChangeType.ADD_LEARNER_NODE: "AddLearner",
}


def node_event(
    name: str, node: Node, message: TraceMessage | None = None, **more: Any
) -> TracingEvent:
    """Return an event with the node's current state. ``more`` sets further fields."""
    configuration = node.configuration
    return TracingEvent(
        name,
        node.id,
        node.term,
        node.vote,
        node.commit,
        ROLE_NAMES[node.role],
        node.log.last_index,
        (configuration.voters, configuration.outgoing),
        message,
        applied=node.applied,
        **more,
    )


def to_trace_message(message: Message) -> TraceMessage:
    """Return the traced fields of a message."""
    snapshot = message.snapshot if message.type is MessageType.SNAP else None
    return TraceMessage(
        message.type.value,
        message.term,
        message.source,
        message.target,
        len(message.entries) if snapshot is None else snapshot.index,
        Term(message.log_term if snapshot is None else 0),
        Index(message.index if snapshot is None else 0),
        message.commit,
        message.vote,
        message.reject,
        message.reject_hint,
    )


def step_events(before: Node, message: Message, after: Node, dialect: TracerDialect) -> Events:
    """Return the events written while ``before`` handles ``message`` and becomes ``after``."""
    events: Events = ()
    received = RECEIVE_EVENT_NAMES.get(message.type)
    if received is not None:
        events = (node_event(received, before, to_trace_message(message)),)
    if after is before:
        return events
    in_new_term = before
    if entered_newer_term(before, message, after):
        in_new_term = evolve(before, term=message.term, vote=NO_MEMBER, role=Role.FOLLOWER)
        events = (*events, node_event("BecomeFollower", in_new_term))
    return (
        *events,
        *role_change_events(in_new_term, after),
        *snapshot_events(message, before, after, dialect),
        *appended_events(in_new_term, after, dialect),
        *commit_events(in_new_term, message, after),
        *sent_events(before, in_new_term, after),
    )


def entered_newer_term(before: Node, message: Message, after: Node) -> bool:
    """Return whether the message itself made the node a follower in a newer term.

    A pre-vote request and a granted pre-vote carry a term that no node is in yet.
    """
    if message.term <= before.term or after.term < message.term:
        return False
    kind = message.type
    return kind is not MessageType.PRE_VOTE and (
        kind is not MessageType.PRE_VOTE_RESP or message.reject
    )


def role_change_events(now: Node, after: Node) -> Events:
    """Return the event for the role that was entered between ``now`` and ``after``, if any.

    Becoming a pre-candidate is not traced.
    """
    role = after.role
    if role is Role.LEADER and now.role is not Role.LEADER:
        return (node_event("BecomeLeader", evolve(after, log=now.log)),)
    if role is Role.CANDIDATE and (now.role is not Role.CANDIDATE or after.term != now.term):
        return (node_event("BecomeCandidate", after),)
    if role is Role.FOLLOWER and now.role is not Role.FOLLOWER:
        return (
            node_event("BecomeFollower", evolve(now, term=after.term, vote=after.vote, role=role)),
        )
    return ()


def snapshot_events(message: Message, before: Node, after: Node, dialect: TracerDialect) -> Events:
    """Return the event for an installed snapshot's configuration, which replaces an empty one."""
    if message.type is not MessageType.SNAP or not dialect.conf_at_start:
        return ()
    if after.unstable.snapshot is None or after.unstable.snapshot is before.unstable.snapshot:
        return ()
    empty = evolve(after, configuration=Configuration())
    return (node_event("ApplyConfChange", empty, newconf=after.configuration.voters),)


def appended_events(now: Node, after: Node, dialect: TracerDialect) -> Events:
    """Return the events for the entries that a leader appends, with its log before the append."""
    if after.role is not Role.LEADER or after.log is now.log:
        return ()
    leading = evolve(after, log=now.log)
    events: Events = ()
    normal = 0
    for entry in after.log.between(now.log.last_index, after.log.last_index):
        if entry.change is None:
            normal += 1
            continue
        changes = traced_conf_changes(entry.change)
        if changes:
            events = (*events, node_event("ChangeConf", leading, changes=changes))
    count = 1 if dialect.one_replicate else normal
    return (*events, *(node_event("Replicate", leading) for _ in range(count)))


def traced_conf_changes(change: ConfChange) -> tuple[tuple[int, str], ...]:
    """Return the traced part of a change, which omits the transition and members that are only
    updated.
    """
    return tuple(
        (single.node, CONF_CHANGE_ACTION_NAMES[single.type])
        for single in change.changes
        if single.type in CONF_CHANGE_ACTION_NAMES
    )


def commit_events(now: Node, message: Message, after: Node) -> Events:
    """Return the Commit event of a leader that learns of progress, even if nothing new is
    committed.
    """
    if message.type is not MessageType.APP_RESP or message.reject or now.role is not Role.LEADER:
        return ()
    progress: Progress | None = now.progress.get(message.source)
    if progress is None:
        return ()
    if maybe_update(progress, message.index) is None and not (
        progress.match == message.index and progress.state is ProgressState.PROBE
    ):
        return ()
    return (node_event("Commit", after),)


def sent_events(before: Node, now: Node, after: Node) -> Events:
    """Return the events for the messages that were queued for sending, in call order."""
    immediate = after.outbox[len(before.outbox) :]
    deferred = after.after_append[len(before.after_append) :]
    messages = (*deferred, *immediate)
    if immediate and immediate[0].type is MessageType.VOTE:
        # A candidate requests votes in voter order, and votes for itself when its own turn comes.
        messages = tuple(sorted(messages, key=lambda message: message.target))
    events = []
    for message in messages:
        name = SEND_EVENT_NAMES.get(message.type)
        if name is None:
            continue
        sender = after
        if message.type is MessageType.VOTE_RESP and message.target != after.id:
            sender = evolve(after, vote=now.vote)
        own_progress = after.progress.get(after.id) if message.type is MessageType.APP else None
        more = (
            {} if own_progress is None else {"match": own_progress.match, "next": own_progress.next}
        )
        events.append(node_event(name, sender, to_trace_message(message), **more))
    return tuple(events)


def apply_conf_change_events(before: Node, after: Node) -> Events:
    """Return the events written while a node applies a configuration change."""
    changed = evolve(before, configuration=after.configuration)
    events: Events = (
        node_event("ApplyConfChange", before, newconf=after.configuration.voters),
        *role_change_events(changed, after),
    )
    is_voter = after.id in after.progress and not after.is_learner
    if after.role is Role.LEADER and is_voter:
        events = (*events, node_event("Commit", after))
    return (*events, *sent_events(before, before, after))


def start_events(node: Node, dialect: TracerDialect) -> Events:
    """Return the events written while a node starts from storage. At first it knows only its
    log.
    """
    first = evolve(
        node,
        term=0,
        vote=NO_MEMBER,
        commit=node.log.compacted,
        applied=node.log.compacted,
        configuration=Configuration(),
    )
    events: Events = (node_event("InitState", first),)
    if dialect.conf_at_start:
        voters = node.configuration.voters
        events = (*events, node_event("ApplyConfChange", first, newconf=voters))
    return (*events, node_event("BecomeFollower", node))
