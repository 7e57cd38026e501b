"""The health of a control plane's replicated etcd, in words. This module imports Raft."""

from __future__ import annotations

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.etcd_endpoints import etcd_voters, replicated_etcd_of
from wavetank.model.cluster.etcd_health import has_quorum
from wavetank.model.cluster.hosts import has_outage, planned_stop_of
from wavetank.model.cluster.infrastructure import POWER_LOSS
from wavetank.model.etcd.ticks import effective_leader
from wavetank.model.semantic_types import MemberId


def describe_leadership(plane: ControlPlane) -> str:
    """Return etcd's leader, or why there is none."""
    if not has_quorum(plane):
        return "no quorum"
    leader = effective_leader(replicated_etcd_of(plane).group)
    return f"quorum, member {leader.id} leads" if leader else "quorum, no leader"


def _describe_stopped_member(plane: ControlPlane, member: MemberId) -> str:
    host = plane.host_of(member)
    if plane.infrastructure is not None and member in plane.infrastructure.erased_members:
        return "is lost with its removed host"
    if has_outage(plane, POWER_LOSS, host):
        return "has no power"
    stop = planned_stop_of(plane, host)
    return "is down" if stop is None else f"is down while its host is {stop.phase}"


def describe_member_fault(plane: ControlPlane, member: MemberId) -> str:
    """Return a member's worst fault as a predicate, such as ``is down``; "" if it has none."""
    group = replicated_etcd_of(plane).group
    if group.node(member) is None:
        return _describe_stopped_member(plane, member)
    if member in group.paused:
        return "is paused"
    if member in group.network.isolated:
        return "is cut off from the other hosts"
    voters = etcd_voters(plane)

    def is_cut_off(sender: MemberId) -> bool:
        others = [each for each in voters if each != sender]
        return len(others) > 1 and all((sender, each) in group.network.cut for each in others)

    if is_cut_off(member):
        return "is cut off from the other members"
    targets = [str(e) for e in voters if (member, e) in group.network.cut and not is_cut_off(e)]
    if targets:
        return f"cannot send to member {' or '.join(targets)}"
    disk = group.slow_disks.get(member)
    return f"takes {disk.seconds} s for each sync" if disk else ""
