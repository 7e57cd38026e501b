"""Serves etcd's JSON gateway on a simulated connection (``api/etcdserverpb/gw/rpc.pb.gw.go``)."""

from __future__ import annotations

import json
import re
from collections import deque
from http import HTTPStatus
from typing import Any, NoReturn

from wavetank.http_api.handler import IncomingRequest, ServerResponse
from wavetank.http_api.wire import encode_chunk, encode_response, encode_stream_head
from wavetank.stateful.calls.concurrency.peers import Peer
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.libraries.calls import Calls, Outcome
from wavetank.stateful.libraries.etcd_json import Message
from wavetank.stateful.libraries.etcd_service import (
    KEEP_ALIVE,
    VERSION,
    WATCH,
    EtcdService,
    Status,
    failure,
)
from wavetank.stateful.libraries.etcd_streams import serve_call
from wavetank.stateful.libraries.etcd_v2 import serve_v2
from wavetank.stateful.libraries.http_requests import read_request

_METHODS = {
    "kv/range": "KV/Range",
    "kv/put": "KV/Put",
    "kv/deleterange": "KV/DeleteRange",
    "kv/txn": "KV/Txn",
    "kv/compaction": "KV/Compact",
    "watch": WATCH,
    "lease/grant": "Lease/LeaseGrant",
    "lease/keepalive": KEEP_ALIVE,
    **dict.fromkeys(("lease/revoke", "kv/lease/revoke"), "Lease/LeaseRevoke"),
    **dict.fromkeys(("lease/timetolive", "kv/lease/timetolive"), "Lease/LeaseTimeToLive"),
    **dict.fromkeys(("lease/leases", "kv/lease/leases"), "Lease/LeaseLeases"),
    "cluster/member/list": "Cluster/MemberList",
    "maintenance/status": "Maintenance/Status",
    "auth/authenticate": "Auth/Authenticate",
}
"""The method of gRPC for each path below ``/v3/``."""

_OTHER_SERVICES = re.compile(r"/v3(beta)?/(auth|cluster|election|lock|maintenance)/|/metrics")

_CODES = {
    "INVALID_ARGUMENT": (3, 400),
    "NOT_FOUND": (5, 404),
    "RESOURCE_EXHAUSTED": (8, 429),
    "FAILED_PRECONDITION": (9, 400),
    "OUT_OF_RANGE": (11, 400),
    "UNAVAILABLE": (14, 503),
    "DATA_LOSS": (15, 500),
}
"""The number of each code of gRPC, and its HTTP status."""

_TEXT = "text/plain; charset=utf-8"


def serve_gateway(execution: Execution[Any], peer: Peer) -> None:
    """Answer the request of a connection."""
    __tracebackhide__ = True
    calls = Calls(execution, peer)
    if (request := read_request(calls)) is None:
        return
    requires_leader = request.headers.get("grpc-metadata-hasleader") == "true"
    service = EtcdService(calls, requires_leader=requires_leader)
    path = request.target.partition("?")[0]
    rpc = _METHODS.get(re.sub(r"^/(v3|v3beta)/", "", path))
    if path in ("/version", "/health"):
        outcome = service.call(path[1:], "", "", lambda: _describe_server(service, path))
        _send(peer, outcome.response)
    elif path.startswith("/v2/"):
        serve_v2(service, request)
    elif rpc is None and _OTHER_SERVICES.match(path):
        service.refuse(path)
    elif rpc is None:
        _reject(service, request, _http_error(HTTPStatus.NOT_FOUND))
    elif request.method != "POST":
        _reject(service, request, _http_error(HTTPStatus.METHOD_NOT_ALLOWED))
    else:
        _serve_method(service, rpc, request)


def _serve_method(service: EtcdService, rpc: str, request: IncomingRequest) -> None:
    __tracebackhide__ = True
    peer = service.calls.peer
    try:
        messages = _parse_messages(request.body)
    except (ValueError, RecursionError) as error:
        status = Status("INVALID_ARGUMENT", f"the body is not JSON: {error}")
        _reject(service, request, failure(status))
        return
    if rpc in (WATCH, KEEP_ALIVE):
        stream = _GatewayStream(peer, messages)
        if serve_call(service, rpc, stream):
            stream.finish()
        else:
            peer.reset()
    else:
        _send(peer, service.answer(rpc, messages[0] if messages else {}))


def _http_error(status: HTTPStatus) -> Outcome[ServerResponse]:
    response = ServerResponse(status.value, f"{status.phrase}\n".encode(), _TEXT)
    return Outcome(response, f"{status.value} {status.phrase}", is_ok=False)


def _reject(service: EtcdService, request: IncomingRequest, outcome: Outcome[Any]) -> None:
    __tracebackhide__ = True
    contents = f"{request.method} {request.target.partition('?')[0]}"
    _send(service.calls.peer, service.reject("request", contents, outcome).response)


def _parse_messages(body: bytes) -> list[Message]:
    """Return the JSON messages of a body, which in a stream follow each other."""
    messages = []
    rest = body.decode().strip()
    while rest:
        message, end = json.JSONDecoder(parse_constant=_reject_constant).raw_decode(rest)
        messages.append({} if message is None else message)
        rest = rest[end:].lstrip()
    return messages


def _reject_constant(name: str) -> NoReturn:
    raise ValueError(f"invalid value {name}")


def _describe_server(service: EtcdService, path: str) -> Outcome[ServerResponse]:
    code = 200
    if path == "/version":
        data = {"etcdserver": VERSION, "etcdcluster": f"{VERSION.rpartition('.')[0]}.0"}
    elif service.has_leader():
        data = {"health": "true", "reason": ""}
    else:
        code = 503
        data = {"health": "false", "reason": "RAFT NO LEADER"}
    return Outcome(ServerResponse(code, _dump(data)), str(code), is_ok=code == 200)


def _send(peer: Peer, response: ServerResponse | Message | Status | None) -> None:
    if response is None:
        peer.reset()
        return
    if isinstance(response, Status):
        number, code = _CODES[response.code]
        error = {"error": response.message, "code": number, "message": response.message}
        response = ServerResponse(code, _dump(error))
    elif isinstance(response, dict):
        response = ServerResponse(200, _dump(response))
    peer.send(encode_response(response, keeps=False))


def _dump(data: object) -> bytes:
    return json.dumps(data, separators=(",", ":")).encode()


class _GatewayStream:
    """A ``Stream`` whose requests have all arrived. Each response is a line."""

    def __init__(self, peer: Peer, requests: list[Message]) -> None:
        self._peer = peer
        self._requests = deque(requests)
        self._has_begun = False

    def has_request(self) -> bool:
        return bool(self._requests)

    def next_request(self) -> Message | None:
        return self._requests.popleft() if self._requests else None

    def respond(self, response: Message | Status) -> None:
        if isinstance(response, dict):
            self._write(200, _dump({"result": response}) + b"\n")
            return
        number, code = _CODES[response.code]
        error = {"grpc_code": number, "http_code": code, "message": response.message}
        self._write(code, _dump({"error": error | {"http_status": HTTPStatus(code).phrase}}))

    def finish(self) -> None:
        self._write(200, b"")

    def _write(self, code: int, content: bytes) -> None:
        head = b"" if self._has_begun else encode_stream_head(code=code, keeps=True)
        self._has_begun = True
        self._peer.send(head + encode_chunk(content))
