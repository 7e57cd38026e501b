"""Messages exchanged between Raft nodes (etcd-io/raft ``raftpb/raft.proto``)."""

from __future__ import annotations

from wavetank.model.raft.enums import FastEnum
from wavetank.model.raft.log import Entry, Snapshot
from wavetank.model.semantic_types import Index, MemberId, Term
from wavetank.model.values import frozen

APPEND_THREAD = MemberId(-1)
"""Address of a member's local append thread, used with asynchronous storage writes."""

APPLY_THREAD = MemberId(-2)
"""Address of a member's local apply thread, which applies committed entries."""

_THREAD_NAMES = {APPEND_THREAD: "AppendThread", APPLY_THREAD: "ApplyThread"}


class MessageType(FastEnum):
    """The type of a message. The value is etcd's name for it."""

    HUP = "MsgHup"
    BEAT = "MsgBeat"
    PROP = "MsgProp"
    APP = "MsgApp"
    APP_RESP = "MsgAppResp"
    VOTE = "MsgVote"
    VOTE_RESP = "MsgVoteResp"
    SNAP = "MsgSnap"
    HEARTBEAT = "MsgHeartbeat"
    HEARTBEAT_RESP = "MsgHeartbeatResp"
    UNREACHABLE = "MsgUnreachable"
    SNAP_STATUS = "MsgSnapStatus"
    CHECK_QUORUM = "MsgCheckQuorum"
    TRANSFER_LEADER = "MsgTransferLeader"
    TIMEOUT_NOW = "MsgTimeoutNow"
    READ_INDEX = "MsgReadIndex"
    READ_INDEX_RESP = "MsgReadIndexResp"
    PRE_VOTE = "MsgPreVote"
    PRE_VOTE_RESP = "MsgPreVoteResp"
    STORAGE_APPEND = "MsgStorageAppend"
    STORAGE_APPEND_RESP = "MsgStorageAppendResp"
    STORAGE_APPLY = "MsgStorageApply"
    STORAGE_APPLY_RESP = "MsgStorageApplyResp"
    FORGET_LEADER = "MsgForgetLeader"


@frozen
class Message:
    """A Raft message.

    - ``type``: the message type.
    - ``source``, ``target``: the ids of the sender and the receiver.
    - ``term``: the sender's term; 0 in local and forwarded messages.
    - ``log_term``, ``index``: the entry before ``entries`` (MsgApp), the last entry (MsgVote), the
      last matching entry (MsgAppResp) or the read index (MsgReadIndexResp).
    - ``commit``: the sender's commit index, capped at what the receiver may use.
    - ``reject``: whether the request is rejected.
    - ``reject_hint``: the index at which the rejecting follower's log may match; ``log_term`` is
      its term there (MsgAppResp).
    - ``context``: the id of a read (MsgReadIndex and its response), the number of the leader's
      reads that a response confirms (MsgHeartbeat and its response), or the mark of a vote request
      for a leadership transfer.
    - ``snapshot``: the snapshot in a MsgSnap or a storage message.
    - ``vote``, ``responses``: the vote to persist, and the messages to send once the work is done
      (MsgStorageAppend, MsgStorageApply).
    """

    type: MessageType
    source: MemberId
    target: MemberId
    term: Term = Term(0)
    log_term: Term = Term(0)
    index: Index = Index(0)
    entries: tuple[Entry, ...] = ()
    commit: Index = Index(0)
    reject: bool = False
    reject_hint: Index = Index(0)
    context: str = ""
    snapshot: Snapshot | None = None
    vote: MemberId = MemberId(0)
    responses: tuple[Message, ...] = ()

    def sentence(self) -> str:
        """Format the message, for example ``1->2 MsgApp term=2 index=3 logTerm=1 commit=2``."""
        source, target = (_THREAD_NAMES.get(each, each) for each in (self.source, self.target))
        return f"{source}->{target} {self.words()}"

    def words(self) -> str:
        """Format the type and the fields that are set, under their names in ``raft.proto``."""
        numbers = {
            "term": self.term,
            "index": self.index,
            "logTerm": self.log_term,
            "commit": self.commit,
        }
        parts = [self.type.value, *(f"{name}={value}" for name, value in numbers.items() if value)]
        if self.entries:
            parts.append("entries=[" + ", ".join(entry.sentence() for entry in self.entries) + "]")
        if self.snapshot is not None:
            parts.append(f"snapshot=(index {self.snapshot.index}, term {self.snapshot.term})")
        if self.reject:
            parts.append("reject=true")
            if self.reject_hint:
                parts.append(f"rejectHint={self.reject_hint}")
        if self.context:
            parts.append(self._context_sentence())
        return " ".join(parts)

    def _context_sentence(self) -> str:
        if self.type in (MessageType.HEARTBEAT, MessageType.HEARTBEAT_RESP):
            return f"(confirms reads up to {self.context})"
        return (
            f"(read {self.context})"
            if self.context != CAMPAIGN_TRANSFER
            else f"({CAMPAIGN_TRANSFER})"
        )


CAMPAIGN_TRANSFER = "CampaignTransfer"
"""Context of a vote request in an election that a leadership transfer started."""


def is_local_target(target: MemberId) -> bool:
    """Return whether ``target`` is one of the member's local storage threads."""
    return target in (APPEND_THREAD, APPLY_THREAD)
