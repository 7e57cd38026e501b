"""The pods that an autoscaler measures although they belong to another workload than its target.

An autoscaler finds pods by its target's selector, and ignores their owners
(``validateAndParseSelector`` in pkg/controller/podautoscaler/horizontal.go).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any

from wavetank.model.api.autoscaling import HorizontalPodAutoscaler
from wavetank.model.api.meta import controller_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.queries import WORKLOAD_DEPENDENTS
from wavetank.model.client.view import SharedPod, View
from wavetank.model.cluster.cluster import ControlPlane, pod_answers
from wavetank.model.controllers.autoscaling.metrics import pods_sharing_load
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import IdentityKey
from wavetank.model.semantic_types import Uid


def shared_pods(plane: ControlPlane, view: View) -> FrozenMap[Uid, SharedPod]:
    """Return the shared pods, by UID, in the view of the autoscaler controller."""
    answers = pod_answers(plane.config, plane.store.keys)
    key = IdentityKey(view.cache(HorizontalPodAutoscaler)), IdentityKey(view.cache(Pod))
    found: FrozenMap[Uid, SharedPod] | None = answers.get(key)
    if found is None:
        found = answers[key] = _find_shared_pods(plane, view)
    return found


def _find_shared_pods(plane: ControlPlane, view: View) -> FrozenMap[Uid, SharedPod]:
    autoscalers = Counter[Uid]()
    workloads: dict[Uid, Any] = {}
    for scaler in view.list(HorizontalPodAutoscaler):
        namespace = scaler.metadata.namespace
        if (target := _workload(plane, namespace, scaler.spec.scale_target_ref)) is None:
            continue
        for pod in view.cache(Pod).selected(namespace, getattr(target.spec, "selector", None)):
            autoscalers[pod.metadata.uid] += 1
            if (owners := list(_owners(plane, pod))) and target not in owners:
                workloads[pod.metadata.uid] = owners[-1]
    return FrozenMap(
        {
            uid: SharedPod(each, len(pods_sharing_load(plane.pods_of(each))), autoscalers[uid])
            for uid, each in workloads.items()
        }
    )


def _owners(plane: ControlPlane, pod: Pod) -> Iterator[Any]:
    """Yield the workload that controls a pod, and then the one that controls that workload."""
    if owner := _workload(plane, pod.metadata.namespace, controller_of(pod)):
        yield owner
        if parent := _workload(plane, pod.metadata.namespace, controller_of(owner)):
            yield parent


def _workload(plane: ControlPlane, namespace: str, reference: Any) -> Any:
    if reference is None or reference.kind not in WORKLOAD_DEPENDENTS:
        return None
    return plane.stored_object(reference.kind, f"{namespace}/{reference.name}")
