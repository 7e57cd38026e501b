"""RuntimeClass: a pod pays for the runtime that it names, and goes where that is.

Models ``plugin/pkg/admission/runtimeclass``. Rules of this file: only the class says what a pod's
overhead is; a pod that says something else is refused.
"""

from __future__ import annotations

from wavetank.model.api.carried import text_of
from wavetank.model.api.kinds import store_key
from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.api.runtime_class import RuntimeClass, Scheduling
from wavetank.model.api.selectors import Toleration
from wavetank.model.apiserver.admission.about import CREATE, About
from wavetank.model.apiserver.asks import FromCache, Part, read
from wavetank.model.evolve import evolve


def with_runtime(about: About) -> Part:
    """The pod with what its runtime class says, or why it is refused."""
    pod: Pod = about.obj
    name = text_of(pod.spec.rest, "runtimeClassName")
    if about.operation != CREATE or not (name or pod.spec.overhead):
        return pod
    runtime: RuntimeClass | None = None
    if name:
        cached = yield FromCache(RuntimeClass.kind, name)
        found = cached or (yield from read(store_key(RuntimeClass.kind, name)))
        if found is None:
            return about.refused(f'pod rejected: RuntimeClass "{name}" not found')
        runtime = found.obj if cached else found.value
    spec = pod.spec
    if runtime is None or runtime.overhead is None:
        if spec.overhead:
            return about.refused(_UNFOUNDED)
    elif spec.overhead and spec.overhead != runtime.overhead.pod_fixed:
        return about.refused(_ANOTHER)
    else:
        spec = evolve(spec, overhead=runtime.overhead.pod_fixed)
    if runtime is not None and runtime.scheduling is not None:
        for key, value in runtime.scheduling.node_selector.items():
            said = spec.node_selector.get(key, value)
            if said != value:
                return about.refused(_ELSEWHERE.format(key, value, key, said))
        spec = where_it_is(spec, runtime.scheduling)
    return pod if spec is pod.spec else evolve(pod, spec=spec)


_UNFOUNDED = "pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead"
_ANOTHER = "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead"
_ELSEWHERE = (
    "conflict: runtimeClass.scheduling.nodeSelector[{}] = {}; pod.spec.nodeSelector[{}] = {}"
)


def where_it_is(spec: PodSpec, scheduling: Scheduling) -> PodSpec:
    """The spec of a pod that goes where its runtime is."""
    every = (*spec.tolerations, *scheduling.tolerations)
    needed: list[Toleration] = []
    for number, each in enumerate(every):
        later = [other for other in every[number + 1 :] if other != each]
        if not any(_stands_for(other, each) for other in (*needed, *later)):
            needed.append(each)
    selector = spec.node_selector.update(scheduling.node_selector)
    return evolve(spec, node_selector=selector, tolerations=tuple(needed))


def _stands_for(wide: Toleration, narrow: Toleration) -> bool:
    """Whether the wide one tolerates all that the narrow one does, as long (``isSuperset``)."""
    if wide == narrow:
        return True
    exists = wide.operator == "Exists"
    if wide.key != narrow.key and (wide.key or not exists):
        return False
    if wide.effect not in ("", narrow.effect):
        return False
    if wide.effect == "NoExecute" and wide.toleration_seconds is not None:
        seconds = narrow.toleration_seconds
        if seconds is None or seconds > wide.toleration_seconds:
            return False
    return exists or (narrow.operator == "Equal" and wide.value == narrow.value)
