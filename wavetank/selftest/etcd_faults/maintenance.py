"""Client for etcd's Maintenance API: member status and the hash of the key-value store."""

from __future__ import annotations

from typing import Any

import grpc
from aetcd.rpc import rpc_pb2 as pb
from aetcd.rpc import rpc_pb2_grpc as stubs
from attrs import frozen

TIMEOUT = 2.0


@frozen
class MemberStatus:
    """A member's Status response.

    - ``member``: the member ID, in hexadecimal as in the headers of peer requests.
    - ``version``: the etcd version.
    - ``revision``: the store's current revision.
    - ``term``: the member's Raft term.
    - ``applied``: the applied Raft index.
    """

    member: str
    version: str
    revision: int
    term: int
    applied: int


def _call_maintenance(address: str, method: str, request: Any) -> Any:
    with grpc.insecure_channel(address, options=[("grpc.enable_http_proxy", 0)]) as channel:
        try:
            return getattr(stubs.MaintenanceStub(channel), method)(request, timeout=TIMEOUT)
        except grpc.RpcError:
            return None


def fetch_status(address: str) -> MemberStatus | None:
    """Return the status of the member at ``address``; None if it is unreachable or has no
    leader.
    """
    response = _call_maintenance(address, "Status", pb.StatusRequest())
    if response is None or not response.leader:
        return None
    member = response.header.member_id
    return MemberStatus(
        f"{member:x}",
        response.version,
        response.header.revision,
        response.raftTerm,
        response.raftAppliedIndex,
    )


def fetch_hash(address: str, revision: int) -> int | None:
    """Return the member's HashKV up to ``revision``, or None if it does not respond."""
    response = _call_maintenance(address, "HashKV", pb.HashKVRequest(revision=revision))
    return None if response is None else int(response.hash)
