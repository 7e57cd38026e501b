"""``kubectl rollout status`` and ``undo``.

Follows rollout_status.go and rollback.go in kubectl/pkg/polymorphichelpers. An error of kubectl
itself has the code 0.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.meta import condition, key_of, objects_controlled_by, with_annotation
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.workloads import ROLLBACK_TO_ANNOTATION
from wavetank.model.apiserver.errors import not_found
from wavetank.model.apiserver.requests import Response
from wavetank.model.cluster.balancer import is_ready
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.cluster.edits import ObjectPatch
from wavetank.model.controllers.autoscaling.metrics import LOAD_ANNOTATION_PREFIX
from wavetank.model.controllers.new_replica_set import apply_rollback_annotation, revision_of
from wavetank.model.controllers.revisions import template_from_patch
from wavetank.model.evolve import evolve
from wavetank.stateful.clients.node_operations import MAX_STALL_SECONDS, stall_seconds
from wavetank.stateful.execution.execution import Execution

STILL_WAITING = "Timeout"
"""The reason of a rollout that has neither finished nor failed."""


def wait_for_rollout(
    execution: Execution[Any], kind: str, key: str, timeout: int | None
) -> Response | None:
    """Run fairly until a rollout has ended or stalled, and return its error or None."""
    time = execution.time

    def present_error() -> Response | None:
        return _rollout_error(execution.plane, kind, key)

    def has_ended() -> bool:
        return (error := present_error()) is None or error.reason != STILL_WAITING

    if timeout is not None:
        time.run_until(has_ended, time.clock + timeout)
        return present_error()
    seen: set[Response | None] = set()

    def has_progressed() -> bool:
        return present_error() not in seen

    while not has_ended() and has_progressed():
        seen.add(present_error())
        plane = execution.plane
        if not time.run_until(has_progressed, plane.clock + MAX_STALL_SECONDS):
            # It may be waiting for any slow workload. Only this rare case reads them all.
            time.run_until(has_progressed, plane.clock + stall_seconds(plane))
    return present_error()


def _rollout_error(plane: ControlPlane, kind: str, key: str) -> Response | None:
    """Return the error with which ``rollout status`` would end now, or None if it succeeds."""
    if not is_ready(plane, plane.connections[KUBECTL]):  # ``UntilWithSync`` keeps retrying
        return Response(0, STILL_WAITING, f"the watch of {kind} {key} has lost its API server")
    workload = plane.stored_object(kind, key)
    if workload is None:
        return not_found(kind, key)
    if kind != "Deployment" and workload.spec.update_strategy.type != "RollingUpdate":
        return Response(0, "Unsupported", f"{kind} {key} has no RollingUpdate strategy")
    if not is_observed(plane, kind, key):
        return Response(0, STILL_WAITING, f"the controller has not seen the change of {kind} {key}")
    if kind == "Deployment":
        progress = condition(workload.status.conditions, "Progressing")
        if progress is not None and progress.reason == "ProgressDeadlineExceeded":
            return Response(0, progress.reason, f"{kind} {key} exceeded its progress deadline")
    for state, count, wanted in _pod_counts(workload):
        if count < wanted:
            message = f"{count} of {wanted} pods of {kind} {key} are {state}"
            return Response(0, STILL_WAITING, f"the rollout has not finished: {message}")
    return None


def is_observed(plane: ControlPlane, kind: str, key: str) -> bool:
    """Return whether a workload's status is that of its present spec, if it exists."""
    workload = plane.stored_object(kind, key)
    return workload is None or workload.status.observed_generation >= workload.metadata.generation


def _pod_counts(workload: Any) -> list[tuple[str, int, int]]:
    """Return each state that kubectl waits for, the pods that are in it, and how many must be."""
    spec = workload.spec
    status = workload.status
    if workload.kind == "DaemonSet":
        return [
            ("updated", status.updated_number_scheduled, status.desired_number_scheduled),
            ("available", status.number_available, status.desired_number_scheduled),
        ]
    if workload.kind == "StatefulSet":
        partition = getattr(spec.update_strategy.rolling_update, "partition", 0) or 0
        return [
            ("ready", status.ready_replicas, spec.replicas),
            ("updated", status.updated_replicas, spec.replicas - partition),
        ]
    return [
        ("updated", status.updated_replicas, max(spec.replicas, status.replicas)),
        ("available", status.available_replicas, status.updated_replicas),
    ]


def paused_error(workload: Any) -> Response | None:
    """Return kubectl's refusal to restart or roll back a paused Deployment, or None."""
    if workload is None or not getattr(workload.spec, "paused", False):
        return None
    return Response(0, "Paused", f"Deployment {key_of(workload)} is paused; resume it first")


def undo_patch(plane: ControlPlane, kind: str, key: str, revision: int) -> ObjectPatch | Response:
    """Return the patch that restores a revision, or for 0 the previous one; or else the error."""
    workload = plane.stored_object(kind, key)
    if workload is None:
        return not_found(kind, key)
    is_deployment = kind == "Deployment"
    records = plane.stored_objects("ReplicaSet" if is_deployment else "ControllerRevision")
    owned: list[Any] = list(objects_controlled_by(iter(records), workload.metadata.uid))
    history = {revision_of(each) if is_deployment else each.revision: each for each in owned}
    if not revision and len(history) > 1:
        revision = sorted(history)[-2]
    if revision not in history:
        wanted = f"revision {revision}" if revision else "previous revision"
        message = f"{kind} {key} has no {wanted}; its revisions are {sorted(history)}"
        return Response(0, "RevisionNotFound", message)
    if is_deployment:
        marked = with_annotation(workload, ROLLBACK_TO_ANNOTATION, str(revision))
        restored = apply_rollback_annotation(marked, owned)
    else:
        template = template_from_patch(history[revision].data)
        restored = evolve(workload, spec=evolve(workload.spec, template=template))
    encoded = encode_object(restored)["spec"]["template"]
    body = [{"op": "replace", "path": "/spec/template", "value": encoded}]
    annotations = _annotations_after_undo(workload, restored)
    if annotations != dict(workload.metadata.annotations):
        body.append({"op": "add", "path": "/metadata/annotations", "value": annotations})
    return paused_error(workload) or ObjectPatch(kind, key, body, "json")


def _annotations_after_undo(workload: Any, restored: Any) -> dict[str, str]:
    """Return the restored annotations with the present loads, which stand for the environment."""
    old = restored.metadata.annotations.items()
    present = workload.metadata.annotations.items()
    loads = {name: value for name, value in present if name.startswith(LOAD_ANNOTATION_PREFIX)}
    others = {name: value for name, value in old if not name.startswith(LOAD_ANNOTATION_PREFIX)}
    return loads | others
