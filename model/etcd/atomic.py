"""Single-store etcd: every request executes atomically and its response arrives immediately.

It implements :class:`wavetank.model.etcd.client.EtcdInterface` directly on the store (``mvcc.py``,
``watch.py``), as a reference for the replicated one.
There are no faults and no waiting; a watch lags only by the responses that its client has not yet
received.
"""

from __future__ import annotations

from wavetank.model.etcd.call import InFlightCall
from wavetank.model.etcd.client import (
    EtcdClientState,
    HasEtcdClients,
    WatchSubscription,
    deliver_reply,
)
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.requests import Refused, Request
from wavetank.model.etcd.validation import request_validation_error
from wavetank.model.etcd.watch import CancelNotification, Watch, WatchMessage, fill_stream
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Transition
from wavetank.model.raft.node import NO_MEMBER
from wavetank.model.semantic_types import MemberId, Revision
from wavetank.model.values import frozen

DEFAULT_SERVER_ID = MemberId(1)
"""The default server for client requests. This implementation has only one server."""


@frozen
class AtomicEtcd(HasEtcdClients):
    """A single store and the state of its clients.

    ``store``: the keys and their history. ``clients``: the clients by name.
    """

    store: Store = Store()
    clients: FrozenMap[str, EtcdClientState] = FrozenMap()

    def call(
        self, name: str, call_id: str, request: Request, server: MemberId = DEFAULT_SERVER_ID
    ) -> Transition[AtomicEtcd]:
        """Execute the request and deliver its response to the client immediately."""
        error = request_validation_error(request)
        store, reply = (self.store, Refused(0, error)) if error else self.store.do(request)
        client = self.client(name)
        client = evolve(
            client, calls=client.calls.set(call_id, InFlightCall(call_id, name, request))
        )
        return Transition(
            evolve(self, store=store).with_client(name, deliver_reply(client, call_id, reply))
        )

    def give_up(self, name: str, call_id: str) -> Transition[AtomicEtcd]:
        """Discard the call's response, if there is one. Calls are never pending here."""
        client = self.client(name)
        return Transition(
            self.with_client(name, evolve(client, answers=client.answers.discard(call_id)))
        )

    def open_watch(
        self,
        name: str,
        watch_id: str,
        prefix: str,
        after: Revision,
        server: MemberId = DEFAULT_SERVER_ID,
    ) -> Transition[AtomicEtcd]:
        """Open a watch on ``prefix`` for changes after the revision ``after``."""
        return Transition(
            self.with_subscription(name, watch_id, WatchSubscription(prefix, server, after))
        )

    def close_watch(self, name: str, watch_id: str) -> AtomicEtcd:
        """Close one of the client's watches."""
        client = self.client(name)
        return self.with_client(name, evolve(client, watches=client.watches.discard(watch_id)))

    def next_response(self, name: str, watch_id: str) -> WatchMessage | None:
        """Return the watch's events for the next undelivered revision, or None if caught up."""
        watch = self.client(name).watches.get(watch_id)
        if watch is None or not watch.server or watch.seen >= self.store.revision:
            return None
        stream = fill_stream(Watch(watch.prefix, watch.seen), self.store, 1).stream
        return stream[0] if stream else None

    def receive(self, name: str, watch_id: str) -> Transition[AtomicEtcd]:
        """Deliver the next watch response to the client. A response must be available."""
        response = self.next_response(name, watch_id)
        assert isinstance(response, CancelNotification | tuple)
        watch = self.client(name).watches[watch_id]
        if isinstance(response, CancelNotification):
            watch = evolve(
                watch, server=NO_MEMBER, seen=max(watch.seen, response.compact_revision - 1)
            )
        else:
            watch = evolve(watch, seen=response[0].revision)
        return Transition(self.with_subscription(name, watch_id, watch))

    def is_open(self, name: str, watch_id: str) -> bool:
        """Return whether the client has this watch and it has not been cancelled."""
        watch = self.client(name).watches.get(watch_id)
        return watch is not None and watch.server > 0

    def compacted(self, revision: int) -> AtomicEtcd:
        """Return this etcd with the history before ``revision`` compacted."""
        return evolve(self, store=self.store.compact(revision))
