"""Priority admission plugin: sets a pod's priority from its PriorityClass.

Models ``plugin/pkg/admission/priority``. A pod that specifies a priority other than that of its
class is rejected. The two system classes exist without a PriorityClass object.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.api.quota import PriorityClass
from wavetank.model.api.untyped_fields import string_field
from wavetank.model.apiserver.admission.attributes import CREATE, AdmissionAttributes
from wavetank.model.apiserver.denial import DenialReason
from wavetank.model.apiserver.effects import ListFromCache, Subroutine
from wavetank.model.evolve import evolve

SYSTEM_PRIORITIES = {
    "system-cluster-critical": 2_000_000_000,
    "system-node-critical": 2_000_001_000,
}
_PREEMPT_LOWER_PRIORITY = "PreemptLowerPriority"


def admit_pod_priority(about: AdmissionAttributes) -> Subroutine:
    """Return the pod with the priority of its class, the default class or 0; or a rejection."""
    pod: Pod = about.obj
    spec = pod.spec
    name = string_field(spec.rest, "priorityClassName")
    classes: tuple[PriorityClass, ...] = yield ListFromCache(PriorityClass.kind)
    priority_class = find_priority_class(name, classes)
    if priority_class is None:
        return about.refused(
            f"no PriorityClass with name {name} was found", DenialReason.REFERENCE, name
        )
    priority = priority_class.value
    policy = str(priority_class.rest.get("preemptionPolicy", _PREEMPT_LOWER_PRIORITY))
    if _is_priority_set(spec, "priority") and spec.priority != priority:
        return about.refused(
            _PRIORITY_MISMATCH_MESSAGE.format("integer", "priority", spec.priority, priority)
        )
    requested_policy = spec.rest.get("preemptionPolicy")
    if requested_policy is not None and requested_policy != policy:
        return about.refused(
            _PRIORITY_MISMATCH_MESSAGE.format(
                "string", "PreemptionPolicy", requested_policy, policy
            )
        )
    rest = spec.rest.discard("priority").set("preemptionPolicy", policy)
    if priority_class.metadata.name:
        rest = rest.set("priorityClassName", priority_class.metadata.name)
    if priority == 0:
        rest = rest.set("priority", 0)
    return evolve(pod, spec=evolve(spec, priority=priority, rest=rest))


_PRIORITY_MISMATCH_MESSAGE = (
    "the {} value of {} ({}) must not be provided in pod spec; priority admission controller "
    "computed {} from the given PriorityClass name"
)


def _is_priority_set(spec: PodSpec, key: str) -> bool:
    """Return whether the spec sets a priority. An explicit 0 is kept in ``rest[key]``."""
    return spec.priority != 0 or spec.rest.get(key) == 0


def find_priority_class(name: str, classes: tuple[PriorityClass, ...]) -> Any:
    """Return the named PriorityClass, or None if it does not exist.

    For an empty name, return the default class or, without one, an unnamed class with priority 0.
    """
    for each in classes:
        if each.metadata.name == name:
            return each
    if name:
        value = SYSTEM_PRIORITIES.get(name)
        return None if value is None else _synthetic_priority_class(value, name)
    defaults = [each for each in classes if each.global_default]
    return min(defaults, key=lambda each: each.value, default=_synthetic_priority_class(0, ""))


def _synthetic_priority_class(value: int, name: str) -> PriorityClass:
    return PriorityClass(ObjectMeta(name, ""), value)


def with_stored_priority(about: AdmissionAttributes) -> Pod:
    """Return the updated pod, keeping the stored priority and preemption policy if omitted."""
    pod: Pod = about.obj
    old_spec: PodSpec = about.old.spec
    spec = pod.spec
    if not _is_priority_set(spec, "priority") and _is_priority_set(old_spec, "priority"):
        rest = spec.rest if old_spec.priority else spec.rest.set("priority", 0)
        spec = evolve(spec, priority=old_spec.priority, rest=rest)
    policy = old_spec.rest.get("preemptionPolicy")
    if policy is not None and spec.rest.get("preemptionPolicy") is None:
        spec = evolve(spec, rest=spec.rest.set("preemptionPolicy", policy))
    return evolve(pod, spec=spec)


def check_single_global_default(about: AdmissionAttributes) -> Subroutine:
    """Return a rejection if the PriorityClass would be a second global default, otherwise None."""
    if not about.obj.global_default:
        return None
    classes: tuple[PriorityClass, ...] = yield ListFromCache(PriorityClass.kind)
    for each in classes:
        name = each.metadata.name
        if each.global_default and (about.operation == CREATE or name != about.obj.metadata.name):
            message = (
                f"PriorityClass {name} is already marked as default. Only one default can exist"
            )
            return about.refused(message)
    return None
