"""One call of gRPC on a simulated connection, on which each message is a line of JSON.

The messages have the JSON form of etcd's gateway. The library's own classes convert them.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Iterable
from functools import partial
from math import inf
from typing import Any, NamedTuple

from wavetank.stateful.calls.concurrency.peers import Peer
from wavetank.stateful.calls.user_clock import present_execution
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.guard.simulated_address import request_outside_procedure
from wavetank.stateful.libraries.calls import Calls
from wavetank.stateful.libraries.etcd_json import Message
from wavetank.stateful.libraries.etcd_service import EtcdService, Status
from wavetank.stateful.libraries.etcd_streams import serve_call

OK = Status("OK", "")
CANCELLED = Status("CANCELLED", "Locally cancelled by application!")
DEADLINE_EXCEEDED = Status("DEADLINE_EXCEEDED", "Deadline Exceeded")
SOCKET_CLOSED = Status("UNAVAILABLE", "Socket closed")

_URL_SAFE = str.maketrans("+/", "-_")

_REQUIRES_LEADER = ("hasleader", "true")
"""The metadata of ``clientv3.WithRequireLeader``."""


class Method(NamedTuple):
    """A stub's method: its ``path``, such as ``/etcdserverpb.KV/Put``, and its response parser."""

    path: str
    parse: Callable[[bytes], Any]


class ClientEnd:
    """The library's end of a call. ``status`` says how it has ended, or is None."""

    def __init__(
        self, method: Method, timeout: float | None, metadata: Iterable[Any] | None
    ) -> None:
        __tracebackhide__ = True
        execution = present_execution()
        if execution is None or execution.rule_run is None or execution.rule_run.runtime is None:
            raise request_outside_procedure(sys._getframe())
        self.runtime = execution.rule_run.runtime
        self._time = execution.time
        self._parse = method.parse
        self._deadline = inf if timeout is None else execution.time.after(max(timeout, 0))
        requires_leader = _REQUIRES_LEADER in map(tuple, metadata or ())
        rpc = method.path.removeprefix("/").removeprefix("etcdserverpb.")
        self.connection = self.runtime.open(partial(_serve, execution, rpc, requires_leader))
        self.status: Status | None = None

    def send(self, message: Any) -> None:
        """Send a message. None says that no more follow."""
        from google.protobuf.json_format import MessageToDict

        if self.status is None and not self.connection.has_ended:
            data = None if message is None else MessageToDict(message)
            self.connection.send(_line(data))

    @property
    def seconds_left(self) -> float | None:
        """The time until its deadline, or None if it has none."""
        return None if self._deadline == inf else max(self._deadline - self._time.now, 0)

    def has_news(self) -> bool:
        """Return whether a response has arrived, or the call has ended."""
        connection = self.connection
        return self.status is not None or bool(connection.received) or connection.has_ended

    def take(self) -> Any:
        """Once there is news or the deadline has come, return a response, or None at the end."""
        from google.protobuf.json_format import ParseDict

        connection = self.connection
        if self.status is None and not connection.received:
            self.end(SOCKET_CLOSED if connection.has_ended else DEADLINE_EXCEEDED)
        if self.status is not None:
            return None
        line = connection.read(connection.received.index(b"\n") + 1)
        data = json.loads(line, object_hook=_with_url_safe_bytes)
        if isinstance(data, list):
            self.end(Status(*data))
            return None
        return ParseDict(data, self._parse(b""), ignore_unknown_fields=True)

    def end(self, status: Status) -> bool:
        """End the call, unless it has ended. Return whether this has ended it."""
        if self.status is not None:
            return False
        self.status = status
        self.connection.close()
        self.connection.on_change()
        return True


def _with_url_safe_bytes(fields: Message) -> Message:
    """protobuf decodes bytes with ``urlsafe_b64decode``, which warns of ``+`` since Python 3.15."""
    for name in fields.keys() & ("key", "value"):
        fields[name] = fields[name].translate(_URL_SAFE)
    if "keys" in fields:
        fields["keys"] = [each.translate(_URL_SAFE) for each in fields["keys"]]
    return fields


def _line(data: object) -> bytes:
    return json.dumps(data).encode() + b"\n"


def _serve(execution: Execution[Any], rpc: str, requires_leader: bool, peer: Peer) -> None:
    __tracebackhide__ = True
    service = EtcdService(Calls(execution, peer), requires_leader=requires_leader)
    stream = _ServerEnd(peer)
    if serve_call(service, rpc, stream):
        stream.respond(OK)


class _ServerEnd:
    """The ``Stream`` of a call."""

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        self._lines: list[bytes] = []

    def has_request(self) -> bool:
        return bool(self._lines) or self._peer.has_input

    def next_request(self) -> Message | None:
        __tracebackhide__ = True
        self._lines = self._lines or self._peer.receive().splitlines()
        message: Message | None = json.loads(self._lines.pop(0)) if self._lines else None
        return message

    def respond(self, response: Message | Status) -> None:
        self._peer.send(_line(response))
