"""What a Deployment tells of its rollout: its conditions, as clients read them.

Models ``progress.go`` and ``util/deployment_util.go`` (pkg/controller/deployment). Rules of this
file: functions of the Deployment, of its status as it will be, and of the time. A rollout makes
progress when more of its pods are there, ready or available, or fewer old ones; without any for
``progressDeadlineSeconds`` it has failed, and says so until something moves.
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

PAUSED = "DeploymentPaused"
RESUMED = "DeploymentResumed"
FOUND = "FoundNewReplicaSet"
CREATED = "NewReplicaSetCreated"
NOT_CREATED = "ReplicaSetCreateError"
UPDATED = "ReplicaSetUpdated"
DONE = "NewReplicaSetAvailable"
TOO_LATE = "ProgressDeadlineExceeded"

NO_DEADLINE = 2**31 - 1
"""A deadline of so many seconds is none."""

News = tuple[str, str, str]
"""Status, reason and message of a condition."""

_UPDATED_AT = "lastUpdateTime"


def with_available(status: DeploymentStatus, enough: bool, now: int) -> DeploymentStatus:
    """The status, which tells whether so many pods are available as must be."""
    if enough:
        news = "True", "MinimumReplicasAvailable", "Deployment has minimum availability."
    else:
        said = "Deployment does not have minimum availability."
        news = "False", "MinimumReplicasUnavailable", said
    return _told(status, "Available", news, now)


def with_progress(
    deployment: Deployment, status: DeploymentStatus, new: ReplicaSet | None, now: int
) -> DeploymentStatus:
    """The status as it is to be, with Progressing. ``new``: of the current template."""
    if not _has_deadline(deployment):
        return _without(status, "Progressing")
    news = _progress(deployment, status, new, now)
    return _told(status, "Progressing", news, now) if news else status


def with_failure(status: DeploymentStatus, sets: Sequence[ReplicaSet]) -> DeploymentStatus:
    """The status with the failure of the first of these ReplicaSets that tells of one."""
    for rs in sets:
        if found := condition(rs.status.conditions, REPLICA_FAILURE):
            news = found.status, found.reason, found.message
            return _told(status, REPLICA_FAILURE, news, found.last_transition_time or 0)
    return _without(status, REPLICA_FAILURE)


def with_creation(deployment: Deployment, new: str, made: Response, now: int) -> Deployment:
    """The Deployment, which tells what came of making the ReplicaSet of this name."""
    if not _has_deadline(deployment):
        return deployment
    status = deployment.status
    news = "False", NOT_CREATED, f'Failed to create new replica set "{new}": {made.message}'
    if made.ok:
        news = "True", CREATED, f'Created new replica set "{new}"'
        status = evolve(status, updated_replicas=0)
    return evolve(deployment, status=_told(status, "Progressing", news, now))


def _has_deadline(deployment: Deployment) -> bool:
    return deployment.spec.progress_deadline_seconds < NO_DEADLINE


def seconds_left(deployment: Deployment, status: DeploymentStatus, now: int) -> int | None:
    """In how many seconds the rollout will be too late; None when it is over, or has for ever."""
    found = condition(status.conditions, "Progressing")
    if found is None or found.reason in (DONE, TOO_LATE, PAUSED):
        return None
    updated = parse_time(str(found.rest.get(_UPDATED_AT, ""))) or 0
    return max(0, updated + deployment.spec.progress_deadline_seconds + 1 - now)


def is_complete(deployment: Deployment, status: DeploymentStatus) -> bool:
    """Whether all its pods are of the current template and available, and no other is left."""
    counts = (status.updated_replicas, status.replicas, status.available_replicas)
    return all(count == deployment.spec.replicas for count in counts)


def makes_progress(was: DeploymentStatus, now: DeploymentStatus) -> bool:
    """Whether the rollout has moved between two statuses."""
    return (
        now.updated_replicas > was.updated_replicas
        or now.replicas - now.updated_replicas < was.replicas - was.updated_replicas
        or now.ready_replicas > was.ready_replicas
        or now.available_replicas > was.available_replicas
    )


def _progress(
    deployment: Deployment, status: DeploymentStatus, new: ReplicaSet | None, now: int
) -> News | None:
    """Status, reason and message of Progressing; None where it stays as it is."""
    found = condition(deployment.status.conditions, "Progressing")
    reason = "" if found is None else found.reason
    if deployment.spec.paused:
        return None if reason == TOO_LATE else ("Unknown", PAUSED, "Deployment is paused")
    if reason == DONE and status.replicas == status.updated_replicas:
        return None  # pods come and go, no rollout does
    about = new or deployment
    who = f'{about.kind} "{about.metadata.name}"'
    if is_complete(deployment, status):
        return "True", DONE, f"{who} has successfully progressed."
    if makes_progress(deployment.status, status):
        return "True", UPDATED, f"{who} is progressing."
    if found is None:
        return ("True", FOUND, f'Found new replica set "{new.metadata.name}"') if new else None
    if reason == PAUSED:
        return "Unknown", RESUMED, "Deployment is resumed"
    if seconds_left(deployment, status, now) == 0:
        return "False", TOO_LATE, f"{who} has timed out progressing."
    return None


def _without(status: DeploymentStatus, type: str) -> DeploymentStatus:
    return evolve(status, conditions=tuple(c for c in status.conditions if c.type != type))


def _told(status: DeploymentStatus, type: str, news: News, now: int) -> DeploymentStatus:
    """The status with this condition; as before when it says the same, unless that is progress."""
    is_so, reason, message = news
    told = Condition(type, is_so, now, reason, message, FrozenMap({_UPDATED_AT: format_time(now)}))
    before = condition(status.conditions, type)
    if before is not None and before.status == is_so:
        if before.reason == reason != UPDATED:
            return status
        told = evolve(told, last_transition_time=before.last_transition_time)
    return evolve(status, conditions=(*_without(status, type).conditions, told))
