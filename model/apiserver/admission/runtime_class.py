"""RuntimeClass admission plugin: applies a class's overhead and scheduling constraints to pods.

Models ``plugin/pkg/admission/runtimeclass``. Only the RuntimeClass determines a pod's overhead; a
pod that specifies a different one is rejected.
"""

from __future__ import annotations

from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.api.runtime_class import RuntimeClass, Scheduling
from wavetank.model.api.selectors import Toleration
from wavetank.model.api.untyped_fields import text_of
from wavetank.model.apiserver.admission.attributes import About, looked_up
from wavetank.model.apiserver.denial import Policy
from wavetank.model.apiserver.effects import Part
from wavetank.model.evolve import evolve


def with_runtime(about: About) -> Part:
    """Return the pod with its RuntimeClass's overhead and scheduling applied, or a rejection."""
    pod: Pod = about.obj
    name = text_of(pod.spec.rest, "runtimeClassName")
    spec = pod.spec
    if not name:
        return about.refused(_UNFOUNDED) if spec.overhead else pod
    runtime: RuntimeClass | None = yield from looked_up(RuntimeClass.kind, name)
    if runtime is None:
        return about.refused(
            f'pod rejected: RuntimeClass "{name}" not found', Policy.REFERENCE, name
        )
    if runtime.overhead is None:
        if spec.overhead:
            return about.refused(_UNFOUNDED)
    elif spec.overhead and spec.overhead != runtime.overhead.pod_fixed:
        return about.refused(_ANOTHER)
    else:
        spec = evolve(spec, overhead=runtime.overhead.pod_fixed)
    if runtime.scheduling is not None:
        for key, value in runtime.scheduling.node_selector.items():
            pod_value = spec.node_selector.get(key, value)
            if pod_value != value:
                return about.refused(_ELSEWHERE.format(key, value, key, pod_value))
        spec = where_it_is(spec, runtime.scheduling)
    return evolve(pod, spec=spec)


_UNFOUNDED = "pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead"
_ANOTHER = "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead"
_ELSEWHERE = (
    "conflict: runtimeClass.scheduling.nodeSelector[{}] = {}; pod.spec.nodeSelector[{}] = {}"
)


def where_it_is(spec: PodSpec, scheduling: Scheduling) -> PodSpec:
    """Return the pod spec merged with the RuntimeClass's node selector and tolerations."""
    tolerations = (*spec.tolerations, *scheduling.tolerations)
    needed: list[Toleration] = []
    for number, each in enumerate(tolerations):
        later = [other for other in tolerations[number:] if other != each]
        if not any(_stands_for(other, each) for other in (*needed, *later)):
            needed.append(each)
    selector = spec.node_selector.update(scheduling.node_selector)
    return evolve(spec, node_selector=selector, tolerations=tuple(needed))


def _stands_for(wide: Toleration, narrow: Toleration) -> bool:
    """Return whether ``wide`` tolerates all that ``narrow`` does, for as long (``isSuperset``)."""
    if wide == narrow:
        return True
    if wide.key != narrow.key and wide.key:
        return False
    if wide.effect not in ("", narrow.effect):
        return False
    if wide.toleration_seconds is not None:
        seconds = narrow.toleration_seconds
        if seconds is None or seconds > wide.toleration_seconds:
            return False
    return wide.operator == "Exists" or (narrow.operator == "Equal" and wide.value == narrow.value)
