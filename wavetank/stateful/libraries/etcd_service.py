"""etcd's v3 API in its JSON form, over ``EtcdClient``. The gateway and gRPC both use it."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple, NoReturn

from attrs import astuple, evolve

from wavetank.core.traces.etcd_passwords import register_request
from wavetank.core.traces.places import QUICK_FAILURE_SECONDS, Interruption, When
from wavetank.model.etcd.byte_strings import bytes_in, bytes_of
from wavetank.model.etcd.cluster import EtcdState
from wavetank.model.etcd.config import MAX_REQUEST_BYTES
from wavetank.model.etcd.errors import (
    AUTH_NOT_ENABLED,
    GRPC_CODES,
    LEADER_CHANGED,
    NO_LEADER,
    REQUEST_TIMED_OUT,
)
from wavetank.model.etcd.lease_requests import (
    LeaseGrant,
    LeaseKeepAlive,
    LeaseLeases,
    LeaseRevoke,
    LeaseTimeToLive,
)
from wavetank.model.etcd.own_clients import OwnRequest
from wavetank.model.etcd.records import encode_protobuf
from wavetank.model.etcd.requests import (
    Compact,
    DeleteRange,
    Put,
    Range,
    Txn,
    is_read_only,
    is_serializable,
)
from wavetank.model.semantic_types import MemberId
from wavetank.stateful.calls.concurrency.call_texts import describe_response
from wavetank.stateful.clients.etcd_client import EtcdClient, EtcdError
from wavetank.stateful.clients.network import ETCD_TIMEOUT_SECONDS, ErrorStatus
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.guard.simulated_address import server_url
from wavetank.stateful.libraries.calls import Calls, Outcome
from wavetank.stateful.libraries.etcd_json import (
    MalformedMessage,
    Message,
    check_message,
    decode_request,
    encode_reply,
)

VERSION = "3.5.1"
"""The version of the etcd with which the tests compare these answers."""

CLUSTER_ID = 1

MAX_MESSAGE_BYTES = MAX_REQUEST_BYTES + 512 * 1024
"""gRPC rejects a larger request before etcd sees it (``grpcOverheadBytes`` in v3rpc/grpc.go)."""

WATCH = "Watch/Watch"
KEEP_ALIVE = "Lease/LeaseKeepAlive"


class Status(NamedTuple):
    """An error of gRPC: the name of its ``code``, and its ``message``."""

    code: str
    message: str


type Answer = Outcome[Message | Status]

TIMED_OUT = Status("UNAVAILABLE", REQUEST_TIMED_OUT)

_REQUESTS: Mapping[str, tuple[str, type[OwnRequest]]] = {
    "KV/Range": ("get", Range),
    "KV/Put": ("put", Put),
    "KV/DeleteRange": ("delete", DeleteRange),
    "KV/Txn": ("txn", Txn),
    "KV/Compact": ("compact", Compact),
    "Lease/LeaseGrant": ("lease_grant", LeaseGrant),
    "Lease/LeaseRevoke": ("lease_revoke", LeaseRevoke),
    KEEP_ALIVE: ("lease_keep_alive", LeaseKeepAlive),
    "Lease/LeaseTimeToLive": ("lease_time_to_live", LeaseTimeToLive),
    "Lease/LeaseLeases": ("lease_leases", LeaseLeases),
}
"""For each method of gRPC, the method of ``EtcdClient`` and the model's request."""

_TEXT_FIELDS = {"Auth/Authenticate": ("name", "password")}


def failure(status: Status) -> Outcome[Any]:
    """Return the outcome of a request that etcd answers with an error."""
    return Outcome(status, status.message, is_ok=False)


def status_of(error: EtcdError) -> Status:
    """Return the status with which etcd reports an error."""
    return TIMED_OUT if error.is_unknown else Status(GRPC_CODES[error.error], error.error)


def _errors_of(request: OwnRequest) -> Sequence[ErrorStatus[Answer]]:
    """Return how a read that needs the leader can fail. A write that is lost gets ``TIMED_OUT``.

    See ``requestCurrentIndex`` and ``LeaseRenew`` in server/etcdserver/v3_server.go.
    """
    if not is_read_only(request) or is_serializable(request):
        return ()
    message = LEADER_CHANGED if isinstance(request, Range | Txn) else NO_LEADER
    outcome = failure(Status("UNAVAILABLE", message))
    return (ErrorStatus(Interruption.UNAVAILABLE, When.BEFORE, QUICK_FAILURE_SECONDS, outcome),)


class EtcdService:
    """Answers the requests of one connection. With ``requires_leader``, it fails without one."""

    def __init__(self, calls: Calls, *, requires_leader: bool = False) -> None:
        self.calls = calls
        self.requires_leader = requires_leader
        self._execution: Execution[EtcdState] = calls.execution
        clients = self._execution.running_clients
        self._client_number = clients.running.client if clients and clients.running else 0

    @property
    def _state(self) -> EtcdState:
        return self._execution.state

    def _member(self) -> MemberId | None:
        """Return the follower that this client uses, or None for the leader if that is unhealthy.

        The URL stands for the whole cluster, so different clients need not get the same member.
        """
        group = self._state.group
        leader = group.leader()
        followers = [each for each in group.ids if each != leader]
        if leader is None or not followers:
            return None
        node = group.node(followers[self._client_number % len(followers)])
        return node.id if node is not None and node.leader == leader else None

    def client(self, *, is_late: bool = False) -> EtcdClient:
        """Return the client for a request that is sent now, which may be a late write."""
        client = EtcdClient(self._execution, 1, self._member(), ETCD_TIMEOUT_SECONDS)
        return client._late_sender() if is_late else client

    def revision(self) -> int:
        """Return the revision of the member that answers."""
        server = self._state.server(self._answering_member())
        return 0 if server is None else server.store.revision

    def compact_revision(self) -> int:
        """Return the revision of the answering member's last compaction, or 0."""
        server = self._state.server(self._answering_member())
        return 0 if server is None else server.store.compact_revision

    def raft_position(self) -> tuple[int, int]:
        """Return the last index in the answering member's log, and its term."""
        node = self._state.group.node(self._answering_member())
        return (0, 1) if node is None else (node.log.last_index, node.term)

    def member_ids(self) -> Sequence[MemberId]:
        """Return all members."""
        return self._state.group.ids

    def _answering_member(self) -> MemberId:
        group = self._state.group
        running = (each for each in group.ids if group.node(each) is not None)
        return self._member() or group.leader() or next(running, group.ids[0])

    def with_header(self, message: Message) -> Message:
        """Add the IDs and the term to the header of a response."""
        member = self._answering_member()
        node = self._state.group.node(member)
        header = {"cluster_id": str(CLUSTER_ID), "member_id": str(member)}
        header |= message.get("header", {})
        header["raft_term"] = str(1 if node is None else node.term)
        return {**message, "header": header}

    def call(
        self,
        method: str,
        target: str,
        contents: str,
        send: Callable[[], Outcome[Any]],
        send_late: Callable[[], object] | None = None,
        errors: Sequence[ErrorStatus[Answer]] = (),
    ) -> Outcome[Any]:
        """Make the call with the name of one of ``EtcdClient``'s methods."""
        __tracebackhide__ = True
        return self.calls.request(
            f"etcd.{method}",
            printable(target),
            contents,
            send=send,
            send_late=send_late,
            timeout=(ETCD_TIMEOUT_SECONDS, failure(TIMED_OUT)),
            errors=errors,
        )

    def reject(self, method: str, contents: str, outcome: Outcome[Any]) -> Outcome[Any]:
        """Make the call for a request that is invalid. A library may retry it forever."""
        __tracebackhide__ = True
        self.calls.note_answer(contents or method, outcome)
        return self.call(method, "", contents, lambda: outcome)

    def answer(self, rpc: str, message: object) -> Message | Status | None:
        """Answer a message of a method such as ``KV/Put``. With None, the connection breaks."""
        __tracebackhide__ = True
        if rpc not in _REQUESTS:
            return self._describe_cluster(rpc, message)
        method, kind = _REQUESTS[rpc]
        try:
            request = decode_request(kind, message)
        except MalformedMessage as error:
            return self._reject_malformed(method, error)
        register_request(request, _library_spellings)
        contents = printable(_describe_request(method, request))
        if (size := _message_size(request)) > MAX_MESSAGE_BYTES:
            problem = f"grpc: received message larger than max ({size} vs. {MAX_MESSAGE_BYTES})"
            too_large = failure(Status("RESOURCE_EXHAUSTED", problem))
            return self.reject(method, contents, too_large).response
        send = partial(self._send, method, request, contents)
        send_late = None if is_read_only(request) else partial(send, is_late=True)
        key = getattr(request, "key", "")
        return self.call(method, key, contents, send, send_late, _errors_of(request)).response

    def _reject_malformed(self, method: str, error: MalformedMessage) -> Status | None:
        __tracebackhide__ = True
        return self.reject(method, "", failure(Status("INVALID_ARGUMENT", str(error)))).response

    def _send(
        self, method: str, request: OwnRequest, contents: str, *, is_late: bool = False
    ) -> Answer:
        __tracebackhide__ = True
        if self.requires_leader and not self.has_leader():
            return failure(status_of(EtcdError(NO_LEADER)))
        client = self.client(is_late=is_late)
        if isinstance(request, Compact):
            reply: object = client.compact(request.revision)
        else:
            reply = client._reply_to(request)
        if isinstance(reply, EtcdError):
            outcome = failure(status_of(reply))
        else:
            response = self.with_header(encode_reply(reply))
            outcome = Outcome(response, printable(describe_response(reply)), is_ok=True)
        self.calls.note_answer(f"{method} {contents}", outcome)
        return outcome

    # The methods that do not reach the store.

    def _describe_cluster(self, rpc: str, message: object) -> Message | Status | None:
        __tracebackhide__ = True
        answers: dict[str, tuple[str, Callable[[], Answer]]] = {
            "Cluster/MemberList": ("member_list", self._member_list),
            "Maintenance/Status": ("status", self._status),
            "Auth/Authenticate": ("authenticate", self._authenticate),
        }
        if rpc not in answers:
            self.refuse(rpc)
        method, send = answers[rpc]
        try:
            check_message(message, *_TEXT_FIELDS.get(rpc, ()))
        except MalformedMessage as error:
            return self._reject_malformed(method, error)
        return self.call(method, "", "", send).response

    def refuse(self, feature: str) -> NoReturn:
        """End the test, because a library needs another part of etcd's API."""
        __tracebackhide__ = True
        advice = (
            "etcd_url has v3's KV, Lease and Watch services, MemberList and Status, "
            "and v2's keys and list of members"
        )
        self.calls.refuse(f"etcd's {feature}", advice)

    def _member_list(self) -> Answer:
        urls = [server_url()]
        members = [
            {"ID": str(each), "name": f"m{each}", "peerURLs": urls, "clientURLs": urls}
            for each in self._state.group.ids
        ]
        return Outcome(self.with_header({"members": members}), "OK", is_ok=True)

    def _status(self) -> Answer:
        status = self.with_header({"header": {"revision": str(self.revision())}})
        status |= {"version": VERSION, "raftTerm": status["header"]["raft_term"]}
        if (node := self._state.group.node(self._answering_member())) is not None:
            status["raftIndex"] = str(node.log.last_index)
        if leader := self._state.leader():
            status["leader"] = str(leader)
        else:
            status["errors"] = [NO_LEADER]
        return Outcome(status, f"leader {leader}" if leader else NO_LEADER, is_ok=True)

    def _authenticate(self) -> Answer:
        return failure(status_of(EtcdError(AUTH_NOT_ENABLED)))

    def has_leader(self) -> bool:
        """Return whether etcd has a leader, which is its test of health."""
        return self._state.leader() is not None


def _describe_request(method: str, request: OwnRequest) -> str:
    match request:
        case LeaseGrant():
            return f"TTL {request.ttl} s"
        case LeaseRevoke() | LeaseKeepAlive() | LeaseTimeToLive():
            return str(request.id)
        case Range(serializable=True):
            return f"{_describe_request(method, evolve(request, serializable=False))}, serializable"
    return request.sentence().removeprefix(f"{method} ")


def _message_size(request: OwnRequest) -> int:
    """Return a request's size in protobuf. Each enum or nesting makes it a few bytes wrong."""
    size = 0
    parts: list[Any] = [request]
    while parts:
        match parts.pop():
            case int(number):
                size += len(encode_protobuf(number))
            case str(text):
                size += len(encode_protobuf(bytes_of(text)))
            case tuple(items):
                parts += items
            case message:
                parts += astuple(message, recurse=False)
    return size


def _library_spellings(text: str) -> Iterator[str]:
    """Yield how a report and a library spell a password, which may be a part of a binary value."""
    yield printable(text)
    for data in (bytes_of(text), bytes_in(text)):
        yield repr(data)[2:-1]
        yield b64encode(data).decode().rstrip("=")


def printable(text: str) -> str:
    """Escape the bytes of a key or a value that a report cannot show."""
    if text.isprintable():
        return text
    characters = bytes_in(text).decode(errors="surrogateescape")
    return "".join(each if each.isprintable() else _escaped(each) for each in characters)


def _escaped(character: str) -> str:
    return "".join(f"\\x{byte:02x}" for byte in character.encode(errors="surrogateescape"))
