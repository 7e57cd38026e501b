"""View of the ``raft`` model: one lane per member, and one for the network."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.member import Member
from wavetank.model.raft.group.observed import Handled, Promised
from wavetank.model.raft.group.rules import Deliver, Drop, Duplicate, Reorder
from wavetank.model.raft.log import Log
from wavetank.model.raft.message import Message
from wavetank.model.raft.node import Node, Role, Stable
from wavetank.model.world import Action, Observation
from wavetank.views.scene import Arrow, Card, Fact, Fate, Lane, Scene, Standing

NETWORK_LANE = Lane("network", "network")


def member_lane(number: int) -> Lane:
    """Return the lane for a member."""
    return Lane(f"member/{number}", f"member {number}")


def raft_cards(group: RaftGroup) -> tuple[Card, ...]:
    """Return a card for each member, and one for the messages in flight."""
    members = tuple(member_card(number, member) for number, member in group.members.items())
    flying = tuple(
        Fact(f"{source} to {target}", " | ".join(message.sentence() for message in queue))
        for (source, target), queue in group.network.queues.items()
    )
    cut = ", ".join(f"{source} to {target}" for source, target in group.network.cut)
    facts = (*flying, *((Fact("cut", cut),) if cut else ()))
    return (*members, Card(NETWORK_LANE, facts, drawn=False))


def member_card(number: int, member: Member) -> Card:
    """Return a member's card, showing its volatile and persistent state."""
    lane = member_lane(number)
    written, synced = member.disk.written, member.disk.synced
    log = Fact("log", entries=tuple(_format_log(written.log)))
    if member.memory is None:
        return Card(
            lane, (Fact("role", "down"), log, Fact("term", str(synced.term))), Standing.DOWN
        )
    memory = member.memory
    node = memory.node
    waiting = [message.sentence() for write in memory.writes for message in write.messages]
    facts = (
        Fact("role", _role(node)),
        Fact("term", str(node.term)),
        log,
        Fact("commit", f"{node.commit}, applied {node.applied}"),
        Fact("not synced", ", ".join(_unsynced(written, synced))),
        Fact("vote", str(node.vote or "")),
        Fact("leader", str(node.leader or "")),
        Fact("hands over to", str(node.transferee or "")),
        Fact("members", node.configuration.sentence()),
        Fact("waits for sync", " | ".join(waiting)),
        Fact("told by its disk", " | ".join(m.sentence() for m in memory.told)),
        Fact("reads", ", ".join(memory.asked.values())),
    )
    standing = Standing.LEADS if node.role is Role.LEADER else Standing.PLAIN
    return Card(lane, tuple(fact for fact in facts if fact.text or fact.entries), standing)


def _role(node: Node) -> str:
    return "learner" if node.is_learner else node.role.value


def _format_log(log: Log) -> Iterator[str]:
    """Yield ``..3`` for a log compacted to index 3, then each entry's term and data or conf
    change.
    """
    if log.compacted:
        yield f"..{log.compacted}"
    for entry in log.entries:
        change = "" if entry.change is None else entry.change.sentence() or "leave joint"
        yield f"{entry.term}:{entry.data or change.replace(' ', ',') or '-'}"


def _unsynced(written: Stable, synced: Stable) -> list[str]:
    return [
        *(["term"] if written.term != synced.term else []),
        *(["vote"] if written.vote != synced.vote else []),
        *(["snapshot"] if written.snapshot != synced.snapshot else []),
        *(f"entry {e.index}" for e in written.log.entries if synced.log.at(e.index) != e),
    ]


def raft_arrow(group: RaftGroup, action: Action) -> Arrow | None:
    """Return the arrow for the message that the action delivers, drops or duplicates."""
    if not isinstance(action, Deliver | Reorder | Drop | Duplicate):
        return None
    queue = group.network.waiting(action.source, action.target)
    position = action.position if isinstance(action, Reorder) else 0
    if position >= len(queue):
        return None
    fate = {Drop: Fate.LOST, Duplicate: Fate.DOUBLED}.get(type(action), Fate.DELIVERED)
    return _message_arrow(action.source, action.target, queue[position], fate)


def raft_in_flight(group: RaftGroup) -> Iterator[Arrow]:
    """Yield an arrow for each message in flight, oldest first on each link."""
    for (source, target), _, message in group.network.in_flight():
        yield _message_arrow(source, target, message, Fate.FLYING)


def _message_arrow(source: int, target: int, message: Message, fate: Fate) -> Arrow:
    return Arrow(
        member_lane(source).identity,
        member_lane(target).identity,
        message.words(),
        message.type.value,
        fate,
        is_news=True,
    )


def raft_actors(action: Action) -> tuple[str, ...]:
    """Return the lane IDs of the acting member, or of both ends of a link."""
    numbers = (getattr(action, name, None) for name in ("member", "server", "source", "target"))
    return tuple(member_lane(n).identity for n in numbers if isinstance(n, int))


def describe_raft_observation(observation: Observation) -> str:
    """Describe an observation. Hide ``Promised`` and ``Handled``, which only invariants use."""
    return "" if isinstance(observation, Promised | Handled) else observation.sentence()


LEGEND = "entries: 2/5 x has term 2, index 5, data x; 2/5 - is an empty one"
"""Explains the notation for log entries in messages and evidence."""

SCENE = Scene(
    raft_cards, raft_arrow, raft_in_flight, raft_actors, describe_raft_observation, LEGEND
)
