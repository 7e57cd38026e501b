"""Which API servers a client can connect to, and which of them it gets.

As under kubeadm, kubectl, kubelets and kube-proxy use the control-plane endpoint, and a kubelet on
a control-plane host uses only that host's API server. A user's controller runs in a pod, and uses
the ``kubernetes`` Service. ``reconnections.py`` says when a client needs a new connection.
"""

from __future__ import annotations

from enum import Enum
from itertools import takewhile

from wavetank.model.cluster.api_client import is_api_client
from wavetank.model.cluster.cluster import CLIENTS_PROCESS, KUBECTL, ControlPlane
from wavetank.model.cluster.control_plane_config import (
    ALL_CLIENTS,
    BALANCER,
    FIXED_HOST,
    PORT,
    VIRTUAL_IP,
    ControlPlaneConfig,
)
from wavetank.model.cluster.controller_registry import (
    KUBELET_PREFIX,
    component_name_of,
    replica_index_of,
)
from wavetank.model.cluster.hosts import (
    balanced_servers,
    infrastructure_of,
    topology_of,
    why_host_not_running,
    with_infrastructure,
)
from wavetank.model.cluster.obstacles import Obstacle, ObstacleKind
from wavetank.model.semantic_types import ProcessName
from wavetank.model.services.proxy import KUBE_PROXY_PREFIX

OUTSIDE_CLIENTS = (KUBECTL, CLIENTS_PROCESS)
"""The processes that make a new connection for each command."""

_CLOSE_CONNECTIONS = (
    "let the balancer close the connections to an API server that it drops "
    "(closes_connections=True, or on-marked-down shutdown-sessions in HAProxy)"
)

SERVICE_REMOVAL_SECONDS = 25
"""The seconds until the ``kubernetes`` Service loses an API server that cannot write to etcd.

Its lease lasts 15 seconds, and the other API servers look every 10 (``reconcilers/lease.go``).
"""


class Route(Enum):
    """The way in which a client reaches the API servers."""

    DIRECT = "it knows only one API server"
    ENDPOINT = "the control-plane endpoint"
    SERVICE = "the kubernetes Service"


def has_routes(plane: ControlPlane) -> bool:
    """Return whether clients keep their connections. They did not in traces before format 11."""
    return plane.infrastructure is not None and plane.config.precise_outages


def route_of(plane: ControlPlane, process: ProcessName) -> Route:
    """Return how a process reaches the API servers."""
    if plane.host_of(process) or is_api_client(process) or _local_server(plane, process):
        return Route.DIRECT
    is_in_pod = component_name_of(process) in infrastructure_of(plane).pod_controllers
    return Route.SERVICE if is_in_pod else Route.ENDPOINT


def _local_server(plane: ControlPlane, process: ProcessName) -> str | None:
    """Return the API server beside a kubelet, if its node is a host of the control plane."""
    if not process.startswith(KUBELET_PREFIX):
        return None
    node = process.removeprefix(KUBELET_PREFIX)
    return next((each for each in plane.servers if plane.host_of(each) == node), None)


def keeps_connection(plane: ControlPlane, process: ProcessName) -> bool:
    """Return whether a process keeps one connection, and may get another server with the next."""
    if not has_routes(plane) or process in OUTSIDE_CLIENTS:
        return False
    return route_of(plane, process) is not Route.DIRECT


def servers_in_rotation(plane: ControlPlane) -> tuple[str, ...]:
    """Return the API servers to which the control-plane endpoint sends new connections."""
    topology = topology_of(plane)
    servers = balanced_servers(plane)
    passing = tuple(name for name in servers if name not in infrastructure_of(plane).dropped)
    if topology.endpoint == BALANCER:
        return passing
    preferred = servers[topology.endpoint_position]
    if topology.endpoint == FIXED_HOST:
        return (preferred,)
    # A failed check only lowers a host's priority, so any host with power may hold the address.
    powered = [name for name in servers if not plane.is_powered_off(plane.host_of(name))]
    candidates = passing or powered or servers
    return (preferred if preferred in candidates else candidates[0],)


def _servers_of_service(plane: ControlPlane) -> tuple[str, ...]:
    """Return the endpoints of the ``kubernetes`` Service. Its last ones are never removed."""
    unready_since = infrastructure_of(plane).unready_since
    servers = balanced_servers(plane)
    listed = tuple(
        name
        for name in servers
        if plane.clock < unready_since.get(name, plane.clock) + SERVICE_REMOVAL_SECONDS
    )
    return listed or servers


def available_servers(plane: ControlPlane, route: Route) -> list[str]:
    """Return the API servers that a client can get if it retries until one accepts it."""
    if route is Route.DIRECT:
        return []
    offered = servers_in_rotation(plane) if route is Route.ENDPOINT else _servers_of_service(plane)
    running = (name for name in offered if not why_host_not_running(plane, plane.host_of(name)))
    return [name for name in running if plane.servers[name].cache is not None]


def server_in_turn(plane: ControlPlane, process: ProcessName, servers: list[str]) -> str:
    """Return a process's share of these servers. Successive nodes or replicas differ."""
    if len(servers) == 1 or route_of(plane, process) is Route.SERVICE:
        return servers[replica_index_of(process) % len(servers)]
    earlier = takewhile(lambda name: name != process, plane.names)
    turn = sum(_takes_turn(plane, name) for name in earlier)
    return servers[turn % len(servers)]


def _takes_turn(plane: ControlPlane, process: ProcessName) -> bool:
    # The processes that lie between the kubelets of successive workers take no turn.
    return not process.startswith(KUBE_PROXY_PREFIX) and _local_server(plane, process) is None


def first_server(plane: ControlPlane, process: ProcessName, node: str) -> str:
    """Return the API server of a new client. ``node`` is the node that it serves, or ""."""
    if local := _local_server(plane, process):
        return local
    servers = available_servers(plane, route_of(plane, process))
    routes = topology_of(plane).routes
    stated = routes.get(node) or routes.get(ALL_CLIENTS)
    for server in servers:
        if stated in (server, plane.host_of(server)):
            return server
    return server_in_turn(plane, process, servers or [*balanced_servers(plane)])


def with_closed_connections(plane: ControlPlane, server: str) -> ControlPlane:
    """Record that the connections to an API server have ended, because it has stopped."""
    if not has_routes(plane) or len(plane.servers) == 1:
        return plane
    clients = (name for name in plane.names if plane.connections[name] == server)
    closed = {name for name in clients if keeps_connection(plane, name)}
    closed.update(infrastructure_of(plane).disconnected)
    return with_infrastructure(plane, disconnected=tuple(sorted(closed)))


def endpoint_obstacle(plane: ControlPlane) -> Obstacle | None:
    """Return why new clients cannot get past the endpoint's only API server, or None."""
    topology = topology_of(plane)
    if topology.endpoint == BALANCER or len(plane.servers) == 1:
        return None
    (server,) = servers_in_rotation(plane)
    host = plane.host_of(server)
    text = f"host {host} holds the virtual IP"
    remedy = ""
    if topology.endpoint == FIXED_HOST:
        text = f"the control-plane endpoint is host {host} alone"
        remedy = "put a load balancer or a virtual IP in front of the API servers"
    elif topology.health_check == PORT and plane.servers[server].cache is not None:
        text += ", whose check tests only the port"
        remedy = "check the readiness of the API servers"
    return Obstacle(ObstacleKind.ROUTE, text, server, host, remedy=remedy)


def route_obstacle(plane: ControlPlane, process: ProcessName) -> Obstacle | None:
    """Return why a client does not leave its API server if that fails, or None."""
    if not has_routes(plane):
        return None
    server = plane.connections[process]
    if _local_server(plane, process):
        text = f"{process} uses only API server {server}, on its own host"
        return Obstacle(ObstacleKind.ROUTE, text, server)
    if not keeps_connection(plane, process):
        return None
    route = route_of(plane, process)
    if route is Route.ENDPOINT and (obstacle := endpoint_obstacle(plane)):
        return obstacle
    if not set(available_servers(plane, route)) - {server}:
        return None
    text = f"{process} keeps its connection to API server {server}"
    if route is Route.SERVICE:
        return Obstacle(ObstacleKind.ROUTE, f"{text}, through the kubernetes Service", server)
    topology = topology_of(plane)
    remedy = "" if topology.closes_connections else _CLOSE_CONNECTIONS
    if topology.health_check == PORT:
        text += ", and the balancer checks only the port"
        remedy = "let the balancer check readiness, and close the connections to a dropped server"
    return Obstacle(ObstacleKind.ROUTE, text, server, remedy=remedy)


def describe_endpoint(topology: ControlPlaneConfig) -> str:
    """Return how clients reach the API servers, and where they start, as a pass states it."""
    checks = "only the port" if topology.health_check == PORT else "readiness"
    if topology.endpoint != BALANCER:
        host = topology.hosts[topology.endpoint_position].name
        if topology.endpoint == VIRTUAL_IP:
            return f"a virtual IP that prefers {host} and checks {checks}"
        return f"host {host} alone as the endpoint"
    connections = "closes" if topology.closes_connections else "keeps"
    balancer = f"a balancer that checks {checks} and {connections} open connections"
    if set(topology.routes) == {ALL_CLIENTS}:
        return f"{balancer}, with all clients on {topology.routes[ALL_CLIENTS]} at the start"
    if topology.routes:
        return f"{balancer}, with the kubelets placed by `routes` at the start"
    return f"{balancer}, with the kubelets spread evenly at the start (`routes` sets others)"
