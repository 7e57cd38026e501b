"""Warnings about pods that lack their PriorityClass or RuntimeClass, and so never exist."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.manifests import Manifests
from wavetank.manifests.inventory.admission import AdmissionPolicy
from wavetank.manifests.inventory.workloads import kind_and_key_of, representative_pod
from wavetank.model.apiserver.admission.config import PRIORITY_PLUGIN, RUNTIME_CLASS_PLUGIN
from wavetank.model.cluster.config import KubeConfig

_FIXES = {
    PRIORITY_PLUGIN: "define a PriorityClass, and name it in priorityClassName",
    RUNTIME_CLASS_PLUGIN: "define a RuntimeClass, and name it in runtimeClassName",
}


def describe_rejected_pods(config: KubeConfig) -> Iterator[str]:
    """Yield a warning for each such workload or later pod. An initial pod exists regardless."""
    if not config.default_cluster:
        return
    objects = (*config.assumed_objects, *config.objects, *config.edits, *(config.running or ()))
    policy = AdmissionPolicy(Manifests(objects))
    initial = {kind_and_key_of(each) for each in config.objects if each.kind == "Pod"}
    for obj in (*config.objects, *config.edits):
        pod = representative_pod(obj)
        name = kind_and_key_of(obj)
        if pod is None or name in initial:
            continue
        for plugin, fix in _FIXES.items():
            if rejection := policy.create(pod, (plugin,))[1]:
                yield f"{name} is not tested, as admission rejects its pods: {rejection}; {fix}"
