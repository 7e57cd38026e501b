"""What can be seen of etcd from outside: requests and answers, watch events; and each apply."""

from __future__ import annotations

from typing import Any

from attrs import frozen

from wavetank.model.etcd.call import Call
from wavetank.model.etcd.mvcc import Event, Store
from wavetank.model.etcd.requests import KeyValue, RangeReply, Refused, Reply, TxnReply, ranges_in
from wavetank.model.sorts import Index, MemberId, Revision
from wavetank.model.world import Observation


@frozen
class Invoked(Observation):
    """A client has sent a request to a server.

    ``request``: the call; ``server``: its member's id.
    """

    request: Call
    server: MemberId

    def sentence(self) -> str:
        request = self.request
        asked = request.request.sentence()
        return f"{request.client} asks server {self.server}: {asked} ({request.id})"


@frozen
class Returned(Observation):
    """A client has its answer.

    ``request``: the call; ``server``: the id of who has answered; ``result``: the answer.
    """

    request: Call
    server: MemberId
    result: Reply

    def sentence(self) -> str:
        return (
            f"{self.request.client} is answered ({self.request.id}): {reply_sentence(self.result)}"
        )


@frozen
class GaveUp(Observation):
    """A client stops waiting: its request may have taken effect, may yet, or never will.

    ``request``: the call.
    """

    request: Call

    def sentence(self) -> str:
        return f"{self.request.client} gives up on {self.request.id}: outcome unknown"


@frozen
class Executed(Observation):
    """A server has applied a request; ``store`` is what it has after it, ``result`` the outcome.

    ``server``: its member's id; ``index``: of the log entry that carries ``request``, the call.
    """

    server: MemberId
    index: Index
    request: Call
    store: Store
    result: Reply

    def sentence(self) -> str:
        return (
            f"server {self.server} applies {self.request.id} at index {self.index}: "
            f"revision {self.store.revision}"
        )


@frozen
class WatchOpened(Observation):
    """A client watches a prefix on a server, from the change after ``after``.

    ``client``: its name; ``watch``: the client's id of it; ``server``: the member's id; ``prefix``:
    that of the keys, "" for all; ``filters``: the kinds of event that are not wanted.
    """

    client: str
    server: MemberId
    prefix: str
    after: Revision
    watch: str = "w1"
    filters: tuple[str, ...] = ()

    def sentence(self) -> str:
        keys = f"keys {self.prefix}..." if self.prefix else "all keys"
        return f"{self.client} watches {keys} on server {self.server} after revision {self.after}"


@frozen
class WatchCancelled(Observation):
    """A client is told that its watch is over: what it has yet to see was compacted away.

    ``client``: its name; ``watch``: the client's id of it; ``compact_revision``: up to which
    revision changes are gone.
    """

    client: str
    compact_revision: Revision
    watch: str = "w1"

    def sentence(self) -> str:
        return f"the watch of {self.client} is cancelled, compacted at {self.compact_revision}"


@frozen
class Watched(Observation):
    """A client has received the events of one revision.

    ``client``: its name; ``watch``: the client's id of it; ``prefix``: what it is about;
    ``events``: at least one, in order.
    """

    client: str
    prefix: str
    events: tuple[Event, ...]
    watch: str = "w1"

    def sentence(self) -> str:
        words = ", ".join(f"{e.kind} {e.key}@{e.revision}" for e in self.events)
        return f"{self.client} sees {words}"


@frozen
class ProgressSeen(Observation):
    """A client has been told that it has seen all changes up to ``revision``.

    ``client``: its name; ``watch``: the client's id of it.
    """

    client: str
    revision: Revision
    watch: str = "w1"

    def sentence(self) -> str:
        return f"{self.client} is told that it has seen everything up to revision {self.revision}"


@frozen
class SecondPassed(Observation):
    """A second has passed, on every clock."""

    def sentence(self) -> str:
        return "leases are a second older"


def reply_sentence(reply: Reply) -> str:
    """``done at revision 3``, ``condition failed at revision 3 a=v1@2``."""
    match reply:
        case Refused():
            outcome = reply.error
        case TxnReply(succeeded=False):
            outcome = "condition failed"
        case _:
            outcome = "done"
    words = f"{outcome} at revision {reply.revision}" if reply.revision else outcome
    found = ", ".join(_found(each) for each in ranges_in(reply))
    return f"{words} {found}" if found else words


def _found(found: RangeReply) -> str:
    return " ".join(f"{kv.key}={_value(kv)}@{kv.mod_revision}" for kv in found.kvs) or "nothing"


def _value(kv: KeyValue) -> Any:
    return kv.value if isinstance(kv.value, str | int) else type(kv.value).__name__
