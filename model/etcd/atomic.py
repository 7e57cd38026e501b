"""Single-store etcd: every request executes atomically and its response arrives immediately.

The ``kube`` model stores its objects here. It implements
:class:`wavetank.model.etcd.client.EtcdInterface` directly on the store (``mvcc.py``, ``watch.py``).
There are no faults and no waiting; a watch lags only by the responses that its client has not yet
received.
"""

from __future__ import annotations

from wavetank.model.etcd.call import InFlightCall
from wavetank.model.etcd.client import (
    EMPTY_CLIENT,
    EtcdClientState,
    WatchSubscription,
    deliver_reply,
    pop_reply,
)
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.requests import Refused, Reply, Request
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
class AtomicEtcd:
    """A single store and the state of its clients.

    ``store``: the keys and their history. ``clients``: the clients by name.
    """

    store: Store = Store()
    clients: FrozenMap[str, EtcdClientState] = FrozenMap()

    def client(self, name: str) -> EtcdClientState:
        """Return the client's current state, or an empty one if the name is unknown."""
        return self.clients.get(name, EMPTY_CLIENT)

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
            evolve(self, store=store)._with_client(name, deliver_reply(client, call_id, reply))
        )

    def give_up(self, name: str, call_id: str) -> Transition[AtomicEtcd]:
        """Discard the call's response, if there is one. Calls are never pending here."""
        client = self.client(name)
        return Transition(
            self._with_client(name, evolve(client, answers=client.answers.discard(call_id)))
        )

    def take_answer(self, name: str, call_id: str) -> tuple[AtomicEtcd, Reply]:
        """Remove and return a response that has arrived."""
        client, reply = pop_reply(self.client(name), call_id)
        return self._with_client(name, client), reply

    def open_watch(
        self,
        name: str,
        watch_id: str,
        prefix: str,
        after: Revision,
        server: MemberId = DEFAULT_SERVER_ID,
    ) -> Transition[AtomicEtcd]:
        """Open a watch on ``prefix`` for changes after the revision ``after``."""
        client = self.client(name)
        watches = client.watches.set(watch_id, WatchSubscription(prefix, server, after))
        return Transition(self._with_client(name, evolve(client, watches=watches)))

    def close_watch(self, name: str, watch_id: str) -> AtomicEtcd:
        """Close one of the client's watches."""
        client = self.client(name)
        return self._with_client(name, evolve(client, watches=client.watches.discard(watch_id)))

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
        client = self.client(name)
        watch = client.watches[watch_id]
        if isinstance(response, CancelNotification):
            watch = evolve(
                watch, server=NO_MEMBER, seen=max(watch.seen, response.compact_revision - 1)
            )
        else:
            watch = evolve(watch, seen=response[0].revision)
        client = evolve(client, watches=client.watches.set(watch_id, watch))
        return Transition(self._with_client(name, client))

    def is_open(self, name: str, watch_id: str) -> bool:
        """Return whether the client has this watch and it has not been cancelled."""
        watch = self.client(name).watches.get(watch_id)
        return watch is not None and watch.server > 0

    def compacted(self, revision: int) -> AtomicEtcd:
        """Return this etcd with the history before ``revision`` compacted."""
        return evolve(self, store=self.store.compact(revision))

    def _with_client(self, name: str, client: EtcdClientState) -> AtomicEtcd:
        return evolve(self, clients=self.clients.set(name, client))
