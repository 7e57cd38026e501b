"""Serves etcd's v2 API on a simulated connection (server/etcdserver/api/v2http/client.go)."""

from __future__ import annotations

import json
import posixpath
from collections.abc import Mapping
from datetime import UTC, datetime
from functools import partial
from math import ceil
from typing import Any
from urllib.parse import quote_plus

from wavetank.core.traces.etcd_passwords import register_request
from wavetank.http_api.handler import IncomingRequest, ServerResponse
from wavetank.http_api.wire import encode_chunk, encode_head, encode_response
from wavetank.model.etcd.errors import REQUEST_TIMED_OUT
from wavetank.model.etcd.requests import Put
from wavetank.stateful.calls.user_clock import date_of
from wavetank.stateful.clients.etcd_client import EtcdError, EtcdWatch
from wavetank.stateful.clients.network import ETCD_TIMEOUT_SECONDS
from wavetank.stateful.guard.simulated_address import server_url
from wavetank.stateful.libraries import etcd_v2_storage as storage
from wavetank.stateful.libraries.calls import BROKEN_CONNECTION, Outcome
from wavetank.stateful.libraries.etcd_service import CLUSTER_ID, EtcdService, printable
from wavetank.stateful.libraries.etcd_v2_forms import (
    KEYS_PATH,
    KeysError,
    KeysRequest,
    Problem,
    form_of,
    key_of,
    parse_request,
)
from wavetank.stateful.libraries.etcd_v2_tree import REMOVALS, ROOT, Event, Node, Tree

HISTORY_LENGTH = 1000
"""A watch can begin at one of this many latest events (``newWatchHub`` in v2store/store.go)."""

_CALLS = {"GET": "get", "HEAD": "get", "PUT": "put", "POST": "create", "DELETE": "delete"}

_CLUSTER_HEADER = ("X-Etcd-Cluster-Id", f"{CLUSTER_ID:x}")

_WORDS_BEFORE_VALUES = ("prevValue", "Compare failed", "cause", "!=")
"""The words after which a value is quoted without its key, as in ``Compare failed: [a != b]``."""

type _Answer = Outcome[ServerResponse]


def serve_v2(service: EtcdService, request: IncomingRequest) -> None:
    """Answer a request for a path below ``/v2/``."""
    __tracebackhide__ = True
    path = request.target.partition("?")[0]
    if f"{path}/".startswith(f"{KEYS_PATH}/") and request.method in _CALLS:
        _Keys(service, request).serve()
    elif path in ("/v2/machines", "/v2/members") and request.method == "GET":
        outcome = service.call("member_list", "", "", partial(_list_members, service, path))
        _respond(service, outcome.response)
    else:
        service.refuse(f"{request.method} {path}")


def _respond(
    service: EtcdService, response: ServerResponse | None, *, is_head: bool = False
) -> None:
    if response is None:
        service.calls.peer.reset()
    else:
        service.calls.peer.send(encode_response(response, keeps=False, is_head=is_head))


def _list_members(service: EtcdService, path: str) -> _Answer:
    urls = [server_url()]
    if path == "/v2/machines":
        return Outcome(ServerResponse(200, urls[0].encode(), "text/plain"), "OK", is_ok=True)
    members = [
        {"id": f"{each:x}", "name": f"m{each}", "peerURLs": urls, "clientURLs": urls}
        for each in service.member_ids()
    ]
    response = ServerResponse(200, _line({"members": members}), headers=(_CLUSTER_HEADER,))
    return Outcome(response, "OK", is_ok=True)


class _Keys:
    """One request below ``/v2/keys``."""

    def __init__(self, service: EtcdService, incoming: IncomingRequest) -> None:
        self._service = service
        self._calls = service.calls
        self._method = incoming.method
        self._key = key_of(incoming)
        self._form = form_of(incoming)
        self._contents = _describe_request(self._key, self._form)

    def serve(self) -> None:
        """Make the request a call of the procedure, and send the response."""
        __tracebackhide__ = True
        for name in ("value", "prevValue"):
            put = Put(self._key, self._form.get(name, ""))
            register_request(put, _other_spellings, _WORDS_BEFORE_VALUES)
        try:
            request = parse_request(self._method, self._key, self._form)
        except KeysError as error:
            outcome = self._service.reject(_CALLS[self._method], self._contents, _failure(error))
            _respond(self._service, outcome.response)
            return
        if request.is_directory and request.ttl is not None and not request.is_read:
            self._service.refuse("TTL of a v2 directory")
        if request.is_watch:
            self._watch(request)
            return
        send = partial(self._send, request)
        outcome = self._calls.request(
            f"etcd.{_CALLS[self._method]}",
            printable(self._key),
            self._contents,
            send=send,
            send_late=None if request.is_read else partial(send, is_late=True),
            timeout=(ETCD_TIMEOUT_SECONDS, _TIMED_OUT),
        )
        _respond(self._service, outcome.response, is_head=self._method == "HEAD")

    def _send(self, request: KeysRequest, *, is_late: bool = False) -> _Answer:
        __tracebackhide__ = True
        client = self._service.client(is_late=is_late)
        try:
            with self._calls.execution.as_one_step():
                if request.is_read:
                    tree = storage.read_tree(client, needs_quorum=request.needs_quorum)
                    outcome = self._answer_read(request, tree)
                else:
                    outcome = self._answer_write(request, storage.write(client, request, self._now))
        except KeysError as error:
            outcome = _failure(error)
        self._calls.note_answer(f"{_CALLS[self._method]} {self._contents}", outcome)
        return outcome

    def _answer_read(self, request: KeysRequest, tree: Tree) -> _Answer:
        node = tree.get(request.key)
        data = self._encode_tree(node, tree, is_recursive=request.is_recursive)
        body = _line({"action": "get", "node": data})
        text = f"OK at index {tree.index}: {_describe_node(node, tree)}"
        response = ServerResponse(200, body, headers=self._headers(tree.index))
        return Outcome(response, printable(text), is_ok=True)

    def _answer_write(self, request: KeysRequest, event: Event) -> _Answer:
        is_brief = request.omits_value and event.action not in REMOVALS
        body = _line({"action": event.action} if is_brief else self._encode_event(event))
        code = 201 if event.previous is None else 200
        response = ServerResponse(code, body, headers=self._headers(event.node.modified))
        name = f": {event.node.key}" if request.method == "POST" else ""
        return Outcome(response, printable(f"OK at index {event.node.modified}{name}"), is_ok=True)

    # Watches.

    def _watch(self, request: KeysRequest) -> None:
        """Send the headers at once, and then the first event, or all events of a stream."""
        __tracebackhide__ = True
        opened: list[tuple[EtcdWatch, int]] = []  # the reply may be lost
        open_watch = partial(self._open_watch, request, opened)
        response = self._service.call("watch", self._key, self._contents, open_watch).response
        if response is None or not opened:
            _respond(self._service, response)
        else:
            self._stream(request, *opened[0])
        with self._calls.execution.as_one_step():
            for watch, _ in opened:
                watch._close()

    def _open_watch(self, request: KeysRequest, opened: list[tuple[EtcdWatch, int]]) -> _Answer:
        __tracebackhide__ = True
        index = self._service.revision()
        oldest = max(index - HISTORY_LENGTH, self._service.compact_revision()) + 1
        if 0 < request.wait_index < oldest:
            cause = f"the requested history has been cleared [{oldest}/{request.wait_index}]"
            return _failure(KeysError(Problem.INDEX_CLEARED, cause, index))
        create = storage.watch_of_tree(request.wait_index)
        watch = self._service.client()._open_watch(create, resume=False, require_leader=False)
        if isinstance(watch, EtcdError):
            return Outcome(None, BROKEN_CONNECTION, is_ok=False)
        watch._name = f"{self._calls.users_line()}the watch"
        opened.append((watch, index))
        self._calls.note_watch()
        outcome = Outcome(ServerResponse(200, b""), f"OK at index {index}", is_ok=True)
        self._calls.note_answer(f"watch {self._contents}", outcome)
        return outcome

    def _stream(self, request: KeysRequest, watch: EtcdWatch, began: int) -> None:
        __tracebackhide__ = True
        peer = self._calls.peer
        headers = (("Content-Type", "application/json"), ("Transfer-Encoding", "chunked"))
        peer.send(encode_head(200, (*headers, *self._headers(began)), keeps=False))

        def pending() -> list[Event]:
            events = storage.events_of(watch._pending_events())
            return [each for each in events if each.concerns(request, began)]

        def take() -> Outcome[list[Event]]:
            response = watch.poll()
            if response.canceled:
                return Outcome(None, BROKEN_CONNECTION, is_ok=False)
            events = [e for e in storage.events_of(response.events) if e.concerns(request, began)]
            events = events if request.is_stream else events[:1]
            return Outcome(events, _describe_events(events), is_ok=True)

        while True:
            peer.wait(lambda: peer.is_closed or not watch._is_open or pending())
            if peer.is_closed:
                return
            missed = partial(_describe_events, pending())
            events = self._calls.deliver("etcd.watch_events", printable(self._key), take, missed)
            if events.response is None:
                peer.reset()
                return
            for each in events.response:
                peer.send(encode_chunk(_line(self._encode_event(each))))
            if not request.is_stream:
                peer.send(encode_chunk(b""))
                return

    # JSON.

    @property
    def _now(self) -> float:
        return self._calls.time.now

    def _headers(self, index: int) -> tuple[tuple[str, str], ...]:
        raft_index, term = self._service.raft_position()
        numbers = {"X-Etcd-Index": index, "X-Raft-Index": raft_index, "X-Raft-Term": term}
        return (_CLUSTER_HEADER, *((name, str(number)) for name, number in numbers.items()))

    def _encode_event(self, event: Event) -> dict[str, Any]:
        node = self._encode_node(event.node)
        data: dict[str, Any] = {"action": event.action, "node": node}
        if event.action in REMOVALS:
            node.pop("value", None)
        if event.previous is not None:
            data["prevNode"] = self._encode_node(event.previous)
        return data

    def _encode_tree(self, node: Node, tree: Tree, *, is_recursive: bool) -> dict[str, Any]:
        """Encode a node with its children, except those whose names begin with an underscore."""
        encode = partial(self._encode_tree, tree=tree, is_recursive=True)
        children = [
            encode(each) if is_recursive else self._encode_node(each)
            for each in tree.children(node.key)
            if not posixpath.basename(each.key).startswith("_")
        ]
        return self._encode_node(node) | ({"nodes": children} if children else {})

    def _encode_node(self, node: Node) -> dict[str, Any]:
        if node.key == ROOT:
            return {"dir": True}
        data: dict[str, Any] = {"key": node.key}
        data |= {"dir": True} if node.is_directory else {"value": node.value}
        if node.expires is not None:
            date = datetime.fromtimestamp(date_of(node.expires), UTC)
            data["expiration"] = f"{date:%Y-%m-%dT%H:%M:%S.%fZ}"
            if node.expires > self._now:
                data["ttl"] = ceil(node.expires - self._now)
        return data | {"modifiedIndex": node.modified, "createdIndex": node.created}


def _line(data: object) -> bytes:
    return json.dumps(data, separators=(",", ":"), ensure_ascii=False).encode() + b"\n"


def _failure(error: KeysError) -> _Answer:
    number, status, message = error.problem.value
    body = {"errorCode": number, "message": message, "cause": error.cause, "index": error.index}
    headers = (_CLUSTER_HEADER, ("X-Etcd-Index", str(error.index)))
    response = ServerResponse(status, _line(body), headers=headers)
    return Outcome(response, printable(f"{message}: {error.cause}"), is_ok=False)


_TIMED_OUT = _failure(KeysError(Problem.INTERNAL, REQUEST_TIMED_OUT))


def _describe_request(key: str, form: Mapping[str, str]) -> str:
    """Return a text such as ``/lock=a, ttl=5, prevExist=false``."""
    subject = f"{key}={form['value']}" if "value" in form else key
    options = (f"{name}={text}" for name, text in form.items() if name not in ("value", "wait"))
    return printable(", ".join((subject, *options)))


def _describe_node(node: Node, tree: Tree) -> str:
    if not node.is_directory:
        return f"{node.key}={node.value}"
    return ", ".join(posixpath.basename(each.key) for each in tree.children(node.key)) or "empty"


def _describe_events(events: list[Event]) -> str:
    return printable(", ".join(f"{e.action} {e.node.key}@{e.node.modified}" for e in events))


def _other_spellings(password: str) -> tuple[str, ...]:
    """Return how a report, a form and a response spell a password."""
    return printable(password), quote_plus(password), json.dumps(password)[1:-1]
