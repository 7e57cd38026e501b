"""What members say of themselves: who they are, and a hash of all that they store."""

from __future__ import annotations

from typing import Any

import grpc
from aetcd.rpc import rpc_pb2 as pb
from aetcd.rpc import rpc_pb2_grpc as stubs
from attrs import frozen

TIMEOUT = 2.0


@frozen
class Status:
    """``member``: its id, hexadecimal as in the headers of its requests. ``version``: its release.

    ``revision``: that of its store; ``term``: its own; ``applied``: up to which log index.
    """

    member: str
    version: str
    revision: int
    term: int
    applied: int


def _ask(address: str, what: str, request: Any) -> Any:
    with grpc.insecure_channel(address, options=[("grpc.enable_http_proxy", 0)]) as channel:
        try:
            return getattr(stubs.MaintenanceStub(channel), what)(request, timeout=TIMEOUT)
        except grpc.RpcError:
            return None


def status_of(address: str) -> Status | None:
    """What the member there says; None when it does not answer."""
    said = _ask(address, "Status", pb.StatusRequest())
    if said is None or not said.leader:
        return None
    member = said.header.member_id
    return Status(
        f"{member:x}", said.version, said.header.revision, said.raftTerm, said.raftAppliedIndex
    )


def hash_of(address: str, revision: int) -> int | None:
    """The member's hash up to ``revision``; None when it does not answer."""
    said = _ask(address, "HashKV", pb.HashKVRequest(revision=revision))
    return None if said is None else int(said.hash)
