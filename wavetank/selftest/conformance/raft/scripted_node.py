"""A Raft node with the test application that scripts assume (etcd-io/raft ``rafttest``).

Its storage is etcd's ``MemoryStorage``, and its state machine appends applied entries to a string.
Its snapshot is always that string with the latest applied configuration. A snapshot from the leader
goes into the log's storage, not into the application.
"""

from __future__ import annotations

from attrs import define, evolve, field

from wavetank.model.evolve import evolve as evolve_node
from wavetank.model.raft.configure import apply_conf_change
from wavetank.model.raft.group.disk import save_ready
from wavetank.model.raft.log import Entry, Log, Snapshot
from wavetank.model.raft.logger import LogRecord
from wavetank.model.raft.message import Message, MessageType, is_local_target
from wavetank.model.raft.node import HardState, Node, NodeConfig, PersistentState
from wavetank.model.raft.proposal import propose_entries
from wavetank.model.raft.ready import (
    RawNode,
    Ready,
    advance,
    hard_state,
    take_ready,
)
from wavetank.model.raft.start import start_node
from wavetank.model.raft.step import step
from wavetank.model.semantic_types import Index, MemberId

RESPONSE_MESSAGE_TYPES = (
    MessageType.APP_RESP,
    MessageType.VOTE_RESP,
    MessageType.HEARTBEAT_RESP,
    MessageType.UNREACHABLE,
    MessageType.READ_INDEX_RESP,
    MessageType.PRE_VOTE_RESP,
    MessageType.STORAGE_APPEND_RESP,
    MessageType.STORAGE_APPLY_RESP,
)
LOCAL_MESSAGE_TYPES = (
    MessageType.HUP,
    MessageType.BEAT,
    MessageType.UNREACHABLE,
    MessageType.SNAP_STATUS,
    MessageType.CHECK_QUORUM,
    MessageType.STORAGE_APPEND,
    MessageType.STORAGE_APPEND_RESP,
    MessageType.STORAGE_APPLY,
    MessageType.STORAGE_APPLY_RESP,
)


class RaftError(Exception):
    """An error that etcd would return. Its message is part of the output."""


ERR_PROPOSAL_DROPPED = "raft proposal dropped"
ERR_STEP_LOCAL_MSG = "raft: cannot step raft local message"
ERR_STEP_PEER_NOT_FOUND = "raft: cannot step as peer not found"
ERR_COMPACTED = "requested index is unavailable due to compaction"
ERR_SNAP_OUT_OF_DATE = "requested index is older than the existing snapshot"
ERR_SNAPSHOT_WITH_ENTRIES = "can't apply snapshot and entries at the same time"


@define
class ScriptedNode:
    """A node, its storage, and the pending work of its append and apply threads."""

    raw: RawNode
    stable: PersistentState
    append_work: list[Message] = field(factory=list)
    apply_work: list[Message] = field(factory=list)

    @classmethod
    def start(cls, node_id: MemberId, config: NodeConfig, snapshot: Snapshot) -> ScriptedNode:
        """Start a node from a snapshot, which may be empty."""
        stable = PersistentState(log=Log((), snapshot.index, snapshot.term), snapshot=snapshot)
        node = start_node(node_id, config, stable)
        return cls(RawNode(node, hard_state=hard_state(node)), stable)

    @property
    def node(self) -> Node:
        return self.raw.node

    @node.setter
    def node(self, node: Node) -> None:
        self.raw = evolve(self.raw, node=node)

    @property
    def snapshot(self) -> Snapshot:
        """The application's latest snapshot."""
        return self.node.snapshot

    def take_notes(self) -> tuple[LogRecord, ...]:
        """Return and clear the node's log lines."""
        notes = self.node.notes
        self.node = evolve_node(self.node, notes=())
        return notes

    # -- inputs -------------------------------------------------------------------------------

    def receive(self, message: Message) -> None:
        """Step the node with a message from the network or a thread (etcd-io/raft
        ``RawNode.Step``).
        """
        if not is_local_target(message.source):
            if message.type in LOCAL_MESSAGE_TYPES:
                raise RaftError(ERR_STEP_LOCAL_MSG)
            if message.type in RESPONSE_MESSAGE_TYPES and message.source not in self.node.progress:
                raise RaftError(ERR_STEP_PEER_NOT_FOUND)
        if message.type is MessageType.PROP:
            self.propose(message.entries, message.source)
        else:
            self.node = step(self.node, message)

    def propose(self, entries: tuple[Entry, ...], source: MemberId) -> None:
        """Propose entries, from this node's application or forwarded by another node."""
        self.node, accepted = propose_entries(self.node, entries, source)
        if not accepted:
            raise RaftError(ERR_PROPOSAL_DROPPED)

    # -- handling a Ready ---------------------------------------------------------------------

    def take_ready(self) -> Ready:
        """Take the node's Ready, and queue its work for the append and apply threads."""
        ready, self.raw = take_ready(self.raw)
        for message in ready.messages:
            if message.type is MessageType.STORAGE_APPEND:
                self.append_work.append(message)
            elif message.type is MessageType.STORAGE_APPLY:
                self.apply_work.append(message)
        return ready

    def advance(self) -> None:
        """Acknowledge the latest Ready. Not used with asynchronous storage writes."""
        self.raw = advance(self.raw)

    def store(
        self, hard: HardState | None, entries: tuple[Entry, ...], snapshot: Snapshot | None
    ) -> None:
        """Write the hard state, entries or snapshot to the storage."""
        self.stable = stable = save_ready(self.stable, Ready(hard_state=hard))
        if snapshot is None or not snapshot.index:
            if entries and entries[0].index > stable.log.last_index + 1:
                raise AssertionError(
                    f"missing log entry [last: {stable.log.last_index}, "
                    f"append at: {entries[0].index}]"
                )
            self.stable = save_ready(stable, Ready(entries=entries))
        elif entries:
            raise RaftError(ERR_SNAPSHOT_WITH_ENTRIES)
        elif snapshot.index <= stable.snapshot.index:
            raise RaftError(ERR_SNAP_OUT_OF_DATE)
        else:
            self.stable = save_ready(stable, Ready(snapshot=snapshot))

    def apply(self, entry: Entry) -> None:
        """Apply a committed entry and update the application's snapshot."""
        before = self.snapshot
        configuration = before.configuration
        if entry.change is not None:
            self.node = apply_conf_change(self.node, entry.change)
            configuration = self.node.configuration
        data = f"{before.data}{entry.data}"
        after = Snapshot(entry.index, entry.term, configuration, data)
        self.node = evolve_node(self.node, snapshot=after)

    def compact(self, upto: Index) -> None:
        """Discard the entries up to ``upto``, from the storage and from the node's log."""
        log = self.stable.log
        if upto <= log.compacted:
            raise RaftError(ERR_COMPACTED)
        self.stable = evolve(self.stable, log=log.compact(upto))
        self.node = evolve_node(self.node, log=self.node.log.compact(upto))
