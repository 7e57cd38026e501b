"""Propagation delay of endpoint changes (``KubeConfig.endpoint_lag``).

The processes that route traffic receive each watch event only once it is that many seconds old. The
delay is part of the model, so every driver observes it, and its end is a timer like any other. A
relist is not delayed.

An event's age is recorded only when time passes while it is undelivered. Other writes, and time in
which no endpoint changes, leave ``ControlPlane.propagating`` empty.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.apiserver.watch_cache import WatchCacheEvent
from wavetank.model.cluster.cluster import ControlPlane, Propagation
from wavetank.model.cluster.request_cache import ROUTING_STREAMS
from wavetank.model.evolve import evolve
from wavetank.model.semantic_types import Moment, ProcessName, Revision
from wavetank.model.services.cluster_dns import CLUSTER_DNS
from wavetank.model.services.ingress import INGRESS_CONTROLLER
from wavetank.model.services.proxy import KUBE_PROXY_PREFIX

DEFAULT_ENDPOINT_LAG = 2
"""The lag, in seconds, that is assumed for a cluster about which nothing else is known."""

LAGGING_PROCESS_PREFIXES = (KUBE_PROXY_PREFIX, CLUSTER_DNS.name, INGRESS_CONTROLLER.name)
"""The name prefixes of the processes that route traffic."""


def is_lagging(plane: ControlPlane, process: ProcessName) -> bool:
    """Return whether the process receives its events late."""
    return bool(plane.config.endpoint_lag) and process.startswith(LAGGING_PROCESS_PREFIXES)


def has_deliverable_event(plane: ControlPlane, process: ProcessName, stream: str) -> bool:
    """Return whether the informer has a next event that is not still propagating."""
    change = plane.next_change(process, stream)
    if change is None or not is_lagging(plane, process):
        return change is not None
    return _arrival_time(plane, change.resource_version) <= plane.clock


def propagation_delays(plane: ControlPlane) -> Iterator[int]:
    """Yield the seconds until the next event of each lagging informer arrives; 0 if it has."""
    for events in _undelivered_events(plane):
        yield max(_arrival_time(plane, events[0].resource_version) - plane.clock, 0)


def record_propagation(plane: ControlPlane) -> ControlPlane:
    """Record when the undelivered events will arrive. Call this just before time passes."""
    newest = max((events[-1].resource_version for events in _undelivered_events(plane)), default=0)
    if not newest:
        return evolve(plane, propagating=()) if plane.propagating else plane
    # The latest batch that has arrived stands for all earlier ones.
    arrived = sum(each.arrives <= plane.clock for each in plane.propagating)
    batches = plane.propagating[max(arrived - 1, 0) :]
    if not batches or batches[-1].revision < newest:
        batches += (Propagation(newest, _arrival_time(plane, newest)),)
    return evolve(plane, propagating=batches)


def _arrival_time(plane: ControlPlane, revision: Revision) -> Moment:
    for batch in plane.propagating:
        if revision <= batch.revision:
            return batch.arrives
    return plane.clock + (plane.config.endpoint_lag or 0)


def _undelivered_events(plane: ControlPlane) -> Iterator[tuple[WatchCacheEvent, ...]]:
    """Yield the undelivered events of each lagging informer that has any."""
    for stream in ROUTING_STREAMS if plane.config.endpoint_lag else ():
        for process in plane.informers.get(stream, ()):
            if is_lagging(plane, process) and plane.next_change(process, stream) is not None:
                cache = plane.cache_for(process)
                assert cache is not None
                yield cache.pending(stream, plane.informers[stream][process].position)
