"""etcd client state: pending calls, received responses and watch positions.

A client can have any number of concurrent calls and watches, identified by ids of its choice, so a
whole API server can be one client. Delivery is explicit: a response stays in ``answers`` until the
client takes it (:func:`pop_reply`), and a watch response stays on the server's stream until it is
received. :class:`EtcdInterface` is the client's whole interface to the storage, and hides whether
that is a replicated cluster (``cluster.py``) or a single store (``atomic.py``).
"""

from __future__ import annotations

from typing import Protocol, Self

from wavetank.model.etcd.call import InFlightCall
from wavetank.model.etcd.requests import Reply, Request
from wavetank.model.etcd.watch import WatchMessage
from wavetank.model.etcd.watch_stream import WatchCreate, WatchResponse
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Transition
from wavetank.model.semantic_types import MemberId, Revision
from wavetank.model.values import SupportsVars, frozen


@frozen
class WatchSubscription:
    """The client's side of one watch.

    - ``prefix``: the watched key prefix; "" for all keys.
    - ``server``: the member that serves the watch, or 0 once it is cancelled.
    - ``seen``: the revision up to which the client has seen all changes under the prefix. A
      reopened watch resumes from there.
    - ``request``, ``received``: for a test's own watch, what it asked for and all its responses.
    """

    prefix: str
    server: MemberId
    seen: Revision
    request: WatchCreate | None = None
    received: tuple[WatchResponse, ...] = ()


@frozen
class EtcdClientState(SupportsVars):
    """The state of one client.

    - ``calls``: the calls waiting for a response, by id.
    - ``answers``: the responses that have arrived and were not taken yet, by call id.
    - ``watches``: the watches, by client-chosen id.
    - ``gave_up``: the last write that the client stopped waiting for. Its outcome is unknown.
    """

    calls: FrozenMap[str, InFlightCall] = FrozenMap()
    answers: FrozenMap[str, Reply] = FrozenMap()
    watches: FrozenMap[str, WatchSubscription] = FrozenMap()
    gave_up: InFlightCall | None = None


EMPTY_CLIENT = EtcdClientState()


def deliver_reply(client: EtcdClientState, call_id: str, reply: Reply) -> EtcdClientState:
    """Deliver a response to the client. It is dropped if the client is no longer waiting for it."""
    if call_id not in client.calls:
        return client
    return evolve(
        client, calls=client.calls.discard(call_id), answers=client.answers.set(call_id, reply)
    )


def pop_reply(client: EtcdClientState, call_id: str) -> tuple[EtcdClientState, Reply]:
    """Remove a received response from the client, and return the client and the response."""
    return evolve(client, answers=client.answers.discard(call_id)), client.answers[call_id]


class HasEtcdClients:
    """The bookkeeping of ``clients``, which both implementations of etcd have in common."""

    __slots__ = ()
    clients: FrozenMap[str, EtcdClientState]

    def client(self, name: str) -> EtcdClientState:
        """Return the client's current state, or an empty one if the name is unknown."""
        return self.clients.get(name, EMPTY_CLIENT)

    def with_client(self, name: str, client: EtcdClientState) -> Self:
        """Return the state with one client replaced."""
        return evolve(self, clients=self.clients.set(name, client))

    def take_answer(self, name: str, call_id: str) -> tuple[Self, Reply]:
        """Remove and return a response that has arrived."""
        client, reply = pop_reply(self.client(name), call_id)
        return self.with_client(name, client), reply

    def with_subscription(self, name: str, watch_id: str, subscription: WatchSubscription) -> Self:
        """Return the state with the client's side of one watch replaced."""
        client = self.client(name)
        watches = client.watches.set(watch_id, subscription)
        return self.with_client(name, evolve(client, watches=watches))


class EtcdInterface(Protocol):
    """The client interface of etcd. Methods that change state return the new state.

    ``name`` identifies the client, which is created by its first call or watch. ``server`` is the
    member that the client contacts; it is ignored if there is only one.
    """

    def client(self, name: str) -> EtcdClientState:
        """Return the client's current state, or an empty one if the name is unknown."""
        ...

    def call(self, name: str, call_id: str, request: Request, server: MemberId) -> Transition[Self]:
        """Send a request. The response may arrive immediately, later or never.

        ``call_id`` must be unique within a run.
        """
        ...

    def give_up(self, name: str, call_id: str) -> Transition[Self]:
        """Stop waiting for a call. The request may take effect, now or later, or never."""
        ...

    def take_answer(self, name: str, call_id: str) -> tuple[Self, Reply]:
        """Remove and return a response that has arrived in ``client(name).answers``."""
        ...

    def open_watch(
        self, name: str, watch_id: str, prefix: str, after: Revision, server: MemberId
    ) -> Transition[Self]:
        """Open a watch on ``prefix`` for changes after the revision ``after``.

        An existing watch with the same id is closed first. If those changes have been compacted,
        the watch ends with :class:`CancelNotification`.
        """
        ...

    def close_watch(self, name: str, watch_id: str) -> Self:
        """Close a watch, discarding any responses on its stream."""
        ...

    def next_response(self, name: str, watch_id: str) -> WatchMessage | None:
        """Return the next response on a watch without receiving it, or None if there is none.

        The result is also None if the watch was lost with its server; use ``is_open`` to check.
        """
        ...

    def receive(self, name: str, watch_id: str) -> Transition[Self]:
        """Deliver the next watch response to the client. A response must be available."""
        ...

    def is_open(self, name: str, watch_id: str) -> bool:
        """Return whether the watch is still active: it is not cancelled and its server is up."""
        ...
