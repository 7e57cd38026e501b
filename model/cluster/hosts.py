"""Which host runs each API server and process, and which of them can be reached.

As under kubeadm, a controller uses only the API server on its own host. ``routes.py`` covers the
other clients, which include every process of a control plane without hosts.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.cluster.cluster import ControlPlane, api_server_names
from wavetank.model.cluster.control_plane_config import ControlPlaneConfig, Host
from wavetank.model.cluster.infrastructure import (
    PAUSE,
    POWER_LOSS,
    REMOVED,
    SHUT_DOWN,
    Infrastructure,
    PlannedStop,
)
from wavetank.model.evolve import evolve
from wavetank.model.semantic_types import ProcessName


def is_timed(plane: ControlPlane) -> bool:
    """Return whether elections, requests and health checks take time in this control plane."""
    return plane.infrastructure is not None


def has_hosts(plane: ControlPlane) -> bool:
    """Return whether the configuration names the hosts of the control plane or of its etcd."""
    config = plane.config.control_plane
    return config is not None and bool(config.all_hosts)


def topology_of(plane: ControlPlane) -> ControlPlaneConfig:
    """Return the topology and timing of a control plane that is known to have them."""
    assert plane.config.control_plane is not None
    return plane.config.control_plane


def infrastructure_of(plane: ControlPlane) -> Infrastructure:
    """Return the hosts and the balancer of a control plane that is known to have them."""
    assert plane.infrastructure is not None
    return plane.infrastructure


def with_infrastructure(plane: ControlPlane, **changes: Any) -> ControlPlane:
    """Return the control plane with fields of its infrastructure changed."""
    return evolve(plane, infrastructure=evolve(infrastructure_of(plane), **changes))


def all_hosts(plane: ControlPlane) -> tuple[Host, ...]:
    """Return the configured hosts and then those that have joined, including the removed ones."""
    if plane.infrastructure is None:
        return ()
    return (*topology_of(plane).all_hosts, *plane.infrastructure.joined)


def member_host_names(plane: ControlPlane) -> list[str]:
    """Return the names of the hosts in :func:`all_hosts` that are meant to run an etcd member."""
    topology = topology_of(plane)
    joined = (e for e in infrastructure_of(plane).joined if topology.is_stacked or not e.server)
    return [each.name for each in (*topology.member_hosts, *joined)]


def balanced_servers(plane: ControlPlane) -> tuple[str, ...]:
    """Return the API servers behind the balancer, including those that it has dropped."""
    joined = () if plane.infrastructure is None else plane.infrastructure.joined_servers
    # An imported cluster has one API server, whatever its configuration says.
    configured = min(plane.config.api_servers, len(plane.servers))
    return (*api_server_names(configured), *joined)


def planned_stop_of(plane: ControlPlane, host: str) -> PlannedStop | None:
    """Return the stop of a host or a worker that a user has caused, or None."""
    if plane.worker_stops and host in plane.worker_stops:
        return plane.worker_stops[host]
    return None if plane.infrastructure is None else plane.infrastructure.planned_stops.get(host)


def is_removed(plane: ControlPlane, host: str) -> bool:
    """Return whether a user has deleted a host, or the node that it is."""
    if host in plane.machines:
        return plane.machines[host].gone
    stop = planned_stop_of(plane, host)
    return stop is not None and stop.phase == REMOVED


def is_any_left_off(plane: ControlPlane) -> bool:
    """Return whether a user has shut down a host or a worker that is still part of the cluster.

    A worker leaves the cluster with its Node object. A host leaves it only when it is removed.
    """
    for name, stop in plane.planned_stops.items():
        is_unregistered = name in plane.worker_stops and plane.stored_object("Node", name) is None
        if stop.phase == SHUT_DOWN and not is_unregistered and not is_removed(plane, name):
            return True
    return False


def has_outage(plane: ControlPlane, kind: str, target: str) -> bool:
    """Return whether a host or an etcd member has an outage of this kind."""
    return plane.infrastructure is not None and plane.infrastructure.has(kind, target)


def why_host_not_running(plane: ControlPlane, host: str) -> str | None:
    """Return why nothing can run on a host, or None if it can. "" stands for no host."""
    if has_outage(plane, POWER_LOSS, host):
        return f"host {host} has no power"
    if stop := planned_stop_of(plane, host):
        return f"host {host} is {stop.phase}"
    return f"host {host} is paused" if has_outage(plane, PAUSE, host) else None


def is_on_sole_host(plane: ControlPlane, process: ProcessName) -> bool:
    """Return whether a process is one of the two replicas that stand for a sole host's process."""
    if not is_timed(plane) or plane.processes[process].candidacy is None:
        return False
    return len(topology_of(plane).hosts) == 1


def why_api_server_is_silent(plane: ControlPlane, process: ProcessName) -> str | None:
    """Return why a process gets no reply from its API server, not even a refusal, or None."""
    if plane.infrastructure is None or not plane.infrastructure.outages:
        return None
    host = plane.host_of(plane.connections[process])
    return f"host {host} is paused" if has_outage(plane, PAUSE, host) else None
