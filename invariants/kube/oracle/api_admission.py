"""The reasons for which validating admission plugins forbid a write.

Sources: Admission Control in Kubernetes, Limit Ranges, and Resource Quotas.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.kube.oracle.api_constraints import values_at
from wavetank.invariants.kube.oracle.api_defaults import containers_in, priority_class
from wavetank.invariants.kube.oracle.api_objects import Lister, amount, at
from wavetank.invariants.kube.oracle.pod_security import ENFORCE, failed_controls
from wavetank.invariants.kube.oracle.quotas import (
    amounts_of,
    pod_totals,
    unspecified_resources,
    usage_increase,
)
from wavetank.model.api.codec import decode
from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.pod import PodSpec
from wavetank.model.cluster.cluster import ControlPlane


def class_denials(obj: Any, old: Any, listed: Lister) -> Iterator[str]:
    """Yield the conflicts with a PriorityClass, RuntimeClass or StorageClass."""
    spec, size = obj.get("spec"), "spec.resources.requests.storage"
    if obj["kind"] == "Pod" and not old:
        chosen = priority_class(spec, listed)
        if at(chosen, "value", "") != spec.get("priority") or spec["preemptionPolicy"] != at(
            chosen, "preemptionPolicy", "PreemptLowerPriority"
        ):
            yield "the priority is not that of an existing PriorityClass"
        runtime = listed("RuntimeClass").get(spec.get("runtimeClassName"))
        if (
            (spec.get("runtimeClassName") and not runtime)
            or at(runtime, "scheduling.nodeSelector", {}).items() - spec["nodeSelector"].items()
            or at(runtime, "overhead.podFixed") != spec.get("overhead")
        ):
            yield "the RuntimeClass is missing, or has another node selector or overhead"
    elif obj.get("globalDefault") and not at(old, "globalDefault"):
        if priority_class({}, listed).get("globalDefault"):
            yield "another PriorityClass is the default"
    elif old and amount(at(obj, size, 0)) > amount(at(old, size, 0)):
        storage_class = listed("StorageClass").get(at(old, "spec.storageClassName"))
        if not at(storage_class, "allowVolumeExpansion"):
            yield "the claim's class allows no expansion"


def _limited_parts(obj: Any, type: str) -> list[Any]:
    spec = obj.get("spec")
    if (obj["kind"], type) == ("Pod", "Container"):
        return [each["resources"] for each in containers_in(spec)]
    if obj["kind"] != type:
        return []
    if type != "Pod":
        return [dict.fromkeys(("requests", "limits"), spec["resources"]["requests"])]
    pod = decode(PodSpec, spec | {"overhead": {}})
    return [
        {
            side: {k: f"{v}m" if k == "cpu" else v for k, v in pod_totals(pod, side).items()}
            for side in ("requests", "limits")
        }
    ]


def limit_denials(obj: Any, listed: Lister) -> Iterator[str]:
    """Yield each bound of a LimitRange that a pod or claim is outside of."""
    for item in (
        e for each in listed("LimitRange").values() for e in values_at(each, "spec.limits")
    ):
        for part in _limited_parts(obj, item["type"]):
            for key in ("min", "max", "maxLimitRequestRatio"):
                for name, text in item.get(key, {}).items():
                    request, limit = (
                        amount(at(part, e, {}).get(name, 0)) for e in ("requests", "limits")
                    )
                    most = amount(text) * (1 if key == "max" else request / 1000)
                    if request < amount(text) if key == "min" else not 0 < limit <= most:
                        yield f"{name} violates the {key} of a LimitRange"


def security_denials(pod: Any, old: Any, namespace: Any, release: str) -> list[str]:
    """Return the failed Pod Security controls of a new pod, or of one with a new image."""

    def all_containers(each: Any) -> list[Any]:
        return [*containers_in(each["spec"]), *at(each, "spec.ephemeralContainers", ())]

    labels = at(namespace, "metadata.labels", {})
    if ENFORCE not in labels or (
        old and len({str([c["image"] for c in all_containers(e)]) for e in (pod, old)}) == 1
    ):
        return []
    spec = decode(
        PodSpec, {"securityContext": {}} | pod["spec"] | {"containers": all_containers(pod)}
    )
    failed = failed_controls(labels, spec, at(pod, "metadata.annotations", {}), release)
    return [f"the pod fails the Pod Security control {each}" for each in failed]


def quota_denials(obj: Any, old: Any, plane: ControlPlane) -> Iterator[str]:
    """Yield each entry of a ResourceQuota that a write would exceed, or leaves unspecified."""
    quotas = plane.objects("ResourceQuota")
    if not quotas or obj["kind"] not in ("Pod", "Service", "PersistentVolumeClaim", "ConfigMap"):
        return
    was, now = (each and decode(KINDS[obj["kind"]].cls, each) for each in (old, obj))
    for quota in quotas:
        hard, used = amounts_of(quota, "hard"), amounts_of(quota, "used")
        for name, more in (increase := usage_increase(quota, was, now)).items():
            if used.get(name, hard[name]) + more > hard[name]:
                yield f"it exceeds the quota for {name}"
        if increase or not old:
            yield from (f"a quota requires {each}" for each in unspecified_resources(quota, now))
