"""The events of a state trace (etcd-io/raft ``state_trace.go``, ``TracingEvent``).

An event names what a node has just done, and gives the node's term, vote, commit index, role, last
index and voters at that point. An event about a message also has the message's fields.
"""

from __future__ import annotations

from collections.abc import Iterator

from attrs import field

from wavetank.model.raft.conf_change import format_member_ids
from wavetank.model.semantic_types import Index, MemberId, Term
from wavetank.model.values import frozen

EVENT_NAMES = (
    "InitState",
    "BecomeCandidate",
    "BecomeFollower",
    "BecomeLeader",
    "Commit",
    "Replicate",
    "ChangeConf",
    "ApplyConfChange",
    "Ready",
    "SendAppendEntriesRequest",
    "ReceiveAppendEntriesRequest",
    "SendAppendEntriesResponse",
    "ReceiveAppendEntriesResponse",
    "SendRequestVoteRequest",
    "ReceiveRequestVoteRequest",
    "SendRequestVoteResponse",
    "ReceiveRequestVoteResponse",
    "Bootstrap",
    "Advance",
)
"""The event names. Only some versions of the tracer write the last two."""

EVENT_NAME_ALIASES = {
    "SendSnapshot": "SendAppendEntriesRequest",
    "ReceiveSnapshot": "ReceiveAppendEntriesRequest",
}
"""Alternative event names. A snapshot is traced like a MsgApp, but the tracer also has these names
for it.
"""

ROLES = ("StateFollower", "StatePreCandidate", "StateCandidate", "StateLeader")

MESSAGE_TYPES = (
    "MsgApp",
    "MsgAppResp",
    "MsgVote",
    "MsgVoteResp",
    "MsgSnap",
    "MsgHeartbeat",
    "MsgHeartbeatResp",
)
"""The message types that are traced. PreVote, proposals, reads, transfers and all others are
not.
"""

CONF_CHANGE_ACTIONS = ("AddNewServer", "RemoveServer", "AddLearner")
"""The actions of a ChangeConf event, each for one member."""


@frozen
class TraceMessage:
    """The traced fields of a message. ``entries`` is only the number of entries.

    For a snapshot, ``entries`` is the snapshot's index, and ``index`` and ``log_term`` are 0.
    """

    type: str
    term: Term
    source: MemberId
    target: MemberId
    entries: int = 0
    log_term: Term = Term(0)
    index: Index = Index(0)
    commit: Index = Index(0)
    vote: MemberId = MemberId(0)
    reject: bool = False
    reject_hint: Index = Index(0)

    def sentence(self) -> str:
        """Format the message: ``MsgApp 2->1 term 2 index 3 logTerm 1 entries 1 commit 3``."""
        parts = [f"{self.type} {self.source}->{self.target} term {self.term}"]
        for name in ("index", "log_term", "entries", "commit"):
            if getattr(self, name):
                parts.append(f"{JSON_FIELD_NAMES.get(name, name)} {getattr(self, name)}")
        if self.reject:
            parts.append(f"rejected, hint {self.reject_hint}")
        return " ".join(parts)


JSON_FIELD_NAMES = {
    "log_term": "logTerm",
    "source": "from",
    "target": "to",
    "reject_hint": "rejectHint",
    "node": "nid",
}
"""The fields that have another name in the file."""


@frozen
class SourceLocation:
    """The file and line of an event."""

    file: str
    line: int

    def sentence(self) -> str:
        """Format the location: ``trace.ndjson:12``."""
        return f"{self.file}:{self.line}"


@frozen
class TracingEvent:
    """One line of a trace.

    - ``conf``: the voters, and the outgoing voters of a joint configuration.
    - ``changes``: the changes that ChangeConf proposes, as (member, action).
    - ``newconf``: the voters after ApplyConfChange.
    - ``match``, ``next``: the sender's own progress, for a MsgApp.
    - ``applied``: the applied index, which only some versions of the tracer write.
    """

    name: str
    node: MemberId
    term: Term
    vote: MemberId
    commit: Index
    role: str
    log: int
    conf: tuple[tuple[MemberId, ...], tuple[MemberId, ...]]
    message: TraceMessage | None = None
    changes: tuple[tuple[int, str], ...] = ()
    newconf: tuple[MemberId, ...] = ()
    match: int | None = None
    next: int | None = None
    applied: int | None = field(default=None, eq=False)
    place: SourceLocation | None = field(default=None, eq=False)

    def state(self) -> str:
        """Format the node's state:
        ``term 2, vote 2, commit 3, StateLeader, log 5, voters (1 2 3)``.
        """
        text = f"term {self.term}, vote {self.vote}, commit {self.commit}, {self.role}"
        text += f", log {self.log}, voters {format_member_ids(self.conf[0])}"
        return text + (f" and {format_member_ids(self.conf[1])}" if self.conf[1] else "")

    def sentence(self) -> str:
        """Format the event with the node's state."""
        text = f"node {self.node} {self.name}"
        if self.message is not None:
            text += f" {self.message.sentence()}"
        if self.changes:
            text += " " + ", ".join(f"{action} {member}" for member, action in self.changes)
        if self.name == "ApplyConfChange":
            text += f" to voters {format_member_ids(self.newconf)}"
        return f"{text} ({self.state()})"


STATE_FIELDS = ("term", "vote", "commit", "role", "log", "conf")
EVENT_FIELDS = ("name", "node", *STATE_FIELDS, "changes", "newconf", "match", "next")
MESSAGE_FIELDS = (
    "type",
    "term",
    "source",
    "target",
    "entries",
    "log_term",
    "index",
    "commit",
    "vote",
    "reject",
    "reject_hint",
)


def events_match(logged: TracingEvent, possible: TracingEvent) -> bool:
    """Return whether the logged event equals the model's. ``applied`` is compared only if it was
    logged.
    """
    return logged == possible and (logged.applied is None or logged.applied == possible.applied)


def describe_event_differences(logged: TracingEvent, possible: TracingEvent) -> Iterator[str]:
    """Yield a line such as ``commit 5 logged; possible: 4`` for each field that differs."""
    names = EVENT_FIELDS if logged.applied is None else (*EVENT_FIELDS, "applied")
    for name in names:
        yield from _describe_field_difference(name, getattr(logged, name), getattr(possible, name))
    messages = logged.message, possible.message
    if all(messages):
        for name in MESSAGE_FIELDS:
            values = (getattr(each, name) for each in messages)
            yield from _describe_field_difference(f"msg {name}", *values)
    else:
        yield from _describe_field_difference(
            "msg", *(each and each.sentence() for each in messages)
        )


def _describe_field_difference(name: str, logged: object, possible: object) -> Iterator[str]:
    if logged != possible:
        field_name = " ".join(JSON_FIELD_NAMES.get(word, word) for word in name.split(" "))
        yield f"{field_name} {_format_value(logged)} logged; possible: {_format_value(possible)}"


def _format_value(value: object) -> str:
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, tuple):
        return "(" + " ".join(_format_value(each) for each in value) + ")"
    return "none" if value is None else str(value)
