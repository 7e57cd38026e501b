"""The set of all messages sent so far, from which nodes can receive.

A message can be received once the Ready that contains it has been taken. After that it can arrive
any number of times, in any order, or never: the network may lose, duplicate, delay and reorder.
"""

from __future__ import annotations

from attrs import define, evolve, field

from wavetank.model.raft import ready
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.values import frozen
from wavetank.selftest.conformance.raft_trace.event import TraceMessage
from wavetank.selftest.conformance.raft_trace.tracer import to_trace_message

HEARTBEAT_MESSAGE_TYPES = (MessageType.HEARTBEAT, MessageType.HEARTBEAT_RESP)


@frozen
class SentMessage:
    """A message, and the number of the sender's Ready that contained it.

    ``durable`` says that it can have been sent only after that Ready was on disk.
    """

    message: Message
    ready: int
    durable: bool


def without_read_context(message: Message) -> Message:
    """Drop the read context from a heartbeat. Reads are not traced and affect nothing that is."""
    return (
        evolve(message, context="")
        if message.type in HEARTBEAT_MESSAGE_TYPES and message.context
        else message
    )


@define
class Network:
    """The sent messages, indexed by their traced fields.

    Messages that differ only in untraced fields are kept separately. ``terms`` has the terms that
    any node has been in, and ``led`` those that had a leader.
    """

    sent: dict[TraceMessage, tuple[SentMessage, ...]] = field(factory=dict)
    terms: set[int] = field(factory=set)
    led: set[int] = field(factory=set)

    def add(self, messages: tuple[Message, ...], number: int, lost: tuple[int, ...]) -> None:
        """Add the messages of the Ready with this number. ``lost`` has the Readys that crashes have
        undone.
        """
        for message in map(without_read_context, messages):
            traced = to_trace_message(message)
            before = self.sent.get(traced, ())
            # The earliest copy suffices, because it requires the least on disk, unless a crash
            # undid it.
            if all(each.message != message or each.ready in lost for each in before):
                self.sent[traced] = (
                    *before,
                    SentMessage(message, number, ready.waits_for_sync(message)),
                )

    def matching(self, shown: TraceMessage) -> tuple[SentMessage, ...]:
        """Return the sent messages with these traced fields."""
        return self.sent.get(shown, ())

    def fork(self) -> Network:
        """Return an independent copy."""
        return Network(dict(self.sent), set(self.terms), set(self.led))
