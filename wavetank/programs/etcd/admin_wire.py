"""Converts auth, membership and maintenance requests and replies to and from etcd's protobufs."""

from __future__ import annotations

import re
from typing import Any

from aetcd.rpc import auth_pb2 as auth_pb
from aetcd.rpc import rpc_pb2 as pb
from attrs import asdict

from wavetank.model.etcd.auth_requests import (
    AuthReply,
    Permission,
    RoleGrantPermission,
    RoleRevokePermission,
)
from wavetank.model.etcd.maintenance_requests import (
    CORRUPT,
    NOSPACE,
    Alarm,
    AlarmReply,
    EmptyReply,
    HashKVReply,
    StatusReply,
)
from wavetank.model.etcd.member_requests import MemberAdd, MembersReply, Peer
from wavetank.model.etcd.requests import Reply
from wavetank.model.semantic_types import MemberId
from wavetank.model.stored_names import stored_name

_PERMISSION_TYPES = ("read", "write", "readwrite")
_ALARM_TYPES = ("", NOSPACE, CORRUPT)

_PROTO_FIELD_NAMES = {
    "id": "ID",
    "ttl": "TTL",
    "peer_urls": "peerURLs",
    "target": "targetID",
    "UserGrantRole.name": "user",
    "RoleDelete.name": "role",
    "RoleGet.name": "role",
}
"""Fields that have another name in the protobuf message, in all requests or in one."""


def encode_admin_request(request: Any) -> Any:
    """Return the protobuf message for a request."""
    match request:
        case RoleGrantPermission(name, Permission(kind, key, end)):
            permission = auth_pb.Permission(
                permType=_PERMISSION_TYPES.index(kind), key=key.encode(), range_end=end.encode()
            )
            return pb.AuthRoleGrantPermissionRequest(name=name, perm=permission)
        case RoleRevokePermission(name, key, end):
            return pb.AuthRoleRevokePermissionRequest(
                role=name, key=key.encode(), range_end=end.encode()
            )
        case MemberAdd(peer):
            return pb.MemberAddRequest(peerURLs=peer.peer_urls, isLearner=peer.is_learner)
        case Alarm(action, kind, member):
            return pb.AlarmRequest(
                action=action.upper(), memberID=member, alarm=_ALARM_TYPES.index(kind)
            )
    kind = stored_name(type(request))
    message = getattr(pb, f"{kind}Request", None) or getattr(pb, f"Auth{kind}Request")
    fields = asdict(request).items()
    return message(
        **{
            _PROTO_FIELD_NAMES.get(f"{kind}.{n}", _PROTO_FIELD_NAMES.get(n, n)): value
            for n, value in fields
        }
    )


def decode_admin_reply(message: Any) -> Reply:
    """Convert a protobuf response to the model's reply."""
    revision = message.header.revision
    match message:
        case pb.HashKVResponse():
            return HashKVReply(revision, message.hash, message.compact_revision)
        case pb.AlarmResponse():
            return AlarmReply(
                revision, tuple((a.memberID, _ALARM_TYPES[a.alarm]) for a in message.alarms)
            )
        case pb.StatusResponse():
            pairs = re.findall(r"memberID:(\d+)\s+alarm:(\w+)", " ".join(message.errors))
            alarms = tuple((MemberId(int(member)), kind) for member, kind in pairs)
            raft_status = (message.raftTerm, message.raftIndex, message.raftAppliedIndex)
            sizes = (message.dbSize, message.dbSizeInUse)
            return StatusReply(
                revision, message.leader, message.isLearner, alarms, *raft_status, *sizes
            )
        case pb.DefragmentResponse() | pb.MoveLeaderResponse():
            return EmptyReply(revision)
        case pb.AuthStatusResponse():
            return AuthReply(revision, enabled=message.enabled, auth_revision=message.authRevision)
    if hasattr(message, "members"):
        peers = (Peer(each.ID, tuple(each.peerURLs), each.isLearner) for each in message.members)
        return MembersReply(tuple(peers), revision)
    names = getattr(message, "roles", ()) or getattr(message, "users", ())
    permissions = [
        Permission(_PERMISSION_TYPES[each.permType], each.key.decode(), each.range_end.decode())
        for each in getattr(message, "perm", ())
    ]
    return AuthReply(revision, tuple(names), tuple(permissions))
