"""Message network with one bounded queue per directed link; each link can be cut.

A sent message stays on its link until it is delivered or dropped. Delivery from a position other
than 0 models reordering. A cut link keeps its messages, which arrive late, after the link heals. A
full link drops new messages, like a peer connection with a bounded buffer (etcd
server/etcdserver/api/rafthttp/peer.go).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TypeVar

from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Ascending
from wavetank.model.values import frozen

A = TypeVar("A")
Link = tuple[A, A]


@frozen
class Network[A, M]:
    """The messages in flight between addresses.

    - ``queues``: messages by link (source, target), oldest first; empty links are omitted.
    - ``cut``: the links that currently deliver nothing, sorted.
    - ``capacity``: the maximum number of messages on a link.
    - ``isolated``: the addresses whose links are all cut for a reason outside the network, sorted.
    """

    queues: FrozenMap[Link[A], tuple[M, ...]] = FrozenMap()
    cut: Ascending[Link[A]] = ()
    capacity: int = 16
    isolated: Ascending[A] = ()

    def _short_repr(self) -> str:
        return f"<Network with {sum(map(len, self.queues.values()))} messages, cut={self.cut}>"

    def send(self, source: A, target: A, message: M) -> Network[A, M]:
        """Append the message to the link's queue, or return this same network if that is full."""
        queue = self.queues.get((source, target), ())
        if len(queue) >= self.capacity:
            return self
        return self._with_queue((source, target), (*queue, message))

    def waiting(self, source: A, target: A) -> tuple[M, ...]:
        """Return the messages in flight from ``source`` to ``target``, oldest first."""
        queue: tuple[M, ...] = self.queues.get((source, target), ())
        return queue

    def has_got(
        self, before: Network[A, M], source: A, target: A, such: Callable[[M], bool]
    ) -> bool:
        """Return whether ``source``'s step since ``before`` sent ``target`` a matching message.

        ``such`` is the predicate that the message must satisfy.
        """
        return any(map(such, self.waiting(source, target)[len(before.waiting(source, target)) :]))

    def take(self, source: A, target: A, position: int) -> tuple[M, Network[A, M]]:
        """Return the message at ``position`` (0 is the oldest) and the network without it."""
        queue = self.queues[(source, target)]
        remaining = queue[:position] + queue[position + 1 :]
        return queue[position], self._with_queue((source, target), remaining)

    def duplicate(self, source: A, target: A, position: int) -> Network[A, M]:
        """Append a copy of the message at ``position`` to the end of its link."""
        queue = self.queues[(source, target)]
        return self._with_queue((source, target), (*queue, queue[position]))

    def is_cut(self, source: A, target: A) -> bool:
        """Return whether the link from ``source`` to ``target`` is cut."""
        if self.isolated and source != target and not {source, target}.isdisjoint(self.isolated):
            return True
        return (source, target) in self.cut

    def with_cut(self, *links: Link[A]) -> Network[A, M]:
        """Cut these links, so that they deliver nothing until they are healed."""
        return evolve(self, cut=tuple(sorted({*self.cut, *links})))

    def healed(self) -> Network[A, M]:
        """Return the network with all links restored."""
        return evolve(self, cut=()) if self.cut else self

    def without(self, address: A) -> Network[A, M]:
        """Drop all messages in flight to ``address``, whose process has died."""
        dropped_links = [link for link in self.queues if link[1] == address]
        return evolve(
            self, queues=FrozenMap({k: v for k, v in self.queues.items() if k not in dropped_links})
        )

    def in_flight(self) -> Iterator[tuple[Link[A], int, M]]:
        """Yield (link, position, message) for every message, in link order."""
        for link, queue in self.queues.items():
            for position, message in enumerate(queue):
                yield link, position, message

    def _with_queue(self, link: Link[A], queue: tuple[M, ...]) -> Network[A, M]:
        queues = self.queues.set(link, queue) if queue else self.queues.discard(link)
        return Network(queues, self.cut, self.capacity, self.isolated)
