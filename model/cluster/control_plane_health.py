"""Whether a control plane can store a write now, and whether its controllers can reconcile.

Each query returns the obstacle in words, or "" if there is none. It needs no pending request or
work, so it also answers for an idle cluster. A client is assumed to retry: one working API server
in the rotation is enough, and so is one working etcd member behind it.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api.config import ConfigMap
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.api.webhooks import (
    MutatingWebhookConfiguration,
    ValidatingWebhookConfiguration,
)
from wavetank.model.apiserver.atomic_runner import HandlerProgress, run_until_next_write
from wavetank.model.apiserver.requests import Create
from wavetank.model.apiserver.server import start_handler
from wavetank.model.apiserver.watch_cache import WatchCache, init_watch_cache
from wavetank.model.cluster.api_client import API_CLIENT_PREFIX
from wavetank.model.cluster.balancer import servers_in_rotation
from wavetank.model.cluster.cluster import CLIENTS_PROCESS, KUBECTL, ControlPlane
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX, component_name_of
from wavetank.model.cluster.endpoint_lag import LAGGING_PROCESS_PREFIXES
from wavetank.model.cluster.hosts import (
    balanced_servers,
    is_removed,
    is_timed,
    topology_of,
    why_host_not_running,
)
from wavetank.model.cluster.request_deadlines import MAX_WRITE_SECONDS
from wavetank.model.cluster.webhook_delays import admission_seconds, with_hanging_webhooks
from wavetank.model.etcd.mvcc import Store
from wavetank.model.grouping import group_by, group_pairs
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.program import FinishedProgram
from wavetank.model.semantic_types import ProcessName

_PROBE_METADATA = ObjectMeta("wavetank-probe", "default")

CLIENT_WRITE = Create(ConfigMap(_PROBE_METADATA))
"""The write that stands for those of outside clients."""

CONTROLLER_WRITE = Create(
    Pod(_PROBE_METADATA, PodSpec(containers=(Container(name="probe", image="probe"),)))
)
"""The write that stands for those of controllers."""

_OTHER_PROCESS_PREFIXES = (KUBELET_PREFIX, API_CLIENT_PREFIX, *LAGGING_PROCESS_PREFIXES)
_WEBHOOK_KINDS = (MutatingWebhookConfiguration.kind, ValidatingWebhookConfiguration.kind)


@memoize_last_call
def why_writes_fail(plane: ControlPlane) -> str:
    """Return why no API server in the balancer's rotation can store a new ConfigMap, or ""."""
    balanced = balanced_servers(plane)
    # A balancer that has dropped every server tries them all.
    rotation = (servers_in_rotation(plane) if is_timed(plane) else ()) or balanced
    reasons = []
    for server in rotation:
        if not (reason := _why_server_cannot_write(plane, server, CLIENT_WRITE)):
            return ""
        reasons.append(reason)
    for server in balanced:
        if server not in rotation and not is_removed(plane, plane.host_of(server)):
            reasons.append(f"the balancer has dropped {server}")
    return "; ".join(dict.fromkeys(reasons))


@memoize_last_call
def why_controllers_stall(plane: ControlPlane) -> str:
    """Return which controllers have no leader that can read fresh state and write, or ""."""
    write_obstacles: dict[str, str] = {}

    def obstacle(process: ProcessName) -> str:
        server = plane.connections[process]
        if server not in write_obstacles:
            write_obstacles[server] = _why_server_cannot_write(plane, server, CONTROLLER_WRITE)
        return write_obstacles[server] or _why_stale(plane, process)

    stalled = []
    for component, replicas in group_by(_controller_processes(plane), component_name_of).items():
        leaders = [ProcessName(each) for each in plane.controller_leaders(component)]
        reasons = [obstacle(each) for each in leaders]
        if not leaders:
            has_election = plane.processes[replicas[0]].candidacy is not None
            reason = "no replica holds the Lease" if has_election else "the process is down"
            stalled.append((reason, component))
        elif all(reasons):
            stalled.append((reasons[0], component))
    return "; ".join(f"{why} ({', '.join(names)})" for why, names in group_pairs(stalled).items())


def _controller_processes(plane: ControlPlane) -> Iterator[ProcessName]:
    """Yield the replicas of the scheduler and of the controllers, including the user's."""
    for name in plane.names:
        if name not in (KUBECTL, CLIENTS_PROCESS) and not name.startswith(_OTHER_PROCESS_PREFIXES):
            yield name


def _why_server_cannot_write(plane: ControlPlane, server: str, request: Create) -> str:
    cache = plane.servers[server].cache
    if reason := why_host_not_running(plane, plane.host_of(server)):
        return reason
    if plane.etcd is not None:
        from wavetank.model.cluster.etcd_health import why_etcd_cannot_store  # slow to import

        # An API server cannot start without etcd, so that obstacle comes first.
        if reason := why_etcd_cannot_store(plane, server, request.obj):
            return reason
    if cache is None:
        return f"API server {server} is down"
    return _why_webhooks_block(plane, cache, request)


def _why_webhooks_block(plane: ControlPlane, cache: WatchCache, request: Create) -> str:
    """Try the request as far as its write. A policy or a quota that rejects it is no outage."""
    if not any(map(cache.objects.get, _WEBHOOK_KINDS)):
        return ""
    handler = with_hanging_webhooks(plane, start_handler(request, plane.clock, cache))
    trial = run_until_next_write(plane.store, cache, HandlerProgress(handler, plane.mint)).running
    if isinstance(trial, FinishedProgram) and 'webhook "' in trial.result.message:
        return f"a new {request.obj.kind} is rejected: {trial.result.message}"
    if not is_timed(plane):
        return ""
    seconds = admission_seconds(plane, cache, handler)
    if seconds < min(topology_of(plane).request_timeout, MAX_WRITE_SECONDS):
        return ""
    return f"a new {request.obj.kind} times out, because its webhooks take {seconds} s"


def _why_stale(plane: ControlPlane, process: ProcessName) -> str:
    """Return why a process's informers will not show etcd's state. Being behind is no obstacle."""
    server, revision = plane.server_of(process), plane.store.revision
    assert server.cache is not None
    if server.name in plane.stalled or server.is_initializing:
        return f"API server {server.name} gets no events from etcd"
    if plane.etcd is not None:
        from wavetank.model.cluster.etcd_endpoints import working_endpoints  # slow to import

        if server.member not in working_endpoints(plane, server.name):
            return f"API server {server.name} watches etcd member {server.member}, which is silent"
    for stream, informers in plane.informers.items():
        if (informer := informers.get(process)) is None:
            continue
        if max(informer.position, server.cache.revision) > revision:
            return f"the caches are ahead of etcd, which is at revision {revision}"
        if not plane.is_watching(process, stream):
            return f"the watch of {stream} is closed"
        is_synced = plane.synced(process, stream) == revision
        if is_synced and informer.objects.objects != _fresh_cache(plane.store).list(stream):
            return f"the cache of {stream} differs from etcd, and no event will correct it"
    return ""


@memoize_last_call
def _fresh_cache(store: Store) -> WatchCache:
    return init_watch_cache(store.revision, store.keys.values())
