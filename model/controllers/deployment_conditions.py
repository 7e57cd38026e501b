"""Deployment status conditions: Available, Progressing and ReplicaFailure.

Models ``progress.go`` and ``util/deployment_util.go`` (pkg/controller/deployment) as pure functions
of the Deployment, its new status and the time. A rollout progresses when it has more updated, ready
or available pods, or fewer old ones. After ``progressDeadlineSeconds`` without progress it is
reported as failed, until it progresses again.
"""

from __future__ import annotations

from collections.abc import Sequence

from wavetank.model.api.meta import Condition, condition
from wavetank.model.api.times import format_time, parse_time
from wavetank.model.api.workloads import Deployment, DeploymentStatus, ReplicaSet
from wavetank.model.apiserver.requests import Response
from wavetank.model.controllers.replica_set import REPLICA_FAILURE
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

PAUSED_REASON = "DeploymentPaused"
RESUMED_REASON = "DeploymentResumed"
FOUND_NEW_RS_REASON = "FoundNewReplicaSet"
NEW_RS_CREATED_REASON = "NewReplicaSetCreated"
FAILED_RS_CREATE_REASON = "ReplicaSetCreateError"
RS_UPDATED_REASON = "ReplicaSetUpdated"
NEW_RS_AVAILABLE_REASON = "NewReplicaSetAvailable"
DEADLINE_EXCEEDED_REASON = "ProgressDeadlineExceeded"

NO_PROGRESS_DEADLINE = 2**31 - 1
"""The progressDeadlineSeconds value that means no deadline."""

ConditionUpdate = tuple[str, str, str]
"""A condition's (status, reason, message)."""

_LAST_UPDATE_TIME = "lastUpdateTime"


def with_available_condition(status: DeploymentStatus, enough: bool, now: int) -> DeploymentStatus:
    """Return the status with Available set; ``enough`` means minimum availability is met."""
    if enough:
        update = "True", "MinimumReplicasAvailable", "Deployment has minimum availability."
    else:
        message = "Deployment does not have minimum availability."
        update = "False", "MinimumReplicasUnavailable", message
    return _set_condition(status, "Available", update, now)


def with_progressing_condition(
    deployment: Deployment, status: DeploymentStatus, new: ReplicaSet | None, now: int
) -> DeploymentStatus:
    """Return the status with Progressing updated. ``new`` is the new ReplicaSet, if any."""
    if not _has_progress_deadline(deployment):
        return _remove_condition(status, "Progressing")
    update = _progressing_update(deployment, status, new, now)
    return _set_condition(status, "Progressing", update, now) if update else status


def with_replica_failure(status: DeploymentStatus, sets: Sequence[ReplicaSet]) -> DeploymentStatus:
    """Return the status with ReplicaFailure copied from the first ReplicaSet that has it."""
    for rs in sets:
        if (existing := condition(rs.status.conditions, REPLICA_FAILURE)) is not None:
            update = existing.status, existing.reason, existing.message
            return _set_condition(
                status, REPLICA_FAILURE, update, existing.last_transition_time or 0
            )
    return _remove_condition(status, REPLICA_FAILURE)


def with_rs_creation_condition(
    deployment: Deployment, new: str, made: Response, now: int
) -> Deployment:
    """Return the Deployment with Progressing set to the result of creating a ReplicaSet.

    ``new`` is the ReplicaSet's name, and ``made`` is the response to the create request.
    """
    if not _has_progress_deadline(deployment):
        return deployment
    status = deployment.status
    update = (
        "False",
        FAILED_RS_CREATE_REASON,
        f'Failed to create new replica set "{new}": {made.message}',
    )
    if made.ok:
        update = "True", NEW_RS_CREATED_REASON, f'Created new replica set "{new}"'
        status = evolve(status, updated_replicas=0)
    return evolve(deployment, status=_set_condition(status, "Progressing", update, now))


def _has_progress_deadline(deployment: Deployment) -> bool:
    return deployment.spec.progress_deadline_seconds < NO_PROGRESS_DEADLINE


def seconds_to_progress_deadline(
    deployment: Deployment, status: DeploymentStatus, now: int
) -> int | None:
    """Return the seconds until the progress deadline; None if complete, timed out or paused."""
    found = condition(status.conditions, "Progressing")
    if found is None or found.reason in (
        NEW_RS_AVAILABLE_REASON,
        DEADLINE_EXCEEDED_REASON,
        PAUSED_REASON,
    ):
        return None
    updated = parse_time(str(found.rest.get(_LAST_UPDATE_TIME, ""))) or 0
    return max(0, updated + deployment.spec.progress_deadline_seconds + 1 - now)


def is_deployment_complete(deployment: Deployment, status: DeploymentStatus) -> bool:
    """Return whether all replicas are updated and available, and no old pod remains."""
    counts = (status.updated_replicas, status.replicas, status.available_replicas)
    return all(count == deployment.spec.replicas for count in counts)


def is_deployment_progressing(was: DeploymentStatus, now: DeploymentStatus) -> bool:
    """Return whether the rollout progressed from the status ``was`` to the status ``now``."""
    return (
        now.updated_replicas > was.updated_replicas
        or now.replicas - now.updated_replicas < was.replicas - was.updated_replicas
        or now.ready_replicas > was.ready_replicas
        or now.available_replicas > was.available_replicas
    )


def _progressing_update(
    deployment: Deployment, status: DeploymentStatus, new: ReplicaSet | None, now: int
) -> ConditionUpdate | None:
    """Return the update to the Progressing condition, or None to leave it unchanged."""
    existing = condition(deployment.status.conditions, "Progressing")
    reason = "" if existing is None else existing.reason
    if deployment.spec.paused:
        return (
            None
            if reason == DEADLINE_EXCEEDED_REASON
            else ("Unknown", PAUSED_REASON, "Deployment is paused")
        )
    if reason == NEW_RS_AVAILABLE_REASON and status.replicas == status.updated_replicas:
        return None  # pod churn alone is not a rollout
    subject = new or deployment
    description = f'{subject.kind} "{subject.metadata.name}"'
    if is_deployment_complete(deployment, status):
        return "True", NEW_RS_AVAILABLE_REASON, f"{description} has successfully progressed."
    if is_deployment_progressing(deployment.status, status):
        return "True", RS_UPDATED_REASON, f"{description} is progressing."
    if existing is None:
        return (
            ("True", FOUND_NEW_RS_REASON, f'Found new replica set "{new.metadata.name}"')
            if new
            else None
        )
    if reason == PAUSED_REASON:
        return "Unknown", RESUMED_REASON, "Deployment is resumed"
    if seconds_to_progress_deadline(deployment, status, now) == 0:
        return "False", DEADLINE_EXCEEDED_REASON, f"{description} has timed out progressing."
    return None


def _remove_condition(status: DeploymentStatus, type: str) -> DeploymentStatus:
    return evolve(status, conditions=tuple(c for c in status.conditions if c.type != type))


def _set_condition(
    status: DeploymentStatus, type: str, update: ConditionUpdate, now: int
) -> DeploymentStatus:
    """Return the status with the condition set.

    An existing condition with the same status and reason is left as is, unless it reports progress.
    """
    value, reason, message = update
    updated = Condition(
        type, value, now, reason, message, rest=FrozenMap({_LAST_UPDATE_TIME: format_time(now)})
    )
    existing = condition(status.conditions, type)
    if existing is not None and existing.status == value:
        if existing.reason == reason != RS_UPDATED_REASON:
            return status
        updated = evolve(updated, last_transition_time=existing.last_transition_time)
    return evolve(status, conditions=(*_remove_condition(status, type).conditions, updated))
