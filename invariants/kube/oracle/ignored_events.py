"""The causes of the anomalies in which a controller gets an event but leaves work undone.

An anomaly is a known defect of real Kubernetes. ``wavetank defects F20`` describes the one with
that ID.

The ghost variable ``missed_wakeups`` records each cause as a *mark*, such as ``("F20
disruption-controller", key)``. While the mark lasts, the set also holds ``("disruption-controller",
key)``, which exempts that work queue key from the ordinary invariants.

Sources: the event handlers in ``disruption.go``, ``job_controller.go``, ``daemon_controller.go``
and ``graph_builder.go``; ``StaleSlices`` and ``podEndpointsChanged`` in ``endpointslice/util``.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator
from typing import Any

from wavetank.invariants.kube.oracle.daemon_sets import (
    has_earlier_min_ready_timer,
    ready_surge_pods,
)
from wavetank.invariants.kube.oracle.endpoints import backend_pods, managing_service_key
from wavetank.invariants.kube.oracle.jobs import has_tracking_finalizer, terminal_condition
from wavetank.invariants.kube.oracle.lookups import (
    objects_selecting,
)
from wavetank.invariants.kube.oracle.names import (
    DAEMON_SET_CONTROLLER,
    DISRUPTION_CONTROLLER,
    ENDPOINT_SLICE_CONTROLLER,
    ENDPOINTS_CONTROLLER,
    GARBAGE_COLLECTORS,
    JOB_CONTROLLER,
)
from wavetank.invariants.kube.oracle.owner_references import waits_for_dependents
from wavetank.invariants.kube.oracle.ownership import is_controlled_by
from wavetank.invariants.kube.oracle.pods import is_ready, is_terminal
from wavetank.invariants.kube.oracle.public_facts import (
    delivered_objects,
    delivered_view,
    is_process_up,
    last_delivered,
    process_clock,
)
from wavetank.invariants.kube.oracle.state import all_objects
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.client.controller import WatchEvent
from wavetank.model.client.observed import Answered, Notified
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import component_name_of
from wavetank.model.semantic_types import ProcessName

MissedKeys = frozenset[tuple[str, str]]
"""The work queue keys that controllers may never sync, as (controller, key).

The set also holds marks, whose first item is an anomaly ID and a process name.
"""

StallCauseChanges = Iterator[tuple[str, str, bool]]
"""Triples (anomaly ID, work queue key, True if the cause begins or False if it ends)."""

_ANOMALIES_ENDED_BY_RESTART = ("I21", "J20")
"""The anomalies whose cause is in a controller's memory, which a restart clears.

I21: the garbage collector waits for a dependent that was replaced. J20: the EndpointSlice
controller stops updating a Service whose slice was relabelled.
"""


def keys_stalled_by(anomaly: str, keys: MissedKeys) -> set[str]:
    """Return the work queue keys that currently have a mark for this anomaly ID."""
    return {key for name, key in keys if name.startswith(f"{anomaly} ")}


def objects_synced_by(
    plane: ControlPlane, controller: str, kind: str, missed: Container[tuple[str, str]]
) -> list[Any]:
    """Return the live objects of this kind, except those whose sync the controller may miss."""
    return [
        each
        for each in plane.stored_objects(kind)
        if not is_deleting(each) and (controller, key_of(each)) not in missed
    ]


def initial_stall_marks(plane: ControlPlane) -> MissedKeys:
    """Return the marks of budgets that already overlap, since the warm-up is not observed."""
    keys = MissedKeys()
    for name in (each for each in plane.names if each.startswith(DISRUPTION_CONTROLLER)):
        for pod in plane.objects("Pod"):
            event = WatchEvent("ADDED", pod.kind, key_of(pod), pod)
            # Apply only the causes that begin.
            keys = _apply_stall_changes(
                keys, name, (e for e in _budget_stall_causes(plane, name, event) if e[2])
            )
    return keys


def with_ignored_events(
    keys: MissedKeys, before: ControlPlane, seen: Notified | Answered, after: ControlPlane
) -> MissedKeys:
    """Return ``keys`` with marks added or removed for the observation ``seen``.

    That is either a delivery of watch events or the response to a failed request.
    """
    name = seen.process
    component = component_name_of(seen.process)
    if isinstance(seen, Answered):
        is_retried = component == DAEMON_SET_CONTROLLER
        return (
            _apply_stall_changes(keys, name, _surge_pod_stall_causes(after, name, None))
            if is_retried
            else keys
        )
    if component not in _STALL_CAUSES_BY_CONTROLLER:
        return keys
    if keys and not is_process_up(before, name):
        ended = [
            (e, key, False) for e in _ANOMALIES_ENDED_BY_RESTART for key in keys_stalled_by(e, keys)
        ]
        keys = _apply_stall_changes(keys, name, iter(ended))
    for event in seen.events:
        keys = _apply_stall_changes(
            keys, name, _STALL_CAUSES_BY_CONTROLLER[component](after, name, event)
        )
    return keys


def _apply_stall_changes(
    keys: MissedKeys, name: ProcessName, changes: StallCauseChanges
) -> MissedKeys:
    for anomaly, key, begins in changes:
        mark = f"{anomaly} {name}", key
        if begins:
            keys |= {mark}
        elif mark in keys:
            keys -= {mark, (name, key), (component_name_of(name), key)}
    if not keys:
        return keys
    # Only a mark has a space. Exempt its key under both the process and its component.
    marked = ((ProcessName(label.partition(" ")[2]), key) for label, key in keys if " " in label)
    excused = {
        (each, key) for process, key in marked for each in (process, component_name_of(process))
    }
    return keys if excused <= keys else keys | excused


def _budget_stall_causes(plane: ControlPlane, name: str, event: WatchEvent) -> StallCauseChanges:
    """Track the causes of a stale PodDisruptionBudget status.

    A pod is relabelled out of a budget (anomaly F20), or changes while several budgets select it
    (anomaly F21).
    """
    selecting = [event.key] if event.kind == "PodDisruptionBudget" else []
    if event.kind == "Pod":
        budgets = delivered_view(plane, name, "PodDisruptionBudget")
        selecting += map(key_of, objects_selecting(budgets, "PodDisruptionBudget", event.obj))
        if event.old is not None and event.old.metadata.labels != event.obj.metadata.labels:
            former = map(key_of, objects_selecting(budgets, "PodDisruptionBudget", event.old))
            yield from (("F20", key, True) for key in former if key not in selecting)
    for key in selecting:
        yield "F21", key, len(selecting) > 1
        if len(selecting) == 1:
            yield "F20", key, False


def _slice_stall_causes(plane: ControlPlane, name: str, event: WatchEvent) -> StallCauseChanges:
    """Track slices whose labels stop naming their Service or controller (anomaly J20)."""
    service = event.kind == "EndpointSlice" and event.old and managing_service_key(event.old)
    if service and service != managing_service_key(event.obj):
        yield "J20", service, True
    yield from _endpoints_stall_causes(plane, name, event)


def _endpoints_stall_causes(plane: ControlPlane, name: str, event: WatchEvent) -> StallCauseChanges:
    """Track pods that become terminal with unchanged readiness and IP (anomaly J23).

    Such a pod stays in its Service's endpoints.
    """
    pod = event.obj
    old = event.old
    if event.kind == "Service":
        yield "J23", event.key, False
    elif event.kind == "Pod" and old is not None and is_terminal(pod) and not is_deleting(pod):
        looks_unchanged = (is_ready(old), old.status.pod_ip) == (is_ready(pod), pod.status.pod_ip)
        if looks_unchanged:
            for service in delivered_objects(plane, name, "Service"):
                if backend_pods(service, (old,)):
                    yield "J23", key_of(service), True


def _gc_stall_causes(plane: ControlPlane, name: str, event: WatchEvent) -> StallCauseChanges:
    """Track blocking dependents that are replaced by an object of their name (anomaly I21).

    A relist reports that as an update, so the garbage collector misses the deletion.
    """
    old = event.old
    if event.type == "DELETED":
        yield "I21", f"{event.kind} {event.key}", False
    elif old is not None and old.metadata.uid != event.obj.metadata.uid:
        blocked = {each.uid for each in old.metadata.owner_references if each.block_owner_deletion}
        if blocked:
            for owner in all_objects(plane):
                if owner.metadata.uid in blocked and (
                    is_deleting(old) or waits_for_dependents(owner)
                ):
                    yield "I21", f"{owner.kind} {key_of(owner)}", True


def _job_stall_causes(plane: ControlPlane, name: str, event: WatchEvent) -> StallCauseChanges:
    """Track Jobs that the controller sees finish before it sees one of their pods.

    Such a pod keeps its tracking finalizer (anomaly T21).
    """
    obj = event.obj
    old = event.old
    if event.kind == "Job":
        if event.type != "ADDED":
            yield "T21", event.key, False
    elif has_tracking_finalizer(obj) and not is_deleting(obj) and (owner := controller_of(obj)):
        is_new = old is None or not has_tracking_finalizer(old) or controller_of(old) != owner
        job = last_delivered(plane, name, "Job", f"{obj.metadata.namespace}/{owner.name}")
        if (
            is_new
            and job
            and is_controlled_by(obj, job)
            and terminal_condition(job.status) is not None
        ):
            yield "T21", key_of(job), True


def _surge_pod_stall_causes(
    plane: ControlPlane, name: str, event: WatchEvent | None
) -> StallCauseChanges:
    """Yield whether a surge pod now waits for minReadySeconds without a timer of its own (D20).

    Another pod's earlier timer, or the retry of a failed request (``event`` is None), has displaced
    the timer. Or there never was one, because the pod was already ready when it was listed.
    """
    if event is not None and event.kind not in ("DaemonSet", "Pod"):
        return
    for owner in delivered_objects(plane, name, "DaemonSet"):
        min_ready = owner.spec.min_ready_seconds
        key = key_of(owner)
        if event and event.obj is not owner and not is_controlled_by(event.obj, owner):
            continue
        pods = delivered_objects(plane, name, "Pod") if min_ready else ()
        pods = [pod for pod in pods if is_controlled_by(pod, owner)]
        earliest = process_clock(plane, name) - min_ready
        waiting = [e for e in ready_surge_pods(pods) if (e.status.ready_since or 0) >= earliest]
        if event and not waiting:
            yield "D20", key, False
        for pod in waiting:
            is_listed = event is not None and event.old is None and event.obj is pod
            if event is None or is_listed or has_earlier_min_ready_timer(pod, pods, min_ready):
                yield "D20", key, True


_STALL_CAUSES_BY_CONTROLLER: dict[
    str, Callable[[ControlPlane, str, WatchEvent], StallCauseChanges]
] = {
    DAEMON_SET_CONTROLLER: _surge_pod_stall_causes,
    DISRUPTION_CONTROLLER: _budget_stall_causes,
    ENDPOINT_SLICE_CONTROLLER: _slice_stall_causes,
    ENDPOINTS_CONTROLLER: _endpoints_stall_causes,
    JOB_CONTROLLER: _job_stall_causes,
    **dict.fromkeys(GARBAGE_COLLECTORS, _gc_stall_causes),
}
