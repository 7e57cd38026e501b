"""What can be seen of the processes: what they look at, what they ask for, what they hear."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any

from attrs import field, frozen

from wavetank.model.apiserver.requests import Request, Response, describe
from wavetank.model.client.controller import WatchEvent
from wavetank.model.client.view import View
from wavetank.model.sorts import NodeName, ObjectKey, ProcessName
from wavetank.model.world import Observation


@frozen(slots=False)
class Notified(Observation):
    """The handlers of an informer are told how its objects have changed.

    ``process``, ``stream``: whose informer, and of what; ``events``: in this order, none when the
    change was to what the informer never had.
    """

    process: ProcessName
    stream: str
    events: tuple[WatchEvent, ...]

    def sentence(self) -> str:
        told = ", ".join(f"{each.type} {each.key}" for each in self.events) or "nothing"
        return f"{self.process} is told of its {self.stream.partition('@')[0]} objects: {told}"


@frozen(slots=False)
class ReconcileBegan(Observation):
    """A process begins to look at a key.

    ``process``, ``key``; ``view`` and ``memory``: what it knows then.
    """

    process: ProcessName
    key: Hashable
    view: View = field(eq=False, repr=False)
    memory: Any = field(eq=False, repr=False)

    def sentence(self) -> str:
        return f"{self.process} looks at {self.key}"


@frozen(slots=False)
class Asked(Observation):
    """A process wants something of the API server.

    ``process``, the ``key`` that it works on, its ``request``; ``first``: nothing was asked before
    for this key in this reconcile; ``view``: what its reconcile looked at; ``memory``: what it
    remembers when it asks.
    """

    process: ProcessName
    key: Hashable
    request: Request
    first: bool
    view: View = field(eq=False, repr=False)
    memory: Any = field(eq=False, repr=False)

    def sentence(self) -> str:
        return f"{self.process} wants to {describe(self.request)}"


@frozen(slots=False)
class Answered(Observation):
    """A process has received the API server's answer.

    ``process``, its ``request`` and the ``response`` to it.
    """

    process: ProcessName
    request: Request
    response: Response

    def sentence(self) -> str:
        outcome = "done" if self.response.ok else f"{self.response.code} {self.response.reason}"
        return f"{self.process}: {describe(self.request)}: {outcome}"


@frozen(slots=False)
class ReconcileRan(Observation):
    """A process is done with a key for now.

    ``process``, ``key``; ``note``: one clause, what was decided; ``requeue_after``: seconds until
    it looks again, None when it waits for a change.
    """

    process: ProcessName
    key: Hashable
    note: str = ""
    requeue_after: int | None = None

    def sentence(self) -> str:
        done = f"{self.process} is done with {self.key}"
        return f"{done}: {self.note}" if self.note else done


@frozen(slots=False)
class OfElection(Observation):
    """What a process asks, hears and ends for its Lease: no part of its work.

    ``seen``: that. Whoever watches the syncs of a controller is not told of it.
    """

    seen: Observation

    def sentence(self) -> str:
        return self.seen.sentence()


@frozen(slots=False)
class MakesRoom(Observation):
    """The scheduler has decided which pods have to go so that one fits.

    ``pod``: the key of the pod that waits. ``node``: where room is made for it. ``victims``: the
    keys of those that have to go. ``view``, ``memory``: what the scheduler knew.
    """

    pod: ObjectKey
    node: NodeName
    victims: tuple[ObjectKey, ...]
    view: View = field(eq=False, repr=False)
    memory: Any = field(eq=False, repr=False)

    def sentence(self) -> str:
        gone = ", ".join(self.victims) or "nobody"
        return f"the scheduler makes room for {self.pod} on {self.node}: {gone} must go"


@frozen(slots=False)
class Reserves(Observation):
    """A scheduler has chosen a node for a pod whose binding may have to wait.

    ``pod``: its key. ``node``: where. ``view``, ``memory``: what the scheduler knew.
    """

    pod: ObjectKey
    node: NodeName
    view: View = field(eq=False, repr=False)
    memory: Any = field(eq=False, repr=False)

    def sentence(self) -> str:
        return f"the scheduler reserves room for {self.pod} on {self.node}"
