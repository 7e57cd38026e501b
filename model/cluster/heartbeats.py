"""Timely heartbeats: with ``KubeConfig.timely_heartbeats``, a node is lost only for a reason.

Processes normally run in any order while time passes, and the fair schedule skips the heartbeats
of an idle cluster. A kubelet can then be silent for minutes without any fault. That is an outage in
all but name, so runs with a fixed list of faults exclude it: a heartbeat that is due while time
passes counts as observed, if it could have been stored and have reached the node lifecycle
controller.
"""

from __future__ import annotations

from functools import lru_cache

from wavetank.model.api.coordination import NODE_LEASE_NAMESPACE, Lease
from wavetank.model.apiserver.requests import Update
from wavetank.model.client.controller import Controller
from wavetank.model.client.process import Process
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.control_plane_health import event_obstacle, server_obstacle
from wavetank.model.cluster.hosts import is_timed
from wavetank.model.cluster.obstacles import Obstacle
from wavetank.model.cluster.processes import with_process
from wavetank.model.cluster.request_deadlines import HEARTBEAT_TIMEOUT_SECONDS
from wavetank.model.controllers.node_lifecycle import (
    NODE_LIFECYCLE_CONTROLLER,
    NodeLifecycleMemory,
    ObservedHeartbeat,
)
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.kubelet import (
    HEARTBEAT_QUEUE_KEY,
    HEARTBEAT_SECONDS,
    kubelet_process_name,
    node_lease,
)


def can_predict_heartbeats(plane: ControlPlane) -> bool:
    """Return whether the state decides if a heartbeat would succeed.

    It does not with a replicated etcd that has no timing, nor in traces before format 11.
    """
    if not plane.config.precise_outages:
        return False
    return plane.etcd is None or is_timed(plane)


def heartbeat_obstacle(plane: ControlPlane, node: str) -> Obstacle | None:
    """Return why the API server of a node's kubelet cannot renew the node's Lease now, or None."""
    server = plane.connections[kubelet_process_name(node)]
    return server_obstacle(plane, server, _renewal(node), HEARTBEAT_TIMEOUT_SECONDS)


@lru_cache(1024)
def _renewal(node: str) -> Update:
    """Return the write that stands for a node's heartbeats. Its time decides nothing."""
    return Update(node_lease(node))


def can_send_heartbeat(plane: ControlPlane, node: str) -> bool:
    """Return whether a heartbeat of the node would succeed now."""
    kubelet = plane.processes.get(kubelet_process_name(node))
    if kubelet is None or not kubelet.up or node in plane.cut:
        return False
    return heartbeat_obstacle(plane, node) is None


def assume_skipped_heartbeats(plane: ControlPlane, seconds: int) -> ControlPlane:
    """Let the node lifecycle controller observe the heartbeats of the next ``seconds``."""
    for monitor in plane.processes.values():
        if not isinstance(monitor.memory, NodeLifecycleMemory):
            continue
        heard = monitor.memory.heard
        end = plane.now(monitor) + seconds
        overdue = [node for node, last in heard.items() if end - last.at > HEARTBEAT_SECONDS]
        if not overdue or not _receives_events(plane, monitor):
            continue
        for node in overdue:
            if can_send_heartbeat(plane, node) and _is_due(plane, node, heard[node], seconds):
                heard = heard.set(node, evolve(heard[node], at=end, is_assumed=True))
        if heard is not monitor.memory.heard:
            plane = with_process(plane, evolve(monitor, memory=evolve(monitor.memory, heard=heard)))
    return plane


def _receives_events(plane: ControlPlane, process: Process) -> bool:
    server = plane.server_of(process.name)
    return server.cache is not None and event_obstacle(plane, server.name) is None


def _is_due(plane: ControlPlane, node: str, last: ObservedHeartbeat, seconds: int) -> bool:
    """Return whether a heartbeat with a later ``renewTime`` is due within ``seconds``."""
    kubelet = plane.processes[kubelet_process_name(node)]
    end = plane.now(kubelet) + seconds
    if end <= last.renew_time:  # the node's clock has been set back
        return False
    return all(when <= end for when, key in kubelet.later if key == HEARTBEAT_QUEUE_KEY)


def awaits_heartbeat(controller: Controller, plane: ControlPlane) -> bool:
    """Return whether the node lifecycle ``controller`` waits, if heartbeats are unpredictable.

    It does so while the Lease of any running kubelet is old, whatever the reason.
    """
    if can_predict_heartbeats(plane):
        return False
    if not controller.name.startswith(NODE_LIFECYCLE_CONTROLLER.name):
        return False
    view = plane.view(controller)
    grace = view.flag("node-monitor-grace-period")
    for node in plane.nodes:
        kubelet = plane.processes[kubelet_process_name(node)]
        lease = view.get(Lease, f"{NODE_LEASE_NAMESPACE}/{node}")
        is_healthy = kubelet.up and node not in plane.cut
        if is_healthy and lease is not None and plane.now(kubelet) - lease.spec.renew_time > grace:
            return True
    return False
