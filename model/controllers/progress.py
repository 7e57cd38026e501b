"""What a Deployment tells of its rollout: its conditions, as clients read them.

Models ``progress.go`` and ``util/deployment_util.go`` (pkg/controller/deployment). Rules of this
file: functions of the Deployment, of its status as it will be, and of the time. A rollout makes
progress when more of its pods are there, ready or available, or fewer old ones; without any for
``progressDeadlineSeconds`` it has failed, and says so until something moves.
"""

from __future__ import annotations

from wavetank.model.api.meta import Condition, condition
from wavetank.model.api.times import format_time, parse_time
from wavetank.model.api.workloads import Deployment, DeploymentStatus
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

PAUSED = "DeploymentPaused"
RESUMED = "DeploymentResumed"
FOUND = "FoundNewReplicaSet"
CREATED = "NewReplicaSetCreated"
UPDATED = "ReplicaSetUpdated"
DONE = "NewReplicaSetAvailable"
TOO_LATE = "ProgressDeadlineExceeded"

NO_DEADLINE = 2**31 - 1
"""A deadline of so many seconds is none."""

_UPDATED_AT = "lastUpdateTime"


def conditions_in_full(
    deployment: Deployment, status: DeploymentStatus, new: str, enough: bool, now: int
) -> tuple[Condition, ...]:
    """Available and Progressing, each with its reason.

    ``status``: as it is to be, but for its conditions; ``new``: the name of the ReplicaSet of the
    current template, "" for none; ``enough``: so many pods are available as must be.
    """
    word = "Available" if enough else "Unavailable"
    said = f"Deployment {'has' if enough else 'does not have'} minimum availability."
    is_so = "True" if enough else "False"
    told = [_since(deployment, "Available", is_so, f"MinimumReplicas{word}", said, now)]
    if deployment.spec.progress_deadline_seconds < NO_DEADLINE:
        news = _progress(deployment, status, new, now)
        told += [_since(deployment, "Progressing", *news, now)] if news else []
    types = [each.type for each in told]
    others = (each for each in deployment.status.conditions if each.type not in types)
    return (*others, *told)


def with_created(deployment: Deployment, new: str, now: int) -> Deployment:
    """The Deployment, whose status tells that the ReplicaSet of this name has been made."""
    if deployment.spec.progress_deadline_seconds >= NO_DEADLINE:
        return deployment
    others = (each for each in deployment.status.conditions if each.type != "Progressing")
    said = f'Created new replica set "{new}"'
    told = _since(deployment, "Progressing", "True", CREATED, said, now)
    status = evolve(deployment.status, conditions=(*others, told), updated_replicas=0)
    return evolve(deployment, status=status)


def seconds_left(deployment: Deployment, conditions: tuple[Condition, ...], now: int) -> int | None:
    """In how many seconds the rollout will be too late; None when it is over, or has for ever."""
    found = condition(conditions, "Progressing")
    if found is None or found.reason in (DONE, TOO_LATE, PAUSED):
        return None
    return max(1, _updated_at(found) + deployment.spec.progress_deadline_seconds + 1 - now)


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
    deployment: Deployment, status: DeploymentStatus, new: str, now: int
) -> tuple[str, str, str] | None:
    """Status, reason and message of Progressing; None where it stays as it is."""
    found = condition(deployment.status.conditions, "Progressing")
    reason = "" if found is None else found.reason
    if deployment.spec.paused:
        return None if reason == TOO_LATE else ("Unknown", PAUSED, "Deployment is paused")
    if reason == DONE and status.replicas == status.updated_replicas:
        return None  # pods come and go, no rollout does
    who = f'ReplicaSet "{new}"' if new else f'Deployment "{deployment.metadata.name}"'
    if is_complete(deployment, status):
        return "True", DONE, f"{who} has successfully progressed."
    if makes_progress(deployment.status, status):
        return "True", UPDATED, f"{who} is progressing."
    if found is None:
        return ("True", FOUND, f'Found new replica set "{new}"') if new else None
    if reason == PAUSED:
        return "Unknown", RESUMED, "Deployment is resumed"
    if reason != DONE and now > _updated_at(found) + deployment.spec.progress_deadline_seconds:
        return "False", TOO_LATE, f"{who} has timed out progressing."
    return None


def _updated_at(told: Condition) -> int:
    """When something was last told by this condition."""
    return parse_time(str(told.rest.get(_UPDATED_AT, ""))) or told.last_transition_time or 0


def _since(
    deployment: Deployment, type: str, status: str, reason: str, message: str, now: int
) -> Condition:
    """The condition; the same as before when it says the same, unless it tells of progress."""
    told = Condition(type, status, now, reason, message, FrozenMap({_UPDATED_AT: format_time(now)}))
    before = condition(deployment.status.conditions, type)
    if before is None or before.status != status:
        return told
    if before.reason == reason and reason != UPDATED:
        return before
    return evolve(told, last_transition_time=before.last_transition_time)
