"""Server-side handling of maintenance and membership requests.

Sources: etcd ``api/v3rpc/maintenance.go`` and ``etcdserver/server.go``.

A leader accepts a membership change only after it has applied all earlier ones, so it knows whether
the stores will reject it. A change that they will reject leaves the Raft configuration unchanged.
"""

from __future__ import annotations

from wavetank.model.etcd.backend import db_size, defragmented_index, size_in_use
from wavetank.model.etcd.call import Call
from wavetank.model.etcd.errors import (
    BAD_TRANSFEREE,
    LEARNER_NOT_READY,
    NOT_ENOUGH_MEMBERS,
    NOT_LEADER,
    UNHEALTHY,
)
from wavetank.model.etcd.maintenance_requests import (
    Defragment,
    EmptyReply,
    HashKV,
    MoveLeader,
    Status,
    StatusReply,
)
from wavetank.model.etcd.member_requests import (
    MemberAdd,
    MemberChange,
    MemberList,
    MemberPromote,
    MemberRemove,
    MembersReply,
)
from wavetank.model.etcd.permissions import why_denied
from wavetank.model.etcd.raft_adapter import (
    answering,
    backend_of,
    hosting,
    leader_for,
    membership_at,
    proposing,
    reaches,
    saving,
)
from wavetank.model.etcd.records import hash_kv
from wavetank.model.etcd.requests import Refused, Reply
from wavetank.model.etcd.server import Server
from wavetank.model.evolve import evolve
from wavetank.model.interface import Transition
from wavetank.model.raft.conf_change import ChangeType, ConfChange, ConfChangeSingle
from wavetank.model.raft.group.group import RaftGroup, give
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import Node
from wavetank.model.semantic_types import MemberId

Moved = Transition[RaftGroup]

READY_PERCENT = 90
"""Percentage of the leader's log that a learner must have before it can be promoted."""


def maintain(group: RaftGroup, server: Server, call: Call) -> Moved:
    """Handle a request that the server executes locally, or a membership change."""
    request, store = call.request, server.store
    why = why_denied(store, call.user, request)
    reply: Reply
    match request:
        case _ if why:
            reply = Refused(0, why)
        case HashKV(revision):
            reply = hash_kv(store, revision)
        case Status():
            reply = _status(server, group.running(server.id))
        case MemberList():
            reply = MembersReply(tuple(membership_at(group, server).peers.values()))
        case Defragment():
            server = evolve(server, file=evolve(server.file, size=0))
            on_disk = backend_of(group.members[server.id]).consistent_index
            group = saving(group, server, defragmented_index(server.applied, on_disk))
            reply = EmptyReply()
        case MoveLeader(target):
            return _move_leader(group, server, call, target)
        case _:
            assert isinstance(request, MemberChange)
            return _change(group, server, call, request)
    return answering(group, server, call, reply)


def _status(server: Server, node: Node) -> StatusReply:
    store = server.store
    of_raft = (node.term, node.commit, server.applied)
    sizes = (db_size(store, server.file), size_in_use(store, server.file))
    return StatusReply(store.revision, node.leader, node.is_learner, store.alarms, *of_raft, *sizes)


def _move_leader(group: RaftGroup, server: Server, call: Call, target: MemberId) -> Moved:
    if group.running(server.id).leader != server.id:
        return answering(group, server, call, Refused(0, NOT_LEADER))
    if target not in membership_at(group, server).voters():
        return answering(group, server, call, Refused(0, BAD_TRANSFEREE))
    group = hosting(group, evolve(server, moving=call))
    return give(group, server.id, Message(MessageType.TRANSFER_LEADER, target, server.id))


def with_move_answered(server: Server, node: Node) -> Server:
    """Respond to a pending MoveLeader call once the server sees the target as leader."""
    call = server.moving
    if call is None or call.request != MoveLeader(node.leader):
        return server
    return evolve(server, moving=None, answers=(*server.answers, (call, EmptyReply())))


def _change(group: RaftGroup, server: Server, call: Call, change: MemberChange) -> Moved:
    leader = leader_for(group, server.id)
    if leader is None or not leader.store.membership.peers:
        return Transition(group)
    node, membership = group.running(leader.id), leader.store.membership
    is_nowhere = isinstance(change, MemberAdd) and change.peer.id not in group.ids
    if node.pending_conf_index > leader.applied or is_nowhere:
        return Transition(group)
    voters = membership.voters()
    active = tuple([voter for voter in voters if reaches(group, server.id, voter)])
    why = _why_risky(change, voters, active) or _why_not_ready(change, node)
    if why:
        return answering(group, server, call, Refused(0, why))
    group = hosting(group, evolve(server, writes=server.writes.set(call.id, call)))
    of_raft = None if membership.why_not(change) else ConfChange((_single(change),), v1=True)
    return proposing(group, leader.id, call, of_raft)


def _why_risky(
    change: MemberChange, voters: tuple[MemberId, ...], active: tuple[MemberId, ...]
) -> str:
    """Return an error if the change could cause loss of quorum (``--strict-reconfig-check``)."""
    if isinstance(change, MemberAdd):
        return UNHEALTHY if active != voters else ""
    if not isinstance(change, MemberRemove) or change.id not in active:
        return ""
    if len(voters) == 1:
        return NOT_ENOUGH_MEMBERS
    return UNHEALTHY if len(active) - 1 <= (len(voters) - 1) // 2 else ""


def _why_not_ready(change: MemberChange, leader: Node) -> str:
    if not isinstance(change, MemberPromote) or change.id not in leader.progress:
        return ""
    match_index = leader.progress[change.id].match
    return LEARNER_NOT_READY if 100 * match_index < READY_PERCENT * leader.log.last_index else ""


def _single(change: MemberChange) -> ConfChangeSingle:
    match change:
        case MemberAdd(peer):
            kind = ChangeType.ADD_LEARNER_NODE if peer.is_learner else ChangeType.ADD_NODE
            return ConfChangeSingle(kind, peer.id)
        case MemberPromote():
            return ConfChangeSingle(ChangeType.ADD_NODE, change.id)
        case MemberRemove():
            return ConfChangeSingle(ChangeType.REMOVE_NODE, change.id)
    return ConfChangeSingle(ChangeType.UPDATE_NODE, change.id)
