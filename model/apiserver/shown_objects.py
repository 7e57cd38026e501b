"""Objects as a client reads them, with the fields that are derived for each response."""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from wavetank.model.api.codec import decode
from wavetank.model.api.condition_status import ConditionStatus
from wavetank.model.api.job_selector import default_job_labels
from wavetank.model.api.meta import Condition, condition
from wavetank.model.api.node import Node
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.pod import Pod
from wavetank.model.api.resize_resources import (
    ACTUAL,
    ALLOCATED,
    desired_resources,
    with_allocated_resources,
)
from wavetank.model.api.service import Service
from wavetank.model.apiserver.admission.tolerations import missing_tolerations
from wavetank.model.apiserver.ip_families import default_service_on_read
from wavetank.model.apiserver.kubelet_fields import add_derived_fields
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import IdentityKey

_NO_PRESSURE_REASONS = {
    "MemoryPressure": "KubeletHasSufficientMemory",
    "DiskPressure": "KubeletHasNoDiskPressure",
    "PIDPressure": "KubeletHasSufficientPID",
}
"""From ``pkg/kubelet/nodestatus/setters.go``."""


def as_shown(obj: Any, address: str = "") -> Any:
    """Return a stored object as kubectl shows it. ``address`` is that of its node."""
    return _shown(IdentityKey(obj), address)


@lru_cache(maxsize=4096)
def _shown(key: IdentityKey[Any], address: str) -> Any:
    obj = key.it
    if isinstance(obj, Pod):  # those of controllers have the default tolerations implicitly
        tolerations = (*obj.spec.tolerations, *missing_tolerations(obj))
        obj = evolve(obj, spec=evolve(obj.spec, tolerations=tolerations))
    if isinstance(obj, Pod | Node):
        data = encode_object(obj)
        add_derived_fields(data, address)
        obj = evolve(obj, status=decode(type(obj.status), data.get("status", {})))
        return _with_actual_resources(obj) if isinstance(obj, Pod) else _with_pressures(obj)
    if isinstance(obj, Service):
        return default_service_on_read(obj)
    status: Any = getattr(obj, "status", None)
    if isinstance(status, FrozenMap):
        return evolve(obj, status=_with_testable_conditions(status))
    if "conditions" in getattr(status, "rest", ()):
        return evolve(obj, status=evolve(status, rest=_with_testable_conditions(status.rest)))
    return default_job_labels(obj)


def _with_actual_resources(pod: Pod) -> Pod:
    """Add the resources, which the model's kubelet reports only once a pod has been resized."""
    statuses = pod.status.container_statuses
    if not statuses or ACTUAL in statuses[0].rest or ALLOCATED in statuses[0].rest:
        return pod
    sizes = desired_resources(pod.spec)
    return evolve(pod, status=with_allocated_resources(pod.status, pod.spec, sizes))


def _with_pressures(node: Node) -> Node:
    """Add the conditions for the pressures that a node has never been under."""
    conditions = node.status.conditions
    for type, reason in _NO_PRESSURE_REASONS.items() if conditions else ():
        if condition(conditions, type) is not None:
            continue
        if node.status.ready == "Unknown":
            conditions += (Condition(type, "Unknown", reason="NodeStatusUnknown"),)
        else:
            conditions += (Condition(type, "False", reason=reason),)
    return evolve(node, status=evolve(node.status, conditions=conditions))


def _with_testable_conditions(fields: FrozenMap[str, Any]) -> FrozenMap[str, Any]:
    """Give the conditions that are kept as JSON a status that is true only if it is "True"."""
    if not isinstance(fields.get("conditions"), tuple):
        return fields
    conditions = (
        FrozenMap({**each, "status": ConditionStatus(each["status"])})
        if isinstance(each, FrozenMap) and isinstance(each.get("status"), str)
        else each
        for each in fields["conditions"]
    )
    return FrozenMap({**fields, "conditions": tuple(conditions)})
