"""What can be seen of a group of Raft members from outside."""

from __future__ import annotations

from attrs import frozen

from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.log import Entry, Log, Snapshot
from wavetank.model.raft.message import Message
from wavetank.model.raft.node import Node, Role
from wavetank.model.sorts import Index, MemberId, Term
from wavetank.model.world import Observation


@frozen
class BecameLeader(Observation):
    """``member`` was elected in ``term``.

    ``log``: what it has then, its own first entry included; ``configuration``: as of what it has
    applied.
    """

    member: MemberId
    term: Term
    log: Log
    configuration: Configuration = Configuration()

    def sentence(self) -> str:
        return f"member {self.member} leads term {self.term}"


@frozen
class Promised(Observation):
    """``member`` has sent an acknowledgement or a vote: ``message``."""

    member: MemberId
    message: Message

    def sentence(self) -> str:
        return f"member {self.member} promises {self.message.sentence()}"


@frozen
class Handled(Observation):
    """A node was ``given`` an input: it was as ``before``, and is as ``after`` until its Ready.

    A tick is told as a MsgBeat, an election timer that fires as a MsgHup. It is seen only where
    Raft runs alone: the worlds above it have the same node, and would pay at every message.
    """

    before: Node
    given: Message
    after: Node

    @property
    def kind(self) -> str:
        """What it was given, by etcd's name: ``MsgApp``."""
        name: str = self.given.type._value_
        return name

    def sentence(self) -> str:
        return f"member {self.before.id} handles {self.given.words()}"


@frozen
class Committed(Observation):
    """``member`` has learned, in ``term``, that ``entries`` are committed."""

    member: MemberId
    term: Term
    entries: tuple[Entry, ...]

    def sentence(self) -> str:
        inside = ", ".join(entry.sentence() for entry in self.entries)
        return f"member {self.member} knows [{inside}] committed"


@frozen
class Applied(Observation):
    """``member`` has applied ``entries`` to its state machine, in this order."""

    member: MemberId
    entries: tuple[Entry, ...]

    def sentence(self) -> str:
        inside = ", ".join(entry.sentence() for entry in self.entries)
        return f"member {self.member} applies [{inside}]"


@frozen
class ReadInvoked(Observation):
    """A client asks ``member`` for a linearizable read, known as ``context``."""

    member: MemberId
    context: str

    def sentence(self) -> str:
        return f"read {self.context} is asked of member {self.member}"


@frozen
class ReadConfirmed(Observation):
    """``member``, in ``term``, may serve the read ``context`` once it has applied ``index``.

    ``on_lease``: its leader has not asked anybody whether it still leads.
    """

    member: MemberId
    context: str
    index: Index
    term: Term = Term(0)
    on_lease: bool = False

    def sentence(self) -> str:
        return f"member {self.member} may serve read {self.context} at index {self.index}"


@frozen
class Crashed(Observation):
    """``member`` has lost its memory; its disk holds what was synced, and perhaps more."""

    member: MemberId

    def sentence(self) -> str:
        return f"member {self.member} is down"


@frozen
class Restored(Observation):
    """``member``'s application has taken over ``snapshot``."""

    member: MemberId
    snapshot: Snapshot

    def sentence(self) -> str:
        return f"member {self.member} takes over a snapshot up to {self.snapshot.index}"


@frozen
class Ticked(Observation):
    """``member``'s clock, the skew of which is bounded, has advanced to ``clock`` ticks."""

    member: MemberId
    clock: int

    def sentence(self) -> str:
        return f"the clock of member {self.member} is at {self.clock}"


@frozen
class Restarted(Observation):
    """``member`` runs again, from its disk, with all that is in its ``snapshot`` applied."""

    member: MemberId
    snapshot: Snapshot = Snapshot()

    def sentence(self) -> str:
        return f"member {self.member} runs again"


def progress_between(before: Node, after: Node) -> list[Observation]:
    """What an input has made visible: a new leader, committed entries."""
    seen: list[Observation] = []
    if after.role is Role.LEADER and before.role is not Role.LEADER:
        seen.append(BecameLeader(after.id, after.term, after.log, after.configuration))
    if after.commit > before.commit:
        entries = after.log.between(before.commit, after.commit)
        if entries:
            seen.append(Committed(after.id, after.term, entries))
    return seen
