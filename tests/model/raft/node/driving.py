"""Steps one node by hand: starts it, elects it, delivers messages and reads its log records."""

from __future__ import annotations

from wavetank.model.evolve import evolve
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.log import Log, Snapshot
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import Node, NodeConfig, PersistentState
from wavetank.model.raft.ready import RawNode, advance, has_ready, take_ready
from wavetank.model.raft.start import start_node
from wavetank.model.raft.step import step

VOTERS = Configuration((1, 2, 3))
BOOTSTRAP = 5
"""All that a node starts with is a snapshot up to this index, of term 1."""


def new_node(configuration: Configuration = VOTERS, **config: object) -> Node:
    """Node 1, freshly started, with notes."""
    snapshot = Snapshot(BOOTSTRAP, 1, configuration)
    stable = PersistentState(term=1, log=Log((), BOOTSTRAP, 1), snapshot=snapshot)
    return clear_notes(start_node(1, NodeConfig(logs=True, **config), stable))  # type: ignore[arg-type]


def clear_notes(node: Node) -> Node:
    """The node after its notes were read."""
    return evolve(node, notes=())


def after_messages(node: Node, *messages: Message) -> Node:
    """The node after these messages."""
    for message in messages:
        node = step(node, message)
    return node


def drain_readies(node: Node) -> tuple[Node, tuple[Message, ...]]:
    """The node after all its Readies were done, and what it sent meanwhile."""
    raw, sent = RawNode(node), []
    while has_ready(raw):
        ready, raw = take_ready(raw)
        sent.extend(ready.messages)
        raw = advance(raw)
    return raw.node, tuple(sent)


def leader_node(
    configuration: Configuration = VOTERS, *, committed: bool = True, **config: object
) -> Node:
    """Node 1 as leader of term 2; ``committed``: so is the first entry of its term."""
    node, _ = drain_readies(
        after_messages(new_node(configuration, **config), Message(MessageType.HUP, 1, 1))
    )
    for voter in configuration.all_voters():
        if voter != 1:
            node = after_messages(node, Message(MessageType.VOTE_RESP, voter, 1, 2))
    node, _ = drain_readies(node)
    if committed:
        for member in configuration.members():
            if member != 1:
                node = after_messages(node, ack(member, BOOTSTRAP + 1))
        node, _ = drain_readies(node)
    return clear_notes(node)


def ack(source: int, index: int, term: int = 2) -> Message:
    """``source`` has the leader's log up to ``index`` on disk."""
    return Message(MessageType.APP_RESP, source, 1, term, index=index)


def sent_to(node: Node, peer: int, kind: MessageType) -> list[Message]:
    """What of a kind waits to be sent to ``peer``."""
    return [m for m in node.outbox if m.target == peer and m.type is kind]


def log_lines(node: Node) -> list[str]:
    """Its notes, in words."""
    return [note.sentence() for note in node.notes]
