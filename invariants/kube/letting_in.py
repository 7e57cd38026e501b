"""Whether the API server can be expected to take one more pod of a template.

Rules of this file: admission is not asked; it is told anew from the objects that govern it.
"""

from __future__ import annotations

from wavetank.model.api.pod import PodSpec
from wavetank.model.api.quantity import parse_quantity
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.cluster.cluster import ControlPlane

OF_A_WORKLOAD = (
    "pods",
    "count/pods",
    "count/replicasets.apps",
)
"""What quotas count of which a controller may need one more."""


def is_let_in(plane: ControlPlane, spec: PodSpec, namespace: str) -> bool:
    """Whether its class and its account are there, and no quota is too full for it."""
    quotas = (q for q in plane.objects(ResourceQuota.kind) if q.metadata.namespace == namespace)
    return (
        _has_its_priority(plane, spec)
        and _has_its_account(plane, spec, namespace)
        and all(_has_room(quota, spec) for quota in quotas)
    )


def bounds(plane: ControlPlane, namespace: str, *names: str) -> bool:
    """Whether a quota of the namespace has a bound whose name ends in one of these."""
    quotas = (q for q in plane.objects(ResourceQuota.kind) if q.metadata.namespace == namespace)
    return any(name.endswith(names) for q in quotas for name in q.spec.rest.get("hard") or ())


def _has_its_priority(plane: ControlPlane, spec: PodSpec) -> bool:
    """Whether the PriorityClass that pods name is there: else none of them is let in."""
    name = spec.rest.get("priorityClassName") if spec.rest else None
    if not name or name.startswith("system-"):
        return True
    return plane.object("PriorityClass", name) is not None


def _has_its_account(plane: ControlPlane, spec: PodSpec, namespace: str) -> bool:
    """Nobody asks for it in a namespace without the account ``default``."""
    name = spec.rest.get("serviceAccountName")
    if not name or plane.object("ServiceAccount", f"{namespace}/default") is None:
        return True
    return plane.object("ServiceAccount", f"{namespace}/{name}") is not None


def _has_room(quota: ResourceQuota, spec: PodSpec) -> bool:
    """By its status, of which other invariants ask that it comes to be right."""
    used, containers = (
        quota.status.rest.get("used") or {},
        (*spec.init_containers, *spec.containers),
    )
    for name, hard in (quota.status.rest.get("hard") or {}).items():
        resource = name.removeprefix("requests.").removeprefix("limits.")
        said = [
            c.limits if name.startswith("limits.") else c.limits.update(c.requests)
            for c in containers
        ]
        if resource in ("cpu", "memory") and not all(resource in each for each in said):
            return False
        more = 1 if name in OF_A_WORKLOAD else sum(each.get(resource, 0) for each in said)
        scale = 1000 if resource == "cpu" else 1
        left = parse_quantity(str(hard), scale) - parse_quantity(str(used.get(name, 0)), scale)
        if more > max(left, 0):
            return False
    return True
