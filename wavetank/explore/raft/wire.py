"""A network that records operations instead of performing them.

A sender's step does not depend on whether a link has free capacity. The step is therefore computed
once, and the recorded operations can be applied to any queue afterwards.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from attrs import frozen

from wavetank.explore.stand_ins import LooksFurther, StandIn, stand_in
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.network.messages import Network

Link = tuple[Any, Any]
Queue = tuple[Any, ...]

Done = tuple[str, tuple[Any, ...]]
"""A recorded network operation: the method name and its arguments."""


BEHIND = "the messages behind the oldest"


class Head(StandIn):
    """A queue placeholder that exposes only the oldest message; the others are :data:`BEHIND`."""

    def __init__(self, oldest: Any) -> None:
        super().__init__(BEHIND)
        self.known = (oldest,)

    def __bool__(self) -> bool:
        return True

    def __getitem__(self, where: Any) -> Any:
        if where not in (0, slice(1), slice(0, 1)):
            raise LooksFurther(BEHIND)
        return object.__getattribute__(self, "known")[where]


@frozen
class Wire(Network[Any, Any]):
    """A recording network.

    ``known`` holds the queues of the links that may be read, and ``done`` the recorded operations
    in order.
    """

    known: FrozenMap[Link, Queue] = FrozenMap()
    done: tuple[Done, ...] = ()

    @classmethod
    def of(cls, network: Network[Any, Any], known: dict[Link, Queue]) -> Wire:
        """Return a recording copy of ``network`` in which only the ``known`` links can be read."""
        return cls(
            stand_in("all that is in flight"), network.cut, network.capacity, FrozenMap(known)
        )

    def _noted(self, method: str, *arguments: Any) -> Wire:
        queues = stand_in("all that is in flight afterwards")
        return evolve(self, queues=queues, done=(*self.done, (method, arguments)))

    def send(self, source: Any, target: Any, message: Any) -> Wire:
        """Record a send."""
        return self._noted("send", source, target, message)

    def waiting(self, source: Any, target: Any) -> Queue:
        """Return a link's queue. This is allowed only for a known link, before any operation."""
        if self.done or (source, target) not in self.known:
            raise LooksFurther((source, target))
        return self.known[source, target]

    def has_got(
        self, before: Network[Any, Any], source: Any, target: Any, such: Callable[[Any], bool]
    ) -> bool:
        """Return False if no matching message was sent or duplicated.

        Otherwise the result depends on the link's free capacity, so raise :class:`LooksFurther`.
        """
        done = self.done_to((source, target))
        if any(
            method == "duplicate" or (method == "send" and such(arguments[2]))
            for method, arguments in done
        ):
            raise LooksFurther((source, target))
        return False

    def take(self, source: Any, target: Any, position: int) -> tuple[Any, Wire]:
        """Record the removal of a message from a known link, and return the message."""
        message = self.waiting(source, target)[position]
        return message, self._noted("take", source, target, position)

    def duplicate(self, source: Any, target: Any, position: int) -> Wire:
        """Record the duplication of a message."""
        return self._noted("duplicate", source, target, position)

    def without(self, address: Any) -> Wire:
        """Record that every link to ``address`` is cleared."""
        return self._noted("without", address)

    def done_to(self, link: Link) -> tuple[Done, ...]:
        """Return the recorded operations that affect one link."""
        return tuple([each for each in self.done if each[1][:2] in (link, link[1:])])


def queue_after(link: Link, queue: Queue, done: tuple[Done, ...], capacity: int) -> Queue:
    """Return a link's queue after replaying the operations ``done`` on the model's own network."""
    network: Network[Any, Any] = Network(FrozenMap({link: queue} if queue else {}), (), capacity)
    for method, arguments in done:
        result = getattr(network, method)(*arguments)
        network = result[1] if method == "take" else result
    return network.waiting(*link)
