"""Observations of an etcd cluster: requests, responses, watch events and applied entries."""

from __future__ import annotations

from typing import Any

from wavetank.model.etcd.call import InFlightCall
from wavetank.model.etcd.mvcc import Event, Store
from wavetank.model.etcd.requests import (
    KeyValue,
    OfKeyRange,
    RangeReply,
    Refused,
    Reply,
    TxnReply,
    describe_key_range,
    range_replies_in,
)
from wavetank.model.interface import Observation
from wavetank.model.semantic_types import Index, MemberId, Revision
from wavetank.model.stored_names import stored_name
from wavetank.model.values import frozen


@frozen
class AboutCall(Observation):
    """An observation about a client's call, which is ``request``."""

    request: InFlightCall


@frozen
class Invoked(AboutCall):
    """A client sent a request to a server.

    ``server``: the server's member id.
    """

    server: MemberId

    def sentence(self) -> str:
        request = self.request
        description = request.request.sentence()
        return f"{request.client} sends request {request.id} to server {self.server}: {description}"


@frozen
class Returned(AboutCall):
    """A client received a response.

    - ``server``: the id of the responding server.
    - ``result``: the response.
    """

    server: MemberId
    result: Reply

    def sentence(self) -> str:
        return (
            f"{self.request.client} receives the response to {self.request.id}: "
            f"{describe_reply(self.result)}"
        )


@frozen
class GaveUp(AboutCall):
    """A client stopped waiting. Its request may take effect, now or later, or never."""

    def sentence(self) -> str:
        return f"request {self.request.id} of {self.request.client} times out: outcome unknown"


@frozen
class Executed(Observation):
    """A server applied a request.

    - ``server``: the server's member id.
    - ``index``: the index of the log entry that carries the call.
    - ``request``: the call.
    - ``store``, ``result``: the resulting store and response.
    """

    server: MemberId
    index: Index
    request: InFlightCall
    store: Store
    result: Reply

    def sentence(self) -> str:
        return (
            f"server {self.server} applies {self.request.id} at index {self.index}; its store is "
            f"at revision {self.store.revision}"
        )


@frozen
class AboutClient(Observation):
    """An observation about the client with the name ``client``."""

    client: str


@frozen
class WatchOpened(AboutClient):
    """A client opened a watch on a server.

    - ``watch``: the client's id for the watch.
    - ``server``: the server's member id.
    - ``prefix``: the watched key prefix; "" for all keys.
    - ``after``: the watch starts with the first change after this revision.
    - ``filters``: the event types to omit.
    - ``range_end``: if not None, the watch covers the range from ``prefix`` to here.
    """

    server: MemberId
    prefix: str
    after: Revision
    watch: str = "w1"
    filters: tuple[str, ...] = ()
    range_end: str | None = None

    def sentence(self) -> str:
        keys = f"prefix {self.prefix}" if self.prefix else "all keys"
        if self.range_end is not None:
            keys = describe_key_range(OfKeyRange(self.prefix, self.range_end))
        return f"{self.client} watches {keys} on server {self.server} after revision {self.after}"


@frozen
class WatchCancelled(AboutClient):
    """A client was notified that its watch is cancelled because its next events are compacted.

    - ``watch``: the client's id for the watch.
    - ``compact_revision``: the revision up to which the history is compacted.
    """

    compact_revision: Revision
    watch: str = "w1"

    def sentence(self) -> str:
        return (
            f"the watch of {self.client} is cancelled: history is compacted up to revision "
            f"{self.compact_revision}"
        )


@frozen
class Watched(AboutClient):
    """A client received the watch events of one revision.

    - ``watch``: the client's id for the watch.
    - ``prefix``: the watched key prefix.
    - ``events``: one or more events, in order.
    """

    prefix: str
    events: tuple[Event, ...]
    watch: str = "w1"

    def sentence(self) -> str:
        text = ", ".join(f"{e.kind} {e.key}@{e.revision}" for e in self.events)
        return f"{self.client} sees {text}"


@frozen
class ProgressSeen(AboutClient):
    """A client received a progress notification: it has seen all changes up to ``revision``.

    ``watch``: the client's id for the watch.
    """

    revision: Revision
    watch: str = "w1"

    def sentence(self) -> str:
        return f"{self.client} receives a progress notification at revision {self.revision}"


@frozen
class SecondPassed(Observation):
    """One second passed on every clock, or several ``seconds`` in which nothing was due."""

    seconds: int = 1

    def sentence(self) -> str:
        unit = "second" if self.seconds == 1 else "seconds"
        return f"lease timers advance by {self.seconds} {unit}"


def describe_reply(reply: Reply) -> str:
    """Describe a response: ``OK at revision 3``, ``compare failed at revision 3: a=v1@2``."""
    match reply:
        case Refused():
            outcome = reply.error
        case TxnReply(succeeded=False):
            outcome = "compare failed"
        case _:
            outcome = "OK"
    text = f"{outcome} at revision {reply.revision}" if reply.revision else outcome
    ranges = ", ".join(_describe_range_reply(each) for each in range_replies_in(reply))
    return f"{text}: {ranges}" if ranges else text


def _describe_range_reply(reply: RangeReply) -> str:
    return (
        " ".join(f"{kv.key}={_display_value(kv)}@{kv.mod_revision}" for kv in reply.kvs)
        or "no keys"
    )


def _display_value(kv: KeyValue) -> Any:
    return kv.value if isinstance(kv.value, str | int) else stored_name(type(kv.value))
