"""The health checks of API servers: the balancer's, the kubelet's and the watch cache's own.

Each check acts when its condition has held for a fixed time. The times are those of a recorded
kubeadm control plane (``docs/conformance.md``), behind a balancer with HAProxy's defaults: a check
every 2 seconds, out after three failures and back after two passes.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.cluster.api_client import is_api_client
from wavetank.model.cluster.cluster import KUBECTL, ClusterTransition, ControlPlane
from wavetank.model.cluster.controller_registry import ControllerRegistry
from wavetank.model.cluster.hosts import (
    balanced_servers,
    infrastructure_of,
    why_host_not_running,
    with_infrastructure,
)
from wavetank.model.cluster.servers import close_client_watches, move_process, stop_api_server
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Observation, Transition
from wavetank.model.values import frozen

REFUSES = "refuses connections"
UNREADY = "is not ready"
READY = "is ready"
UNHEALTHY = "fails its liveness probe"
LEADERLESS = "has no etcd leader"

SECONDS_BY_CONDITION = {
    REFUSES: 5,
    # Each check also waits for its own timeout.
    UNREADY: 16,
    READY: 4,
    # Eight probes in 80 seconds, and then a graceful shutdown that waits for hanging requests.
    UNHEALTHY: 97,
    # etcd ends a watch after three election timeouts, and the watch cache retries for 30 seconds.
    LEADERLESS: 34,
}

_CONSEQUENCES = {
    REFUSES: "the balancer drops it",
    UNREADY: "the balancer drops it",
    READY: "the balancer takes it back",
    UNHEALTHY: "it is restarted",
    LEADERLESS: "its watch cache ends all watches",
}


@frozen
class HealthCheckActed(Observation):
    """A health check has acted, because the API ``server`` has been in this ``condition``."""

    server: str
    condition: str

    def sentence(self) -> str:
        return f"API server {self.server} {self.condition}, so {_CONSEQUENCES[self.condition]}"


def is_ready(plane: ControlPlane, server: str) -> bool:
    """Return whether an API server passes ``/readyz``, which reads from etcd but writes nothing."""
    if not _is_running(plane, server):
        return False
    if plane.etcd is None:
        return True
    from wavetank.model.cluster.etcd_endpoints import working_endpoints  # slow to import

    return bool(working_endpoints(plane, server))


def _is_running(plane: ControlPlane, server: str) -> bool:
    is_up = plane.servers[server].cache is not None
    return is_up and why_host_not_running(plane, plane.host_of(server)) is None


def servers_in_rotation(plane: ControlPlane) -> tuple[str, ...]:
    """Return the API servers to which the balancer sends new connections."""
    dropped = infrastructure_of(plane).dropped
    return tuple(name for name in balanced_servers(plane) if name not in dropped)


def _present_conditions(plane: ControlPlane) -> Iterator[tuple[str, str]]:
    """Yield each condition that a health check is timing now, with its API server."""
    dropped = infrastructure_of(plane).dropped
    for name, server in plane.servers.items():
        if is_ready(plane, name):
            if name in dropped:
                yield READY, name
            continue
        host = plane.host_of(name)
        if name not in dropped:
            yield UNREADY, name
            if server.cache is None and why_host_not_running(plane, host) is None:
                yield REFUSES, name
        if _is_running(plane, name):
            from wavetank.model.cluster.etcd_endpoints import sees_only_leaderless_members

            if host:
                yield UNHEALTHY, name
            if not server.is_initializing and sees_only_leaderless_members(plane, name):
                yield LEADERLESS, name


def _condition_starts(plane: ControlPlane) -> dict[tuple[str, str], int]:
    since = infrastructure_of(plane).since
    return {each: since.get(each, plane.clock) for each in _present_conditions(plane)}


def api_server_check_delays(plane: ControlPlane) -> Iterator[int]:
    """Yield the seconds until each health check acts, if nothing changes."""
    for (condition, _), start in _condition_starts(plane).items():
        yield start + SECONDS_BY_CONDITION[condition] - plane.clock


def record_conditions(plane: ControlPlane) -> ControlPlane:
    """Begin to time the conditions that hold now, and forget the others. Call it as time passes."""
    since: FrozenMap[tuple[str, str], int] = FrozenMap(_condition_starts(plane))
    if since == infrastructure_of(plane).since:
        return plane
    return with_infrastructure(plane, since=since)


def run_due_checks(registry: ControllerRegistry, plane: ControlPlane) -> ClusterTransition:
    """Act on each condition that has lasted long enough, and move the balancer's clients."""
    observed: list[Observation] = []
    for (condition, server), start in infrastructure_of(plane).since.items():
        if start + SECONDS_BY_CONDITION[condition] <= plane.clock:
            done = _act_on(registry, plane, condition, server)
            since = infrastructure_of(done.state).since.discard((condition, server))
            plane = with_infrastructure(done.state, since=since)
            observed += [HealthCheckActed(server, condition), *done.observed]
    return Transition(_rebalance(registry, plane), tuple(observed))


def _act_on(
    registry: ControllerRegistry, plane: ControlPlane, condition: str, server: str
) -> ClusterTransition:
    if condition == UNHEALTHY:
        return stop_api_server(registry, plane, server)
    if condition == LEADERLESS:
        plane = plane.with_api_server(evolve(plane.servers[server], is_initializing=True))
        return Transition(close_client_watches(registry, plane, server))
    dropped = {*infrastructure_of(plane).dropped, server}
    if condition == READY:
        dropped.remove(server)
    return Transition(with_infrastructure(plane, dropped=tuple(sorted(dropped))))


def _rebalance(registry: ControllerRegistry, plane: ControlPlane) -> ControlPlane:
    """Move the clients of dropped API servers to the others. kubectl first awaits its responses."""
    dropped = infrastructure_of(plane).dropped
    rotation = servers_in_rotation(plane)
    if not dropped or not rotation:
        return plane
    for index, name in enumerate(plane.names):
        if plane.connections[name] not in dropped or plane.host_of(name) or is_api_client(name):
            continue
        if name == KUBECTL and any(key[0] == name for key in plane.server_of(name).handling):
            continue
        plane = move_process(registry, plane, name, rotation[index % len(rotation)])
    return plane
