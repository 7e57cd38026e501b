"""Comparison of a workload's status update with independently counted values."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from wavetank.invariants.kube.oracle.field_names import json_field_name
from wavetank.invariants.kube.oracle.pods import has_been_ready_for, is_ready
from wavetank.invariants.kube.oracle.rollouts import has_current_template, rollout_bounds
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.requests import UpdateStatus
from wavetank.model.client.observed import Asked


def status_update_of(seen: Asked, kind: type[Any]) -> Any:
    """Return the object of this kind whose status the request updates, else None."""
    request = seen.request
    if not isinstance(request, UpdateStatus) or not isinstance(request.obj, kind):
        return None
    return None if seen.view.get(kind, str(seen.key)) is None else request.obj


def cached_status(seen: Asked, kind: type[Any]) -> Any:
    """Return the status of the reconciled object as the controller's cache shows it."""
    cached: Any = seen.view.get(kind, str(seen.key))
    return cached.status


def replica_set_counts(rs: ReplicaSet, pods: Sequence[Pod], now: int) -> dict[str, int]:
    """Return the pod counts in the status of a ReplicaSet that has these active pods."""
    ready = [pod for pod in pods if is_ready(pod)]
    seconds = rs.spec.min_ready_seconds
    return {
        "replicas": len(pods),
        "ready_replicas": len(ready),
        "available_replicas": sum(has_been_ready_for(pod, seconds, now) for pod in ready),
    }


def deployment_counts(owner: Deployment, sets: Sequence[ReplicaSet]) -> dict[str, int]:
    """Return the counts in the status of a Deployment that has these ReplicaSets, oldest first."""
    available = sum(rs.status.available_replicas for rs in sets)
    updated = (rs.status.replicas for rs in sets if has_current_template(rs, owner))
    return {
        "replicas": sum(rs.status.replicas for rs in sets),
        "updated_replicas": next(updated, 0),
        "ready_replicas": sum(rs.status.ready_replicas for rs in sets),
        "available_replicas": available,
        "unavailable_replicas": max(0, sum(rs.spec.replicas for rs in sets) - available),
        "observed_generation": owner.metadata.generation,
    }


def min_available_replicas(owner: Deployment) -> int:
    """Return the available pods that a Deployment needs for its Available condition."""
    recreates = owner.spec.strategy.type == "Recreate"
    return owner.spec.replicas if recreates else rollout_bounds(owner).least


def find_status_mismatches(
    seen: Asked, status: Any, counted: Mapping[str, object]
) -> Iterable[str]:
    """Yield evidence for each status field that differs from its value in ``counted``."""
    return find_stale_fields(seen.sentence(), status, counted)


def find_stale_fields(prefix: str, status: Any, expected: Mapping[str, object]) -> Iterable[str]:
    """Yield evidence, starting with ``prefix``, for each field that differs from ``expected``."""
    for field, value in expected.items():
        if (found := getattr(status, field)) != value:
            yield f"{prefix}, with status.{json_field_name(field)}={found}; expected {value}"
