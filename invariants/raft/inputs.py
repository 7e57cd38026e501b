"""Invariants of what one node does with one input: how they are declared, and their words.

They see a mistake in the step that makes it, long before it has cost a committed entry, and also
those that only ever cost availability.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import wraps

from wavetank.invariants.invariant import transition
from wavetank.invariants.raft.quorums import Members, members_of
from wavetank.model.raft.group.observed import Handled
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import Node, Role
from wavetank.model.world import Action

InputCheck = Callable[[Node, Message, Node], Iterator[str]]

TICK = MessageType.BEAT
"""How a tick is told among the inputs; an election timer that fires is a MsgHup."""


def input_invariant(*kinds: MessageType, source: str) -> Callable[[InputCheck], InputCheck]:
    """Declare ``check(node before, input, node after)`` of inputs of these kinds; none: of all."""

    def declare(check: InputCheck) -> InputCheck:
        @wraps(check)
        def asked(
            before: Members, action: Action, after: Members, observed: tuple[Handled, ...]
        ) -> Iterator[str]:
            for seen in observed:
                for words in check(seen.before, seen.given, seen.after):
                    yield f"member {seen.before.id} {words}"

        of = tuple(kind.value for kind in kinds)
        transition("raft", source=source, reads=members_of, sees=(Handled,), of=of)(asked)
        return check

    return declare


def sent_messages(old: Node, new: Node, *kinds: MessageType) -> list[Message]:
    """The messages of these kinds that the input has made the node send, now or after a sync."""
    fresh = new.outbox[len(old.outbox) :] + new.after_append[len(old.after_append) :]
    return [message for message in fresh if message.type in kinds]


def remains_leader(old: Node, new: Node) -> bool:
    """Whether it leads before the input and after it."""
    return old.role is Role.LEADER and new.role is Role.LEADER
