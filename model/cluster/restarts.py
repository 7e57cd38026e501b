"""The exits and restarts of API servers, controllers and schedulers, which are static pods.

The kubelet of a host restarts them with the back-off of any container (``kubelet/containers.py``).
A process that a fault has stopped stays down until it is repaired, and that is not an exit. A host
that starts has no back-off, because its kubelet has forgotten it.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX, component_name_of
from wavetank.model.cluster.hosts import (
    infrastructure_of,
    why_host_not_running,
    with_infrastructure,
)
from wavetank.model.cluster.infrastructure import Restarts
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.containers import next_back_off, remaining_backoff_seconds
from wavetank.model.semantic_types import Moment, ProcessName

ETCD_WAIT_SECONDS = 20
"""Seconds after its start at which an API server exits if it reaches no member, as recorded."""

QUORUM_WAIT_SECONDS = 62
"""The same if it reaches only members without a quorum, so that a post-start hook times out."""

SHUTDOWN_SECONDS = 14
"""Seconds from when an API server that has failed its liveness probe stops serving, until SIGKILL.

Its hanging requests use up the grace period. Recordings have the exit 104 to 112 s after the fault.
"""

PROBE_PERIOD_SECONDS = 10
STARTUP_FAILURE_THRESHOLD = 24
"""kubeadm's startup probe. The kubelet counts its failures across restarts (prober/worker.go)."""

_NO_RESTARTS = Restarts()


def has_back_off(plane: ControlPlane, name: str) -> bool:
    """Return whether an API server or a process is restarted with a back-off."""
    is_modelled = plane.config.precise_outages and plane.infrastructure is not None
    return is_modelled and bool(plane.host_of(name))


def _container_of(plane: ControlPlane, name: str) -> tuple[str, str]:
    """Return the host and the component. The two replicas on a sole host are one container."""
    return plane.host_of(name), component_name_of(ProcessName(name))


def restarts_of(plane: ControlPlane, name: str) -> Restarts:
    """Return what its host's kubelet knows about the restarts of an API server or a process."""
    if plane.infrastructure is None or not plane.infrastructure.restarts:
        return _NO_RESTARTS
    return plane.infrastructure.restarts.get(_container_of(plane, name), _NO_RESTARTS)


def _with_restarts(plane: ControlPlane, name: str, restarts: Restarts) -> ControlPlane:
    if not has_back_off(plane, name) or restarts == restarts_of(plane, name):
        return plane
    updated = infrastructure_of(plane).restarts.set(_container_of(plane, name), restarts)
    return with_infrastructure(plane, restarts=updated)


def _seconds_left(restarts: Restarts, now: Moment) -> int:
    if restarts.killed_at is not None:
        return max(restarts.killed_at - now, 0)
    if restarts.exited_at is None:
        return 0
    return remaining_backoff_seconds(restarts.back_off, restarts.exited_at, now)


def back_off_end(plane: ControlPlane, name: str) -> Moment | None:
    """Return when the back-off of an API server or a process ends, or None if it is in none."""
    seconds = _seconds_left(restarts_of(plane, name), plane.clock)
    return plane.clock + seconds if seconds else None


def why_backing_off(plane: ControlPlane, name: str) -> str | None:
    """Return that an API server or a process is in its back-off, or None."""
    if back_off_end(plane, name) is None:
        return None
    if restarts_of(plane, name).killed_at is not None:
        return f"{name} has failed its liveness probe, and is shutting down"
    return f"{name} is in its restart back-off"


def record_exit(plane: ControlPlane, name: str, at: Moment) -> ControlPlane:
    """Record that an API server or a process exits ``at`` that time."""
    restarts = restarts_of(plane, name)
    # After a failed probe, the back-off counts from the exit before (``back_off_start``).
    exited_at = restarts.exited_before or at
    exited = Restarts(restarts.back_off, exited_at, failed_probes=restarts.failed_probes)
    return _with_restarts(plane, name, exited)


def record_failed_probe(plane: ControlPlane, server: str) -> ControlPlane:
    """Record that an API server stops serving because of its liveness probe.

    As for any container, the sync that kills it also restarts it, and adds no back-off.
    """
    back_off = restarts_of(plane, server).back_off
    killed = Restarts(back_off, killed_at=plane.clock + SHUTDOWN_SECONDS)
    return _with_restarts(plane, server, killed)


def record_start(plane: ControlPlane, name: str, *, waits: int = 0) -> ControlPlane:
    """Record that an API server or a process starts now, or that etcd has arrived for it.

    An API server that cannot read from etcd ``waits`` that many seconds, and then exits.
    """
    restarts = restarts_of(plane, name)
    back_off = restarts.back_off
    if restarts.exited_at is not None:
        back_off = next_back_off(back_off, restarts.exited_at, plane.clock)
    if not waits:
        return _with_restarts(plane, name, Restarts(back_off))
    # The first period is the probe's initial delay.
    failures = restarts.failed_probes + waits // PROBE_PERIOD_SECONDS - 1
    if failures < STARTUP_FAILURE_THRESHOLD:
        started = Restarts(back_off, exits_at=plane.clock + waits, failed_probes=failures)
    else:
        periods = STARTUP_FAILURE_THRESHOLD - restarts.failed_probes + 1
        exits_at = plane.clock + periods * PROBE_PERIOD_SECONDS
        started = Restarts(back_off, exits_at=exits_at, exited_before=restarts.exited_at)
    return _with_restarts(plane, name, started)


def exit_servers_without_etcd(plane: ControlPlane) -> ControlPlane:
    """End each API server that has started, and has waited too long for etcd."""
    for (host, name), restarts in infrastructure_of(plane).restarts.items():
        is_due = restarts.exits_at is not None and restarts.exits_at <= plane.clock
        if is_due and why_host_not_running(plane, host) is None:
            plane = record_exit(plane, name, restarts.exits_at or 0)
    return plane


def forget_restarts(plane: ControlPlane, host: str) -> ControlPlane:
    """Reset the back-off of everything on a host, as a restart of its kubelet does."""
    restarts = infrastructure_of(plane).restarts
    others = {key: each for key, each in restarts.items() if key[0] != host}
    return with_infrastructure(plane, restarts=FrozenMap(others))


def record_process_start(plane: ControlPlane, process: ProcessName) -> ControlPlane:
    """Record that a process starts. The kubelet of a host forgets that host's back-offs."""
    if plane.infrastructure is not None and process.startswith(KUBELET_PREFIX):
        return forget_restarts(plane, process.removeprefix(KUBELET_PREFIX))
    return record_start(plane, process)


def restart_delays(plane: ControlPlane) -> Iterator[int]:
    """Yield the seconds until each back-off ends, and until each API server without etcd exits."""
    for restarts in infrastructure_of(plane).restarts.values():
        yield _seconds_left(restarts, plane.clock)
        if restarts.exits_at is not None:
            yield restarts.exits_at - plane.clock
