"""Formats messages, entries and Readys as etcd's tests do (etcd-io/raft ``util.go``)."""

from __future__ import annotations

from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.log import Entry, Snapshot, new_proposal_entry
from wavetank.model.raft.message import APPEND_THREAD, APPLY_THREAD, Message, MessageType
from wavetank.model.raft.node import NO_MEMBER, HardState
from wavetank.model.raft.ready import Ready, SoftState
from wavetank.model.raft.transfer import role_display_name
from wavetank.model.semantic_types import MemberId
from wavetank.selftest.conformance.raft.go_text import quote

THREAD_TARGET_NAMES = {
    APPEND_THREAD: "AppendThread",
    APPLY_THREAD: "ApplyThread",
    NO_MEMBER: "None",
}


def describe_target(target: MemberId) -> str:
    """Format a target: ``1``, ``AppendThread`` or ``ApplyThread``."""
    return THREAD_TARGET_NAMES.get(target) or f"{target:x}"


def describe_entry(entry: Entry) -> str:
    """Format an entry: ``1/4 EntryNormal "foo"`` or ``1/5 EntryConfChangeV2 v3``."""
    if entry.change is None:
        return f"{entry.term}/{entry.index} EntryNormal {quote(str(entry.data))}"
    kind = "EntryConfChange" if entry.change.v1 else "EntryConfChangeV2"
    return f"{entry.term}/{entry.index} {kind} {entry.change.sentence()}".rstrip()


def describe_entries(entries: tuple[Entry, ...]) -> str:
    """Format entries, one per line."""
    return "".join(f"{describe_entry(entry)}\n" for entry in entries)


def _format_ids(ids: tuple[int, ...]) -> str:
    return f"[{' '.join(map(str, ids))}]"


def describe_configuration(configuration: Configuration) -> str:
    """Format a configuration as etcd's ConfState.

    For example: ``Voters:[1 2] VotersOutgoing:[] Learners:[] LearnersNext:[] AutoLeave:false``.
    """
    return (
        f"Voters:{_format_ids(configuration.voters)} "
        f"VotersOutgoing:{_format_ids(configuration.outgoing)} "
        f"Learners:{_format_ids(configuration.learners)} "
        f"LearnersNext:{_format_ids(configuration.learners_next)} "
        f"AutoLeave:{str(configuration.auto_leave).lower()}"
    )


def describe_snapshot(snapshot: Snapshot) -> str:
    """Format a snapshot: ``Index:4 Term:1 ConfState:...``."""
    return (
        f"Index:{snapshot.index} Term:{snapshot.term} "
        f"ConfState:{describe_configuration(snapshot.configuration)}"
    )


def _message_entries(message: Message) -> tuple[Entry, ...]:
    """Return the entries of etcd's message. A read's context is sent as an entry too."""
    if message.type in (MessageType.READ_INDEX, MessageType.READ_INDEX_RESP):
        return (new_proposal_entry(message.context),)
    return message.entries


def describe_message(message: Message, indent: str = "") -> str:
    """Format a message and its nested responses.

    For example: ``1->2 MsgApp Term:1 Log:1/11 Commit:11 Entries:[1/12 EntryNormal "x"]``.
    """
    text = (
        f"{indent}{describe_target(message.source)}->{describe_target(message.target)} "
        f"{message.type.value} Term:{message.term} Log:{message.log_term}/{message.index}"
    )
    if message.reject:
        text += f" Rejected (Hint: {message.reject_hint})"
    if message.commit:
        text += f" Commit:{message.commit}"
    if message.vote:
        text += f" Vote:{message.vote}"
    entries = _message_entries(message)
    if len(entries) == 1:
        text += f" Entries:[{describe_entry(entries[0])}]"
    elif entries:
        lines = "".join(f"\n{indent}  {describe_entry(entry)}" for entry in entries)
        text += f" Entries:[{lines}\n{indent}]"
    if message.snapshot is not None and message.snapshot.index:
        text += f"\n{indent}  Snapshot: {describe_snapshot(message.snapshot)}"
    if message.responses:
        lines = "".join(f"\n{describe_message(m, indent + '  ')}" for m in message.responses)
        text += f" Responses:[{lines}\n{indent}]"
    return text


def _describe_soft_state(soft: SoftState) -> str:
    return f"Lead:{soft.leader} State:{role_display_name(soft.role)}\n"


def _describe_hard_state(hard: HardState) -> str:
    vote = f" Vote:{hard.vote}" if hard.vote else ""
    return f"HardState Term:{hard.term}{vote} Commit:{hard.commit}\n"


def describe_ready(ready: Ready) -> str:
    """Format a Ready, one item per line. The text for an empty Ready has no final newline."""
    text = ""
    if ready.soft_state is not None:
        text += _describe_soft_state(ready.soft_state)
    if ready.hard_state is not None:
        text += _describe_hard_state(ready.hard_state)
    if ready.read_states:
        states = " ".join(
            f"{{{s.index} {_format_ids(tuple(s.context.encode()))}}}" for s in ready.read_states
        )
        text += f"ReadStates [{states}]\n"
    if ready.entries:
        text += f"Entries:\n{describe_entries(ready.entries)}"
    if ready.snapshot is not None:
        text += f"Snapshot {describe_snapshot(ready.snapshot)}\n"
    if ready.committed_entries:
        text += f"CommittedEntries:\n{describe_entries(ready.committed_entries)}"
    if ready.messages:
        text += "Messages:\n" + "".join(f"{describe_message(m)}\n" for m in ready.messages)
    if not text:
        return "<empty Ready>"
    return f"Ready MustSync={str(ready.must_sync).lower()}:\n{text}"
