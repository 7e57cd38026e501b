"""Finds the disturbances that hit etcd's leader or a holder of a Lease, to try them first."""

from __future__ import annotations

from collections.abc import Callable

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.hosts import topology_of
from wavetank.model.cluster.leadership import leaders

_TARGET_FIELDS = ("host", "node", "zone", "member", "source", "server", "process")
"""The fields by which an action names what it hits."""


def current_leaders(plane: ControlPlane) -> tuple[list[int], list[str]]:
    """Return the member that leads etcd, if any, and the processes that hold a Lease."""
    if plane.infrastructure is None:
        return [], []
    member = plane.etcd and plane.etcd.leader()
    return [member] if member else [], [each.name for each in leaders(plane)]


def leader_rank(plane: ControlPlane) -> Callable[[object], int]:
    """Return a sort key for disturbances: minus the number of these two roles that each hits."""
    members, holders = current_leaders(plane)
    servers = [plane.connections[each] for each in plane.names if each in holders]
    roles = [_with_hosts(plane, each) for each in (members, [*holders, *servers]) if each]

    def rank(action: object) -> int:
        targets = [getattr(action, each, None) for each in _TARGET_FIELDS]
        return -sum(not each.isdisjoint(targets) for each in roles)

    return rank


def _with_hosts(plane: ControlPlane, components: list[int] | list[str]) -> set[int | str]:
    """Return the components, with their hosts and the zones of those."""
    hosts = set(map(plane.host_of, components))
    zones = (each.zone for each in topology_of(plane).all_hosts if each.name in hosts)
    return {*components, *hosts, *zones} - {""}
