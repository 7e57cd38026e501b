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
class BecameLeader(Observation):
    """``member`` was elected leader in ``term``.

    ``log``: its log at that time, including its own first entry. ``configuration``: its
    configuration as of the applied index.
    """

    member: MemberId
    term: Term
    log: Log
    configuration: Configuration = Configuration()

    def sentence(self) -> str:
        return f"member {self.member} becomes leader in term {self.term}"


@frozen
class Promised(Observation):
    """``member`` sent ``message``, which is an acknowledgement or a vote."""

    member: MemberId
    message: Message

    def sentence(self) -> str:
        return f"member {self.member} sends {self.message.sentence()}"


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
class Committed(Observation):
    """``member`` has learned, in ``term``, that ``entries`` are committed."""

    member: MemberId
    term: Term
    entries: tuple[Entry, ...]

    def sentence(self) -> str:
        return f"member {self.member} commits {_describe_entries(self.entries)}"


@frozen
class Applied(Observation):
    """``member`` has applied ``entries`` to its state machine, in this order."""

    member: MemberId
    entries: tuple[Entry, ...]

    def sentence(self) -> str:
        return f"member {self.member} applies {_describe_entries(self.entries)}"


@frozen
class ReadInvoked(Observation):
    """A client requests a linearizable read from ``member``, identified by ``context``."""

    member: MemberId
    context: str

    def sentence(self) -> str:
        return f"member {self.member} receives read request {self.context}"


@frozen
class ReadConfirmed(Observation):
    """``member``, in ``term``, may serve the read ``context`` once it has applied ``index``.

    ``on_lease``: the leader relied on its lease instead of confirming leadership with a quorum.
    """

    member: MemberId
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
class Crashed(Observation):
    """``member`` crashed and lost its memory. Its disk holds at least the synced data."""

    member: MemberId

    def sentence(self) -> str:
        return f"member {self.member} is down"


@frozen
class Restored(Observation):
    """``member``'s application was restored from ``snapshot``."""

    member: MemberId
    snapshot: Snapshot

    def sentence(self) -> str:
        return f"member {self.member} restores a snapshot at index {self.snapshot.index}"


@frozen
class ClockTicked(Observation):
    """``member``'s clock advanced to ``clock`` ticks. Emitted only if clock skew is bounded."""

    member: MemberId
    clock: int

    def sentence(self) -> str:
        return f"the clock of member {self.member} is at tick {self.clock}"


@frozen
class Restarted(Observation):
    """``member`` restarted from its disk, with the state in ``snapshot`` applied."""

    member: MemberId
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
