"""When a client that keeps its connection leaves its API server.

A client has one HTTP/2 connection for all its requests and watches. Failed requests do not end it:
after a failed heartbeat, a kubelet closes only idle connections (``cmd/kubelet/app/server.go``).
It ends when either side stops, when the endpoint closes it, or when pings get no answer. The client
then retries until an API server accepts it, and never moves back.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api.coordination import NODE_LEASE_NAMESPACE, Lease
from wavetank.model.cluster.balancer import is_ready
from wavetank.model.cluster.cluster import ClusterTransition, ControlPlane
from wavetank.model.cluster.control_plane_config import VIRTUAL_IP
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX, ControllerRegistry
from wavetank.model.cluster.hosts import (
    infrastructure_of,
    planned_stop_of,
    topology_of,
    with_infrastructure,
)
from wavetank.model.cluster.infrastructure import PAUSE, POWER_LOSS
from wavetank.model.cluster.restarts import restarts_of
from wavetank.model.cluster.routes import (
    Route,
    available_servers,
    has_routes,
    keeps_connection,
    route_of,
    server_in_turn,
    servers_in_rotation,
)
from wavetank.model.cluster.servers import move_process
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Observation, Transition
from wavetank.model.kubelet.kubelet import HEARTBEAT_SECONDS
from wavetank.model.semantic_types import Moment, ProcessName
from wavetank.model.values import frozen

PING_TIMEOUT_SECONDS = 45
"""The seconds after its last received frame at which a client closes its connection: 30 until the
ping, and 15 for its answer (``k8s.io/apimachinery/pkg/util/net``).
"""


@frozen
class ClientReconnected(Observation):
    """A ``process`` has lost its connection to the API server ``left``, and now uses ``server``."""

    process: ProcessName
    left: str
    server: str

    def sentence(self) -> str:
        return f"{self.process} leaves API server {self.left}, and connects to {self.server}"


def _silent_since(plane: ControlPlane, server: str) -> Moment | None:
    """Return since when an API server's host has sent nothing, not even a reset, or None."""
    host = plane.host_of(server)
    if stop := planned_stop_of(plane, host):
        return stop.since
    outages = infrastructure_of(plane).outages
    return outages.get((POWER_LOSS, host), outages.get((PAUSE, host)))


def _last_frame_time(plane: ControlPlane, client: ProcessName, silent_since: Moment) -> Moment:
    """Return when a client last received data. For a kubelet, that is its last heartbeat."""
    if not client.startswith(KUBELET_PREFIX):
        return silent_since
    lease = plane.object(Lease, f"{NODE_LEASE_NAMESPACE}/{client.removeprefix(KUBELET_PREFIX)}")
    renewed = 0 if lease is None else lease.spec.renew_time - plane.processes[client].skew
    # An older Lease means that heartbeats were skipped, or were answered with errors.
    return min(max(renewed, silent_since - HEARTBEAT_SECONDS), silent_since)


def _is_closed_by_endpoint(plane: ControlPlane, client: ProcessName) -> bool:
    topology = topology_of(plane)
    if not topology.closes_connections and topology.endpoint != VIRTUAL_IP:
        return False
    is_dropped = plane.connections[client] not in servers_in_rotation(plane)
    return is_dropped and route_of(plane, client) is Route.ENDPOINT


def _is_server_unavailable(plane: ControlPlane, client: ProcessName) -> bool:
    return plane.connections[client] not in available_servers(plane, route_of(plane, client))


def _connection_end(plane: ControlPlane, client: ProcessName) -> Moment | None:
    """Return when a client needs a new connection if nothing changes, or None for never."""
    if _is_closed_by_endpoint(plane, client):
        return plane.clock
    if not plane.processes[client].up and _is_server_unavailable(plane, client):
        return plane.clock
    server = plane.connections[client]
    silent_since = _silent_since(plane, server)
    if silent_since is not None:
        return _last_frame_time(plane, client, silent_since) + PING_TIMEOUT_SECONDS
    if client not in infrastructure_of(plane).disconnected:
        return None
    # An API server that has failed its liveness probe keeps its watches until it is killed.
    return restarts_of(plane, server).killed_at or plane.clock


def _reconnection_times(plane: ControlPlane) -> Iterator[tuple[ProcessName, Moment]]:
    """Yield the clients whose connections end and that can get another, each with the time."""
    if not has_routes(plane) or len(plane.servers) == 1:
        return
    for name in plane.names:
        end = _connection_end(plane, name) if keeps_connection(plane, name) else None
        if end is not None and available_servers(plane, route_of(plane, name)):
            yield name, end


def reconnection_delays(plane: ControlPlane) -> Iterator[int]:
    """Yield the seconds until each client reconnects. That takes at least one."""
    for _, end in _reconnection_times(plane):
        yield max(end - plane.clock, 1)


def reconnect_due_clients(registry: ControllerRegistry, plane: ControlPlane) -> ClusterTransition:
    """Give a new connection to each client whose old one has ended."""
    done = Transition(plane)
    for name, end in _reconnection_times(plane):
        if end <= plane.clock:
            done = _reconnect(registry, done.state, name).preceded_by(*done.observed)
    return done


def connect_on_start(
    registry: ControllerRegistry, plane: ControlPlane, process: ProcessName
) -> ClusterTransition:
    """Move a process that is about to restart, if a new connection cannot get its old server."""
    if keeps_connection(plane, process) and _is_server_unavailable(plane, process):
        return _reconnect(registry, plane, process)
    return Transition(plane)


def _reconnect(
    registry: ControllerRegistry, plane: ControlPlane, client: ProcessName
) -> ClusterTransition:
    servers = available_servers(plane, route_of(plane, client))
    if not servers:
        return Transition(plane)
    waiting = tuple(each for each in infrastructure_of(plane).disconnected if each != client)
    plane = with_infrastructure(plane, disconnected=waiting)
    left = plane.connections[client]
    # The client tries again before a real API server could have restarted.
    others = [each for each in servers if each != left]
    if not others:
        return Transition(plane)
    server = server_in_turn(plane, client, others)
    moved = move_process(registry, plane, client, server)
    return Transition(moved, (ClientReconnected(client, left, server),))


def record_unready_servers(plane: ControlPlane) -> ControlPlane:
    """Time the API servers that cannot renew their place in the ``kubernetes`` Service."""
    infrastructure = infrastructure_of(plane)
    if not infrastructure.pod_controllers:
        return plane
    unready = (name for name in plane.servers if not is_ready(plane, name))
    since = {name: infrastructure.unready_since.get(name, plane.clock) for name in unready}
    return with_infrastructure(plane, unready_since=FrozenMap(since))
