"""Finds the timer offsets on which a run can depend: it has a silent node or a crash loop."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX
from wavetank.model.cluster.worker_operations import RebootWorker, ShutDownWorker
from wavetank.model.fault_impact import stops
from wavetank.model.interface import Action
from wavetank.search.assumptions.durations import HEARTBEAT_AGE, RESTART_JITTER
from wavetank.search.timelines.disturbances import process_stopped_by


def timer_offsets_in_run(
    first: ControlPlane, actions: Iterable[Action], last: ControlPlane
) -> Iterator[str]:
    """Yield the offsets whose other end could change a run between two states."""
    if any(map(_silences_node, actions)):
        yield HEARTBEAT_AGE
    if any(map(_is_in_crash_loop, _pods_of_run(first, last))):
        yield RESTART_JITTER


def _silences_node(action: Action) -> bool:
    if isinstance(action, ShutDownWorker | RebootWorker) or stops(action, "zone"):
        return True
    return (process_stopped_by(action) or "").startswith(KUBELET_PREFIX)


def _pods_of_run(first: ControlPlane, last: ControlPlane) -> Iterator[Pod]:
    """Yield the last pods, and each version that etcd's history has of the others."""
    yield from last.stored_objects(Pod.kind)
    for event in last.store.events_after(first.store.revision):
        if isinstance(event.current.value, Pod):
            yield event.current.value


def _is_in_crash_loop(pod: Pod) -> bool:
    """Return whether a container has had to back off. Its first restart has no back-off."""
    statuses = (*pod.status.init_container_statuses, *pod.status.container_statuses)
    return any(
        each.restart_count > 1 or (each.restart_count and each.state.waiting) for each in statuses
    )
