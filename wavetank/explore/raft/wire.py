"""Sends as data: a network that only notes what is done to it.

Whether there is room on a link is no business of the member that sends. So its step is made once,
and what it has done is done to any queue afterwards.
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
"""Something that was done to the network: the name of its method, and the arguments."""


BEHIND = "the messages behind the oldest"


class Head(StandIn):
    """A queue of which only the oldest message may be looked at; the others are ``BEHIND``."""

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
    """``known``: what is on the links that may be looked at. ``done``: what was done, in order."""

    known: FrozenMap[Link, Queue] = FrozenMap()
    done: tuple[Done, ...] = ()

    @classmethod
    def of(cls, network: Network[Any, Any], known: dict[Link, Queue]) -> Wire:
        """The network with nothing known of it but this."""
        return cls(
            stand_in("all that is in flight"), network.cut, network.capacity, FrozenMap(known)
        )

    def _noted(self, method: str, *arguments: Any) -> Wire:
        queues = stand_in("all that is in flight afterwards")
        return evolve(self, queues=queues, done=(*self.done, (method, arguments)))

    def send(self, source: Any, target: Any, message: Any) -> Wire:
        """Noted."""
        return self._noted("send", source, target, message)

    def waiting(self, source: Any, target: Any) -> Queue:
        """Only of a known link, before anything was done."""
        if self.done or (source, target) not in self.known:
            raise LooksFurther((source, target))
        return self.known[source, target]

    def has_got(
        self, before: Network[Any, Any], source: Any, target: Any, such: Callable[[Any], bool]
    ) -> bool:
        """Not unless such a one was sent; then it depends on the room that there is."""
        done = self.done_to((source, target))
        if any(method == "duplicate" or (method == "send" and such(of[2])) for method, of in done):
            raise LooksFurther((source, target))
        return False

    def take(self, source: Any, target: Any, position: int) -> tuple[Any, Wire]:
        """Noted; the message is that of the known link."""
        message = self.waiting(source, target)[position]
        return message, self._noted("take", source, target, position)

    def duplicate(self, source: Any, target: Any, position: int) -> Wire:
        """Noted."""
        return self._noted("duplicate", source, target, position)

    def without(self, address: Any) -> Wire:
        """Noted: it clears every link to ``address``."""
        return self._noted("without", address)

    def done_to(self, link: Link) -> tuple[Done, ...]:
        """What of it concerns one link."""
        return tuple([each for each in self.done if each[1][:2] in (link, link[1:])])


def queue_after(link: Link, queue: Queue, done: tuple[Done, ...], capacity: int) -> Queue:
    """What is on a link once that was done to it, by the model's own network."""
    network: Network[Any, Any] = Network(FrozenMap({link: queue} if queue else {}), (), capacity)
    for method, arguments in done:
        result = getattr(network, method)(*arguments)
        network = result[1] if method == "take" else result
    return network.waiting(*link)
