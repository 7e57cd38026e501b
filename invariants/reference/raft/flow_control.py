"""Invariants of a leader's progress tracking and flow control.

Source: etcd-io/raft, design.md ("Progress") and raftpb/raft.proto. Sizes are the lengths of
protobuf encodings that this module builds independently of the model.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.raft.inputs import (
    TICK_MESSAGE_TYPE,
    input_invariant,
    remains_leader,
    sent_messages,
)
from wavetank.model.raft.log import Entry, ExplicitEmptyData, Log
from wavetank.model.raft.message import Message
from wavetank.model.raft.message import MessageType as Type
from wavetank.model.raft.node import Node
from wavetank.model.raft.progress import ProgressState as State


def _encode_field(value: int | bytes) -> bytes:
    """Return bytes of the same length as a protobuf field with this value and a one-byte tag."""
    number, content = (value, b"") if isinstance(value, int) else (len(value), value)
    digits = [number % 128]
    while number := number // 128:
        digits.append(number % 128)
    return bytes((0, *digits)) + content


def dummy_payload_of(entry: Entry) -> bytes:
    """Return bytes of the same length as the entry's payload on the wire."""
    change, data = entry.change, entry.data
    if change is None:
        if isinstance(data, ExplicitEmptyData):
            return b""
        return data.encode() if isinstance(data, str) else bytes(data.size())  # type: ignore[attr-defined]
    singles = [_encode_field(0) + _encode_field(each.node) for each in change.changes]
    if change.v1:
        return singles[0]
    has_transition = isinstance(data, ExplicitEmptyData) or not change.leaves_joint
    return _encode_field(0) * has_transition + b"".join(map(_encode_field, singles))


def encoded_size(entry: Entry) -> int:
    """Return the size of an entry in a message, in bytes."""
    has_type, payload = (
        entry.change is not None or isinstance(entry.data, ExplicitEmptyData),
        dummy_payload_of(entry),
    )
    head = _encode_field(0) * has_type + _encode_field(entry.term) + _encode_field(entry.index)
    return len(head + (payload and _encode_field(payload)))


@input_invariant(Type.PROP, source="etcd-io/raft raft.go MaxUncommittedEntriesSize")
def raft_leader_tracks_and_limits_uncommitted_size(
    old: Node, given: Message, new: Node
) -> Iterator[str]:
    """A leader counts appended payloads as uncommitted, and accepts exactly the proposals that
    fit.
    """
    if not remains_leader(old, new):
        return
    appended = new.log.entries[len(old.log.entries) :]
    size = sum(len(dummy_payload_of(each)) for each in appended or given.entries)
    used, limit = old.uncommitted_size, old.config.max_uncommitted_size
    if appended and new.uncommitted_size != used + size:
        yield (
            f"appends {size} bytes, and uncommittedSize goes from {used} to "
            f"{new.uncommitted_size}; expected {used + size}"
        )
    fits = limit is not None and (0 in (used, size) or used + size <= limit)
    if appended and limit is not None and not fits:
        yield (
            f"accepts a proposal of {size} bytes with {used} bytes already uncommitted, exceeding "
            f"MaxUncommittedEntriesSize={limit}"
        )
    if fits and not appended and old.id in old.progress and not old.transferee:
        yield (
            f"drops a proposal of {size} bytes with {used} bytes uncommitted, although "
            f"MaxUncommittedEntriesSize={limit} allows it"
        )


@input_invariant(Type.SNAP_STATUS, Type.UNREACHABLE, source="etcd-io/raft design.md: Progress")
def raft_leader_probes_after_follower_status_report(
    old: Node, given: Message, new: Node
) -> Iterator[str]:
    """After a snapshot status or unreachable report, a leader probes the follower at the right
    index.

    That is after the snapshot if it was delivered, otherwise after the match index.
    """
    if not remains_leader(old, new) or given.source not in old.progress:
        return
    was, now = old.progress[given.source], new.progress[given.source]
    is_of_snapshot = given.type is Type.SNAP_STATUS
    expected: tuple[State, int, bool] = (was.state, was.next, was.paused)
    if was.state is (State.SNAPSHOT if is_of_snapshot else State.REPLICATE):
        arrived = 0 if given.reject else was.pending_snapshot
        expected = (State.PROBE, max(was.match, arrived) + 1, is_of_snapshot)
    if (now.state, now.next, now.paused) != expected:
        yield (
            f"tracks member {given.source} as state={now.state.value}, nextIndex={now.next}, "
            f"paused={now.paused} after {given.sentence()}; expected state={expected[0].value}, "
            f"nextIndex={expected[1]}, paused={expected[2]}"
        )
    elif now != was and now.sent_commit != min(was.sent_commit, now.next - 1):
        yield (
            f"records sentCommit={now.sent_commit} for member {given.source}; expected "
            f"{min(was.sent_commit, now.next - 1)}"
        )


@input_invariant(Type.APP_RESP, source="etcd-io/raft design.md: Progress; tracker/progress.go")
def raft_progress_ignores_stale_rejections(old: Node, given: Message, new: Node) -> Iterator[str]:
    """A leader ignores stale rejections, and resumes replication once a follower needs no
    snapshot.
    """
    was = old.progress.get(given.source)
    if was is None or not (given.reject or was.state is State.SNAPSHOT):
        return
    if given.term != old.term or not remains_leader(old, new):
        return
    now = new.progress[given.source]
    if given.reject:
        streams = was.state is State.REPLICATE
        is_news = given.index > was.match if streams else given.index == was.next - 1
        has_moved = (now.state, now.next) != (was.state, was.next) or sent_messages(
            old, new, Type.APP
        )
        if has_moved and not is_news:
            yield f"acts on the stale rejection {given.sentence()}"
    elif (now.state is State.REPLICATE) != (was.match < given.index >= old.log.compacted):
        yield (
            f"has member {given.source} in the wrong progress state ({now.state.value}) after "
            f"{given.sentence()}"
        )
    elif any(each.target == given.source for each in sent_messages(old, new, Type.SNAP)):
        yield f"sends an unnecessary second snapshot after {given.sentence()}"


def _find_conflict_by_term(log: Log, index: int, term: int) -> tuple[int, int]:
    """Return (index, term) of the last entry that exceeds neither. The term is 0 if it is
    compacted.
    """
    known = [(log.compacted, log.compacted and log.compacted_term)]
    known += [(entry.index, entry.term) for entry in log.entries]
    fitting = [(at, of) for at, of in known if at <= index and of <= term]
    return max(fitting, default=(min(index, log.compacted - 1), 0))


@input_invariant(
    Type.APP, Type.APP_RESP, source="Raft paper, section 5.3; log.go findConflictByTerm"
)
def raft_append_rejection_hints_last_possible_match(
    old: Node, given: Message, new: Node
) -> Iterator[str]:
    """A rejection hints at the last entry that can match, and the leader probes no later than
    that.
    """
    if given.type is Type.APP:
        for answer in sent_messages(old, new, Type.APP_RESP) if new.log is old.log else ():
            hint = _find_conflict_by_term(old.log, given.index, given.log_term)
            if answer.reject and (answer.reject_hint, answer.log_term) != hint:
                yield (
                    f"responds with the wrong rejection hint in {answer.sentence()}; expected "
                    f"index {hint[0]} (term {hint[1]})"
                )
    elif given.reject and given.log_term:
        last, _ = _find_conflict_by_term(old.log, given.reject_hint, given.log_term)
        for probe in sent_messages(old, new, Type.APP):
            if probe.index > max(last, old.progress[probe.target].match):
                yield (
                    f"probes at index {probe.index} after {given.sentence()}, although no entry "
                    f"after index {last} can match"
                )


@input_invariant(
    TICK_MESSAGE_TYPE, Type.PROP, Type.APP_RESP, Type.HEARTBEAT_RESP, source="tracker/progress.go"
)
def raft_leader_tracks_sent_commit_and_inflights(
    old: Node, given: Message, new: Node
) -> Iterator[str]:
    """A leader records the commit index it sends, and has at most one probe or one window in
    flight.
    """
    if new.outbox is old.outbox or not remains_leader(old, new):
        return
    last = {
        each.target: each for each in sent_messages(old, new, Type.APP, Type.HEARTBEAT, Type.SNAP)
    }
    for peer, message in last.items():
        now = new.progress[peer]
        if message.type is Type.SNAP:
            if not now.active:
                yield f"sends a snapshot to member {peer}, which has not been recently active"
        elif now.sent_commit != message.commit:
            yield (
                f"sends {message.sentence()}, but records sentCommit={now.sent_commit}; expected "
                f"{message.commit}"
            )
        elif message.type is Type.APP and now.state is State.PROBE:
            if now.paused != bool(message.entries):
                what = "pauses probing after the empty" if now.paused else "keeps probing after the"
                yield f"{what} append {message.sentence()}"
        elif message.entries and _is_inflight_window_full(new, now.inflights[:-1]):
            yield (
                f"sends {message.sentence()}, although the in-flight window for that follower is "
                "full"
            )


def _is_inflight_window_full(node: Node, inflights: tuple[tuple[int, int], ...]) -> bool:
    most = node.config.max_inflight_bytes
    is_heavy = most is not None and sum(size for _, size in inflights) >= most
    return is_heavy or len(inflights) >= node.config.max_inflight


@input_invariant(Type.APP_RESP, Type.HEARTBEAT_RESP, source="etcd-io/raft design.md: Flow Control")
def raft_leader_fills_send_window_after_response(
    old: Node, given: Message, new: Node
) -> Iterator[str]:
    """After a follower's response, a leader sends all that the window allows, and no useless
    append.
    """
    peer = given.source
    if given.reject or given.term != old.term or peer == old.id or peer not in old.progress:
        return
    if not remains_leader(old, new) or new.progress[peer].state is State.SNAPSHOT:
        return
    was, now = old.progress[peer], new.progress[peer]
    appends = [each for each in sent_messages(old, new, Type.APP) if each.target == peer]
    if given.type is Type.HEARTBEAT_RESP:
        if was.state is State.PROBE and not appends:
            yield f"does not probe member {peer} after its heartbeat response"
    elif was.state is State.PROBE and (now.state is State.PROBE) != (given.index < was.match):
        yield (
            f"has member {peer} in the wrong progress state ({now.state.value}) after "
            f"{given.sentence()}"
        )
    elif given.index > was.match:
        if now.next <= new.log.last_index and not _is_inflight_window_full(new, now.inflights):
            yield (
                f"does not send the entry at index {now.next} to member {peer}, although the "
                "in-flight window is not full"
            )
        has_news = new.commit > old.commit or was.sent_commit < min(new.commit, now.next - 1)
        if appends and not appends[0].entries and not has_news and was.state is not State.SNAPSHOT:
            yield (
                f"sends the unnecessary append {appends[0].sentence()}, which has no entries and "
                "no new commit index"
            )
