"""The cluster view of a control plane as JSON data: objects, nodes with their pods, and caches."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.plurals import format_count
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.node import ZONE_LABEL
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.identity_cache import memoize_recent_calls
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.model.semantic_types import NodeName, ProcessName
from wavetank.report.model_views.caches import (
    StaleObject,
    stale_informer_objects,
    stale_watch_cache_objects,
    watched_streams,
)
from wavetank.report.model_views.kube_lanes import process_lane, server_lane
from wavetank.report.model_views.object_changes import describe_actual_pod_state, is_powered_off
from wavetank.report.model_views.objects import manifest_of, object_name, short_image

MAX_STALE_ROWS = 30
"""Maximum number of stale objects listed for one cache."""


def changed_objects(before: ControlPlane | None, plane: ControlPlane) -> dict[str, Any]:
    """Return the manifest of each object that changed, by name; None for a deleted one."""
    keys = plane.store.keys
    changes = (
        [(key, None, kv) for key, kv in keys.items()]
        if before is None
        else keys.changes_from(before.store.keys)
    )
    changed: dict[str, Any] = {}
    for _, old, new in changes:
        if new is None and old is not None:
            changed[object_name(old.value)] = None
        elif new is not None and new != old:
            changed[object_name(new.value)] = manifest_of(new.value)
    return changed


def nodes_with_pods(plane: ControlPlane) -> dict[str, Any]:
    """Return each node's conditions and pods, by name. Unscheduled pods are under ""."""
    bound: dict[str, list[Any]] = {name: [] for name in plane.nodes}
    for pod in plane.objects("Pod"):
        bound.setdefault(pod.spec.node_name, []).append(pod)
    return {
        name: {
            "status": list(_node_status_facts(plane, NodeName(name))) if name else [],
            "pods": list(_pod_rows_for_node(plane, name, pods)),
        }
        for name, pods in bound.items()
    }


def _node_status_facts(plane: ControlPlane, name: NodeName) -> Iterator[tuple[str, bool]]:
    """Yield each fact about a node, and whether it is abnormal."""
    node = plane.object("Node", name)
    if node is None:
        yield "no Node object", True
    else:
        ready = node.status.ready
        yield ("Ready", False) if ready == "True" else (f"Ready={ready}", True)
        if zone := node.metadata.labels.get(ZONE_LABEL):
            yield zone, False
        if node.spec.unschedulable:
            yield "cordoned", True
        for taint in node.spec.taints:
            yield f"{taint.key.removeprefix('node.kubernetes.io/')}:{taint.effect}", True
    if name in plane.cut:
        yield "partitioned", True
    kubelet = plane.processes.get(kubelet_process_name(name))
    if stop := plane.worker_stops.get(name):
        yield stop.phase, True
    elif kubelet is not None and not kubelet.up:
        yield "no power" if is_powered_off(plane, name) else "kubelet down", True


def _pod_rows_for_node(plane: ControlPlane, node: str, pods: list[Any]) -> Iterator[dict[str, Any]]:
    """Yield the pods bound to a node, then those that run on it without being bound to it."""
    machine = plane.machines.get(node)
    sandboxes = {each.uid: each for each in machine.pods.values()} if machine else {}
    for pod in pods:
        sandbox = sandboxes.pop(pod.metadata.uid, None)
        yield _pod_row(pod, sandbox, describe_actual_pod_state(plane, pod))
    for sandbox in sandboxes.values():
        if sandbox.state != "stopped":
            yield {
                "object": f"Pod {sandbox.key}",
                "name": sandbox.key.removeprefix("default/"),
                "phase": "Orphaned",
                "note": f"{sandbox.uid} still {sandbox.state}",
                "owner": "not bound here in the API",
            }


@memoize_recent_calls(16384)
def _pod_row(pod: Any, sandbox: Any, actual_state: str) -> dict[str, Any]:
    owner = controller_of(pod)
    phase = "Terminating" if is_deleting(pod) else pod.status.phase
    notes = []
    if phase == "Running":
        notes.append("ready" if pod.status.ready else "not ready")
    if sandbox is not None and (sandbox.state == "running") != (phase == "Running"):
        notes.append(f"containers {sandbox.state}")
    elif sandbox is None and phase == "Running" and not actual_state:
        notes.append("no containers")
    notes.extend(short_image(each.image) for each in pod.spec.containers[:1])
    return {
        "object": object_name(pod),
        "name": key_of(pod).removeprefix("default/"),
        "phase": phase,
        "note": ", ".join(notes),
        **({"unready": True} if phase == "Running" and not pod.status.ready else {}),
        **({"real": actual_state} if actual_state else {}),
        "owner": f"{owner.kind} {owner.name}" if owner else "no owner",
    }


def cache_status(plane: ControlPlane) -> dict[str, Any]:
    """Return the lag and the stale objects of each cache that differs from etcd, by owner."""
    found = {}
    for name, server in plane.servers.items():
        if server.cache is not None and (stale := list(stale_watch_cache_objects(plane, name))):
            lag = _describe_lag(plane, server.cache.revision)
            found[f"apiserver {name}"] = _cache_row(server_lane(name).identity, lag, stale)
    for process in plane.names:
        if (
            process == KUBECTL
            or not plane.processes[process].up
            or not (stale := list(stale_informer_objects(plane, process)))
        ):
            continue
        streams = watched_streams(plane, process)
        synced = min(_last_synced_revision(plane, process, each) for each in streams)
        is_watching = all(plane.is_watching(process, stream) for stream in streams)
        lag = _describe_lag(plane, synced) if is_watching else "watch closed"
        found[str(process)] = _cache_row(process_lane(process).identity, lag, stale)
    return found


def _describe_lag(plane: ControlPlane, revision: int) -> str:
    behind = plane.store.revision - revision
    return f"{format_count(behind, 'revision')} behind" if behind > 0 else "differs from etcd"


def _last_synced_revision(plane: ControlPlane, process: ProcessName, stream: str) -> int:
    """Return the last revision at which an informer's cache was up to date."""
    change = plane.next_change(process, stream)
    return plane.synced(process, stream) if change is None else change.resource_version - 1


def _cache_row(lane: str, lag: str, stale: list[StaleObject]) -> dict[str, Any]:
    rows = [[each.name, *each.versions(), each.difference()] for each in stale[:MAX_STALE_ROWS]]
    return {"lane": lane, "lag": lag, "count": len(stale), "stale": rows}
