"""Whether the replicated etcd of a control plane has a quorum, and can store a write.

A slow disk matters from three latencies on, each for its own reason: see ``delays_writes``,
``disks_that_risk_leadership`` and ``disks_that_fail_writes``.
"""

from __future__ import annotations

from collections.abc import Collection

from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import KubeObject, key_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.etcd_endpoints import (
    endpoints_of,
    etcd_voters,
    is_open,
    replicated_etcd_of,
    working_endpoints,
)
from wavetank.model.cluster.hosts import topology_of
from wavetank.model.cluster.obstacles import Obstacle, ObstacleKind
from wavetank.model.etcd.alarms import quota_cost
from wavetank.model.etcd.backend import db_size
from wavetank.model.etcd.raft_adapter import is_reachable
from wavetank.model.etcd.requests import Put
from wavetank.model.etcd.ticks import effective_leader
from wavetank.model.raft import quorum
from wavetank.model.semantic_types import MemberId


def has_quorum(plane: ControlPlane) -> bool:
    """Return whether a running voter exchanges messages with a majority of the voters."""
    return quorum.has_quorum(etcd_voters(plane), _most_connected_voters(plane))


def _most_connected_voters(plane: ControlPlane) -> list[MemberId]:
    """Return the largest set of running voters with which one of them exchanges messages."""
    group = replicated_etcd_of(plane).group
    running = [each for each in etcd_voters(plane) if is_reachable(group, each, each)]
    peers = ([two for two in running if is_reachable(group, one, two)] for one in running)
    return max(peers, key=len, default=[])


def delays_writes(plane: ControlPlane) -> bool:
    """Return whether a write may take time. Any latency counts, since other syncs take none."""
    return bool(replicated_etcd_of(plane).group.slow_disks)


def disks_that_risk_leadership(plane: ControlPlane) -> set[MemberId]:
    """Return the members whose syncs can cost etcd its leader, or a controller its Lease.

    A leader sends no heartbeat while it syncs, so the election timeout is one limit. A renewal of a
    Lease waits for two syncs in a row, and its request has half of the renew deadline.
    """
    topology = topology_of(plane)
    harmless = min(topology.election_timeout, topology.renew_deadline // 4)
    disks = replicated_etcd_of(plane).group.slow_disks
    return {member for member, disk in disks.items() if disk.seconds > harmless}


def disks_that_fail_writes(plane: ControlPlane) -> set[MemberId]:
    """Return the members whose every sync outlasts etcd's request timeout, so no retry helps."""
    timeout = topology_of(plane).etcd_request_timeout
    disks = replicated_etcd_of(plane).group.slow_disks
    return {member for member, disk in disks.items() if disk.seconds >= timeout}


def commits_without(plane: ControlPlane, members: Collection[MemberId]) -> bool:
    """Return whether the running voters that the leader reaches are a quorum without these."""
    group = replicated_etcd_of(plane).group
    leader = effective_leader(group)
    if leader is None:
        others = [each for each in _most_connected_voters(plane) if each not in members]
        return quorum.has_quorum(etcd_voters(plane), others)
    reachable = (each for each in etcd_voters(plane) if is_reachable(group, leader.id, each))
    others = [each for each in reachable if each not in members]
    return quorum.joint_has_quorum(leader.configuration, others)


def commit_obstacle(plane: ControlPlane) -> Obstacle | None:
    """Return why etcd commits no write, through whichever member, or None."""
    group = replicated_etcd_of(plane).group
    leader = effective_leader(group)
    if leader is None and has_quorum(plane):
        return Obstacle(ObstacleKind.NO_ETCD_LEADER, "etcd has no leader")
    if leader is None:
        connected = f"{len(_most_connected_voters(plane))} of {len(etcd_voters(plane))} members"
        text = f"etcd has no quorum, with {connected} up and connected"
        return Obstacle(ObstacleKind.NO_QUORUM, text)
    if plane.store.alarms:
        member, alarm = plane.store.alarms[0]
        return Obstacle(ObstacleKind.ALARM, f"etcd has a {alarm} alarm", member=member)
    if not delays_writes(plane):
        return None
    if group.is_stalled(leader.id):
        text = f"etcd's leader, member {leader.id}, is waiting for its disk"
        return Obstacle(ObstacleKind.SLOW_DISK, text, member=leader.id)
    if commits_without(plane, disks_that_fail_writes(plane)):
        return None
    text = "no quorum of etcd syncs its disks within the request timeout"
    return Obstacle(ObstacleKind.SLOW_DISK, text)


def storage_obstacle(plane: ControlPlane, server: str, obj: KubeObject) -> Obstacle | None:
    """Return why none of an API server's members can store the object, or None."""
    if obstacle := commit_obstacle(plane):
        return obstacle
    obstacles = [_member_obstacle(plane, each, obj) for each in working_endpoints(plane, server)]
    if not obstacles:
        text = f"API server {server} reaches no etcd member that follows the leader"
        return Obstacle(ObstacleKind.NO_WORKING_MEMBER, text, server=server)
    return obstacles[0] if all(obstacles) else None


def leaderless_member_obstacle(plane: ControlPlane, server: str) -> Obstacle | None:
    """Return which member of an API server is cut off from the leader and knows it, or None.

    The etcd client keeps calling such a member. A single write can be retried, but in a recording
    the controllers kept losing their Leases, and reconciled once in a minute.
    """
    group = replicated_etcd_of(plane).group
    leader = effective_leader(group)
    for member in endpoints_of(plane, server):
        if leader is None or is_reachable(group, leader.id, member):
            continue
        if is_open(plane, server, member) and not group.running(member).leader:
            text = f"API server {server} keeps calling etcd member {member}, which has no leader"
            remedy = "stop that member, or reconnect it to its peers"
            kind = ObstacleKind.LEADERLESS_MEMBER
            return Obstacle(kind, text, server, member=member, remedy=remedy)
    return None


def _member_obstacle(plane: ControlPlane, member: MemberId, obj: KubeObject) -> Obstacle | None:
    if member in disks_that_fail_writes(plane):
        text = f"etcd member {member} does not sync its disk within the request timeout"
        return Obstacle(ObstacleKind.SLOW_DISK, text, member=member)
    if not (quota := topology_of(plane).quota):
        return None
    server = replicated_etcd_of(plane).running_server(member)
    cost = quota_cost(Put(store_key(obj.kind, key_of(obj)), obj))
    if db_size(server.store, server.file) + cost < quota:
        return None
    text = f"the database of etcd member {member} has reached its quota"
    remedy = "compact, and defragment every member; or raise the quota"
    return Obstacle(ObstacleKind.DATABASE_FULL, text, member=member, remedy=remedy)
