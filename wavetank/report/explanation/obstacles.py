"""The obstacles that the model returns: which of them decide, and the causes behind each.

A kind of obstacle that has no explanation here gets a cause from its own sentence.
"""

from __future__ import annotations

from collections.abc import Sequence

from attrs import evolve

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.control_plane_health import (
    CLIENT_WRITE,
    controller_obstacles,
    server_obstacle,
    watch_obstacle,
    write_obstacles,
)
from wavetank.model.cluster.obstacles import Obstacle, ObstacleKind
from wavetank.model.semantic_types import ProcessName
from wavetank.report.explanation.causes import Cause
from wavetank.report.explanation.control_plane import (
    SERVER_OBSTACLES,
    explain_by_sentence,
    explain_crashed_component,
    explain_server,
    explain_stall,
    explain_stopped_server,
    has_obstacles,
)
from wavetank.report.explanation.history import History
from wavetank.report.explanation.lost_writes import explain_restore
from wavetank.report.explanation.webhooks import explain_blocking_webhook

_STOP_EVERY_SERVER = (ObstacleKind.NO_QUORUM, ObstacleKind.NO_ETCD_LEADER, ObstacleKind.ALARM)


def deciding_write_obstacles(plane: ControlPlane) -> tuple[Obstacle, ...]:
    """Return the obstacle that stops every API server, or else that of each one.

    That the balancer has dropped an API server counts only if the server could write.
    """
    obstacles = []
    for each in write_obstacles(plane):
        is_dropped = each.kind is ObstacleKind.OUT_OF_ROTATION
        own = server_obstacle(plane, each.server, CLIENT_WRITE) if is_dropped else None
        obstacles.append(own or each)
    shared = [each for each in obstacles if each.kind in _STOP_EVERY_SERVER]
    return tuple(shared[:1] or sorted(dict.fromkeys(obstacles), key=lambda each: each.server))


def deciding_controller_obstacles(plane: ControlPlane) -> tuple[Obstacle, ...]:
    """Return the first obstacle of the controllers, since any one of them is enough."""
    return controller_obstacles(plane)[:1]


def component_obstacle(plane: ControlPlane, prefixes: Sequence[str]) -> Obstacle | None:
    """Return what stops the first controller with one of these prefixes, or None.

    Webhooks are left out: the model tries them with a pod of its own, and not with the workload's.
    """
    if not has_obstacles(plane):
        return _lost_quorum(plane)
    for obstacle in controller_obstacles(plane):
        needed = tuple(each for each in obstacle.components if each.startswith(tuple(prefixes)))
        if needed and obstacle.kind is not ObstacleKind.WEBHOOK:
            return evolve(obstacle, components=needed)
    return None


def node_process_obstacle(plane: ControlPlane, name: ProcessName, node: str) -> Obstacle | None:
    """Return what stops a node's kubelet or kube-proxy, or None."""
    if name not in plane.processes:
        return None
    if not plane.processes[name].up:
        return Obstacle(ObstacleKind.CLOSED_WATCH, f"{name} on node {node} is down")
    if node in plane.cut:
        return Obstacle(ObstacleKind.CLOSED_WATCH, f"node {node} cannot reach the API server")
    if not has_obstacles(plane):
        return _lost_quorum(plane)
    obstacle = server_obstacle(plane, plane.connections[name])
    if obstacle is None or obstacle.kind is ObstacleKind.WEBHOOK:
        obstacle = watch_obstacle(plane, name)
    return obstacle and evolve(obstacle, components=(name,))


def _lost_quorum(plane: ControlPlane) -> Obstacle | None:
    from wavetank.model.cluster.etcd_health import commit_obstacle, has_quorum  # slow to import

    return None if has_quorum(plane) else commit_obstacle(plane)


def explain_obstacles(history: History, obstacles: Sequence[Obstacle]) -> list[Cause]:
    """Return the causes of the obstacles in a history's last state, the root of each first."""
    chains = (_find_roots(history, e) or explain_by_sentence(history, e) for e in obstacles)
    return list(dict.fromkeys(cause for chain in chains for cause in chain))


def _find_roots(history: History, obstacle: Obstacle) -> list[Cause]:
    kind = obstacle.kind
    if kind is ObstacleKind.WEBHOOK:
        return explain_blocking_webhook(history, obstacle.text)
    if kind is ObstacleKind.STALE_CACHE:
        return explain_restore(history, set())
    if kind is ObstacleKind.PROCESS_DOWN:
        return explain_crashed_component(history)
    if kind is ObstacleKind.OUT_OF_ROTATION:
        return explain_stopped_server(history, obstacle.server)
    if kind is ObstacleKind.NO_LEASE_HOLDER:
        return explain_stall(history, obstacle.components)
    if kind not in SERVER_OBSTACLES:
        return []
    causes = explain_stall(history, obstacle.components)
    for server in [obstacle.server] if obstacle.server else history.plane.servers:
        causes = causes or explain_server(history, server)
    return causes
