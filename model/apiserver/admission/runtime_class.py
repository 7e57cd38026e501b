"""RuntimeClass admission plugin: applies a class's overhead and scheduling constraints to pods.

Models ``plugin/pkg/admission/runtimeclass``. Only the RuntimeClass determines a pod's overhead; a
pod that specifies a different one is rejected.
"""

from __future__ import annotations

from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.api.runtime_class import RuntimeClass, Scheduling
from wavetank.model.api.selectors import Toleration
from wavetank.model.api.untyped_fields import string_field
from wavetank.model.apiserver.admission.attributes import (
    AdmissionAttributes,
    get_from_cache_or_etcd,
)
from wavetank.model.apiserver.denial import DenialReason
from wavetank.model.apiserver.effects import Subroutine
from wavetank.model.evolve import evolve


def admit_runtime_class(about: AdmissionAttributes) -> Subroutine:
    """Return the pod with its RuntimeClass's overhead and scheduling applied, or a rejection."""
    pod: Pod = about.obj
    name = string_field(pod.spec.rest, "runtimeClassName")
    spec = pod.spec
    if not name:
        return about.refused(_UNEXPECTED_OVERHEAD_MESSAGE) if spec.overhead else pod
    runtime: RuntimeClass | None = yield from get_from_cache_or_etcd(RuntimeClass.kind, name)
    if runtime is None:
        return about.refused(
            f'pod rejected: RuntimeClass "{name}" not found', DenialReason.REFERENCE, name
        )
    if runtime.overhead is None:
        if spec.overhead:
            return about.refused(_UNEXPECTED_OVERHEAD_MESSAGE)
    elif spec.overhead and spec.overhead != runtime.overhead.pod_fixed:
        return about.refused(_OVERHEAD_MISMATCH_MESSAGE)
    else:
        spec = evolve(spec, overhead=runtime.overhead.pod_fixed)
    if runtime.scheduling is not None:
        for key, value in runtime.scheduling.node_selector.items():
            pod_value = spec.node_selector.get(key, value)
            if pod_value != value:
                return about.refused(_SELECTOR_CONFLICT_MESSAGE.format(key, value, key, pod_value))
        spec = merge_runtime_scheduling(spec, runtime.scheduling)
    return evolve(pod, spec=spec)


_UNEXPECTED_OVERHEAD_MESSAGE = (
    "pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead"
)
_OVERHEAD_MISMATCH_MESSAGE = (
    "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead"
)
_SELECTOR_CONFLICT_MESSAGE = (
    "conflict: runtimeClass.scheduling.nodeSelector[{}] = {}; pod.spec.nodeSelector[{}] = {}"
)


def merge_runtime_scheduling(spec: PodSpec, scheduling: Scheduling) -> PodSpec:
    """Return the pod spec merged with the RuntimeClass's node selector and tolerations."""
    tolerations = (*spec.tolerations, *scheduling.tolerations)
    # Drop each toleration that another one covers.
    needed: list[Toleration] = []
    for number, each in enumerate(tolerations):
        later = [other for other in tolerations[number:] if other != each]
        if not any(_is_toleration_superset(other, each) for other in (*needed, *later)):
            needed.append(each)
    selector = spec.node_selector.update(scheduling.node_selector)
    return evolve(spec, node_selector=selector, tolerations=tuple(needed))


def _is_toleration_superset(superset: Toleration, subset: Toleration) -> bool:
    """Return whether ``superset`` tolerates all that ``subset`` does, for at least as long.

    Models ``isSuperset``.
    """
    if superset == subset:
        return True
    if superset.key != subset.key and superset.key:
        return False
    if superset.effect not in ("", subset.effect):
        return False
    if superset.toleration_seconds is not None:
        seconds = subset.toleration_seconds
        if seconds is None or seconds > superset.toleration_seconds:
            return False
    return superset.operator == "Exists" or (
        subset.operator == "Equal" and superset.value == subset.value
    )
