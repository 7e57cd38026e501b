"""A member alone: what happens to it, what it sends, and what its Ready has it write."""

import pytest
from attrs import evolve

from wavetank.model.raft import ready as ready_room
from wavetank.model.raft.group import member as member_room
from wavetank.model.raft.group.config import RaftConfig
from wavetank.model.raft.group.disk import overwrite_entries
from wavetank.model.raft.group.group import start_group
from wavetank.model.raft.group.member import LocalInput, Member, step_member
from wavetank.model.raft.log import Entry, Log
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.ready import RawNode, Ready

FOLLOWER: Member = start_group(RaftConfig(spares=0)).members[2]
VALUE = Entry(1, 1, "x")
OTHER = Entry(2, 1, "y")


def append_message(term: int, *entries: Entry) -> Message:
    return Message(MessageType.APP, term, 2, term, entries=entries)


def after_inputs(member: Member, *given: Message | LocalInput) -> Member:
    for each in given:
        member = step_member(member, each).member
    return member


def test_step_member_returns_outgoing_messages() -> None:
    stood = step_member(FOLLOWER, LocalInput.TIME_OUT)
    assert stood.sent == (), "a candidate's term and vote are on disk before it asks for votes"
    sent = step_member(stood.member, LocalInput.SYNC).sent
    assert [(each.type, each.target) for each in sent] == [
        (MessageType.VOTE, 1),
        (MessageType.VOTE, 3),
    ]


def test_equal_members_stay_equal_after_the_same_inputs() -> None:
    one, two = (
        after_inputs(FOLLOWER, append_message(1, VALUE)),
        after_inputs(FOLLOWER, append_message(1, VALUE)),
    )
    assert one == two
    assert hash(one) == hash(two)


def test_disk_writes_follow_the_ready() -> None:
    member = after_inputs(FOLLOWER, append_message(1, VALUE))
    assert member.disk.written.log.entries == (VALUE,)
    assert member.disk.written.term == 1
    assert member.disk.synced.log.entries == ()
    assert after_inputs(member, LocalInput.SYNC).disk.synced == member.disk.written


def override_ready(monkeypatch: pytest.MonkeyPatch, **changes: object) -> None:
    """From now on every Ready says this instead."""

    def take_ready(raw: RawNode) -> tuple[Ready, RawNode]:
        ready, rest = ready_room.take_ready(raw)
        return evolve(ready, **changes), rest  # type: ignore[arg-type]

    monkeypatch.setattr(member_room, "take_ready", take_ready)


def test_entries_missing_from_ready_are_not_written(monkeypatch: pytest.MonkeyPatch) -> None:
    """A node that forgets to hand out an entry that it has overwritten is found out."""
    member = after_inputs(FOLLOWER, append_message(1, VALUE))
    override_ready(monkeypatch, entries=())
    member = after_inputs(member, append_message(2, OTHER), LocalInput.SYNC)
    assert member.memory is not None
    assert member.memory.node.log.entries == (OTHER,)
    assert member.disk.synced.log.entries == (VALUE,)


def test_ready_without_must_sync_is_not_synced(monkeypatch: pytest.MonkeyPatch) -> None:
    """Were a vote said to need no sync, it would be promised before it is durable."""
    override_ready(monkeypatch, must_sync=False)
    voted = step_member(FOLLOWER, Message(MessageType.VOTE, 1, 2, 1))
    assert [each.type for each in voted.sent] == [MessageType.VOTE_RESP]
    disk = voted.member.disk
    assert (disk.synced.vote, disk.written.vote) == (0, 1)


def test_disk_log_has_no_gaps() -> None:
    log = Log((VALUE,))
    assert overwrite_entries(log, (Entry(1, 3, "z"),)) is log
    assert overwrite_entries(log, (Entry(1, 2, "z"),)).last_index == 2
    assert overwrite_entries(log, (OTHER,)).entries == (OTHER,)
