"""Observations: the externally visible events of a Raft group."""

from __future__ import annotations

from wavetank.model.interface import Observation
from wavetank.model.raft.conf_change import Configuration
from wavetank.model.raft.log import Entry, Log, Snapshot
from wavetank.model.raft.message import Message
from wavetank.model.raft.node import Node, Role
from wavetank.model.semantic_types import Index, MemberId, Term
from wavetank.model.values import frozen


@frozen
class AboutMember(Observation):
    """An observation about the member with the id ``member``."""

    member: MemberId


@frozen
class BecameLeader(AboutMember):
    """``member`` was elected leader in ``term``.

    ``log``: its log at that time, including its own first entry. ``configuration``: its
    configuration as of the applied index.
    """

    term: Term
    log: Log
    configuration: Configuration = Configuration()

    def sentence(self) -> str:
        return f"member {self.member} becomes leader in term {self.term}"


@frozen
class Promised(AboutMember):
    """``member`` sent ``message``, which is an acknowledgement or a vote."""

    message: Message

    def sentence(self) -> str:
        return f"member {self.member} sends {self.message.sentence()}"


@frozen
class Overflowed(AboutMember):
    """``member`` sent ``message``, which is lost because its link is full."""

    message: Message

    def sentence(self) -> str:
        return f"the link is full, and loses {self.message.sentence()}"


@frozen
class Handled(Observation):
    """A node handled the input ``given``, going from ``before`` to ``after`` (prior to its Ready).

    A tick is reported as a MsgBeat and an election timeout as a MsgHup. Only the standalone Raft
    model emits this: the models built on it use the same node and would pay the cost on every
    message.
    """

    before: Node
    given: Message
    after: Node

    @property
    def kind(self) -> str:
        """The etcd name of the input's message type, for example ``MsgApp``."""
        name: str = self.given.type._value_
        return name

    def sentence(self) -> str:
        return f"member {self.before.id} handles {self.given.words()}"


@frozen
class Committed(AboutMember):
    """``member`` has learned, in ``term``, that ``entries`` are committed."""

    term: Term
    entries: tuple[Entry, ...]

    def sentence(self) -> str:
        return f"member {self.member} commits {_describe_entries(self.entries)}"


@frozen
class Applied(AboutMember):
    """``member`` has applied ``entries`` to its state machine, in this order."""

    entries: tuple[Entry, ...]

    def sentence(self) -> str:
        return f"member {self.member} applies {_describe_entries(self.entries)}"


@frozen
class ReadInvoked(AboutMember):
    """A client requests a linearizable read from ``member``, identified by ``context``."""

    context: str

    def sentence(self) -> str:
        return f"member {self.member} receives read request {self.context}"


@frozen
class ReadConfirmed(AboutMember):
    """``member``, in ``term``, may serve the read ``context`` once it has applied ``index``.

    ``on_lease``: the leader relied on its lease instead of confirming leadership with a quorum.
    """

    context: str
    index: Index
    term: Term = Term(0)
    on_lease: bool = False

    def sentence(self) -> str:
        return (
            f"member {self.member} may serve read {self.context} once it has applied index "
            f"{self.index}"
        )


@frozen
class Crashed(AboutMember):
    """``member`` crashed and lost its memory. Its disk holds at least the synced data."""

    def sentence(self) -> str:
        return f"member {self.member} is down"


@frozen
class Restored(AboutMember):
    """``member``'s application was restored from ``snapshot``."""

    snapshot: Snapshot

    def sentence(self) -> str:
        return f"member {self.member} restores a snapshot at index {self.snapshot.index}"


@frozen
class ClockTicked(AboutMember):
    """``member``'s clock advanced to ``clock`` ticks. Emitted only if clock skew is bounded."""

    clock: int

    def sentence(self) -> str:
        return f"the clock of member {self.member} is at tick {self.clock}"


@frozen
class Restarted(AboutMember):
    """``member`` restarted from its disk, with the state in ``snapshot`` applied."""

    snapshot: Snapshot = Snapshot()

    def sentence(self) -> str:
        return f"member {self.member} is running again"


def _describe_entries(entries: tuple[Entry, ...]) -> str:
    noun = "entry" if len(entries) == 1 else "entries"
    return f"{noun} {', '.join(entry.sentence() for entry in entries)}"


def node_change_observations(before: Node, after: Node) -> list[Observation]:
    """Return the observations implied by a node's change: a new leader, committed entries."""
    observed: list[Observation] = []
    if after.role is Role.LEADER and before.role is not Role.LEADER:
        observed.append(BecameLeader(after.id, after.term, after.log, after.configuration))
    if after.commit > before.commit:
        entries = after.log.between(before.commit, after.commit)
        if entries:
            observed.append(Committed(after.id, after.term, entries))
    return observed
