"""Decorator and helpers for invariants on how one Raft node handles one input.

These invariants detect a bug in the step where it occurs, long before a committed entry is lost.
They also detect bugs that only affect availability.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import wraps

from wavetank.invariants.invariant import transition
from wavetank.invariants.raft.quorums import Members, members_of
from wavetank.model.interface import Action
from wavetank.model.raft.group.observed import Handled
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import Node, Role

InputCheck = Callable[[Node, Message, Node], Iterator[str]]
"""A function of (node before, input message, node after) that yields violations."""


TICK_MESSAGE_TYPE = MessageType.BEAT
"""The message type that represents a tick. An election timeout is represented by MsgHup."""


def input_invariant(*kinds: MessageType, source: str) -> Callable[[InputCheck], InputCheck]:
    """Declare ``check(node before, input, node after)`` for these input types, or all if none."""

    def declare(check: InputCheck) -> InputCheck:
        @wraps(check)
        def asked(
            before: Members, action: Action, after: Members, observed: tuple[Handled, ...]
        ) -> Iterator[str]:
            for handled in observed:
                for violation in check(handled.before, handled.given, handled.after):
                    yield f"member {handled.before.id} {violation}"

        del asked.__wrapped__  # ``check`` cannot be called with a transition's arguments
        of = tuple(kind.value for kind in kinds)
        transition("raft", source=source, reads=members_of, sees=(Handled,), of=of)(asked)
        return check

    return declare


def sent_messages(old: Node, new: Node, *kinds: MessageType) -> list[Message]:
    """Return the messages of these types that handling one input produced.

    They include those that wait for a disk sync before they are sent.
    """
    produced = new.outbox[len(old.outbox) :] + new.after_append[len(old.after_append) :]
    return [message for message in produced if message.type in kinds]


def remains_leader(old: Node, new: Node) -> bool:
    """Return whether the node is leader both before and after the input."""
    return old.role is Role.LEADER and new.role is Role.LEADER
