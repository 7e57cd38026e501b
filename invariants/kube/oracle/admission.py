"""Prediction of whether admission control accepts one more pod of a template.

The prediction reads classes, ServiceAccounts, LimitRanges and ResourceQuotas directly. It does not
call the model's admission chain.
"""

from __future__ import annotations

from typing import Any

from wavetank.invariants.feasibility.problem import effective_requests
from wavetank.invariants.kube.oracle.limit_ranges import apply_limit_ranges
from wavetank.invariants.kube.oracle.pod_security import violates_pod_security
from wavetank.invariants.kube.oracle.pods import all_containers
from wavetank.invariants.kube.oracle.public_facts import has_process
from wavetank.model.api.account import ServiceAccount
from wavetank.model.api.pod import PodSpec
from wavetank.model.api.quantity import parse_quantity
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.runtime_class import RuntimeClass
from wavetank.model.api.untyped_fields import enumerate_list_field, nested_object
from wavetank.model.cluster.cluster import CLIENTS_PROCESS, ControlPlane
from wavetank.model.evolve import evolve

OBJECT_COUNT_QUOTAS = (
    "pods",
    "count/pods",
    "count/replicasets.apps",
)
"""Object count quotas of which a workload controller may need one more unit."""


def is_admissible(plane: ControlPlane, spec: PodSpec, namespace: str) -> bool:
    """Return whether the pod's PriorityClass and ServiceAccount exist and it fits all quotas.

    A terminating namespace admits no pod, and Pod Security none that violates the enforced level.
    """
    namespace_obj = plane.object("Namespace", namespace)
    if namespace_obj is not None and namespace_obj.metadata.deletion_timestamp is not None:
        return False
    quotas = (q for q in plane.objects(ResourceQuota.kind) if q.metadata.namespace == namespace)
    if name := spec.rest.get("runtimeClassName"):
        runtime = plane.object("RuntimeClass", name)
        if runtime is None or _conflicts_with_runtime_class(spec, runtime):
            return False
        spec = evolve(spec, overhead=runtime.overhead.pod_fixed) if runtime.overhead else spec
    elif spec.overhead:
        return False
    defaulted_spec = apply_limit_ranges(plane, spec, namespace)
    return (
        _has_priority_class(plane, spec)
        and not lacks_image_reference(spec)
        and not _is_rejected_by_kubelet(plane, spec, namespace)
        and not (spec.node_name and spec.rest.get("schedulingGates"))  # valid only in a template
        and defaulted_spec is not None
        and not _exceeds_pod_limits(spec)
        and not _may_be_denied_by_policy(plane)
        and not _has_webhook_without_server(plane)
        and not violates_pod_security(plane, spec, namespace)
        and _has_service_account(plane, spec, namespace)
        and all(_fits_quota(quota, defaulted_spec) for quota in quotas)
    )


def _is_rejected_by_kubelet(plane: ControlPlane, spec: PodSpec, namespace: str) -> bool:
    """Return whether the spec bypasses the scheduler, and its kubelet has rejected such a pod.

    A ReplicaSet then replaces its pods forever. Other invariants check each rejection.
    """
    return bool(spec.node_name) and any(
        (pod.spec.node_name, pod.metadata.namespace) == (spec.node_name, namespace)
        and pod.status.reason.startswith(("OutOf", "NodeAffinity", "NodePorts"))
        and [each.image for each in pod.spec.containers] == [each.image for each in spec.containers]
        for pod in plane.objects("Pod")
    )


def lacks_image_reference(spec: PodSpec) -> bool:
    """Return whether an image volume has no reference, which is valid only in a template."""
    images = (each.get("image") for _, each in enumerate_list_field(spec.rest, "volumes"))
    return any(each is not None and not each.get("reference") for each in images)


def _conflicts_with_runtime_class(spec: PodSpec, runtime: RuntimeClass) -> bool:
    if spec.overhead and spec.overhead != (runtime.overhead and runtime.overhead.pod_fixed):
        return True
    selected = runtime.scheduling.node_selector.items() if runtime.scheduling else ()
    return any(spec.node_selector.get(key, value) != value for key, value in selected)


def has_quota_on(plane: ControlPlane, namespace: str, *names: str) -> bool:
    """Return whether a quota in the namespace limits a resource whose name ends in one of these."""
    quotas = (q for q in plane.objects(ResourceQuota.kind) if q.metadata.namespace == namespace)
    return any(name.endswith(names) for q in quotas for name in q.spec.rest.get("hard") or ())


def _may_be_denied_by_policy(plane: ControlPlane) -> bool:
    """Return whether an enforced ValidatingAdmissionPolicy has a rule for pods."""
    policies = plane.stored_objects("ValidatingAdmissionPolicy")
    return any(
        resource.partition("/")[0] in ("pods", "replicasets", "*")
        for each in policies
        for rule in each.spec.rest["matchConstraints"].get("resourceRules") or ()
        for resource in rule.get("resources") or ()
    )


def _has_webhook_without_server(plane: ControlPlane) -> bool:
    """Return whether an in-cluster webhook fails closed, and no workload is meant to serve it."""
    for kind in ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"):
        for obj in plane.stored_objects(kind):
            for _, hook in enumerate_list_field(obj.rest, "webhooks"):
                behaviour = obj.metadata.annotations.get(f"webhook.wavetank/{hook.get('name')}")
                if behaviour != "in-cluster" or hook.get("failurePolicy") == "Ignore":
                    continue
                wanted = nested_object(hook, "clientConfig", "service")
                service = plane.object("Service", f"{wanted.get('namespace')}/{wanted.get('name')}")
                if service is None or not _selects_working_workload(plane, service):
                    return True
    return False


def _selects_working_workload(plane: ControlPlane, service: Any) -> bool:
    return any(
        each.metadata.namespace == service.metadata.namespace
        and each.metadata.deletion_timestamp is None
        and getattr(each.spec, "replicas", 1) > 0
        and all(each.spec.template.labels.get(k) == v for k, v in service.spec.selector.items())
        and all(c.image not in plane.config.bad_images for c in each.spec.template.spec.containers)
        for kind in ("Deployment", "StatefulSet", "DaemonSet")
        for each in plane.objects(kind)
    )


def _exceeds_pod_limits(spec: PodSpec) -> bool:
    """Return whether the containers request more than a pod-level limit, which a template may."""
    if spec.resources is None:
        return False
    requests = effective_requests(PodSpec(spec.containers, init_containers=spec.init_containers))
    return any(requests.get(name, 0) > limit for name, limit in spec.resources.limits.items())


def _has_priority_class(plane: ControlPlane, spec: PodSpec) -> bool:
    """Return whether the pod's PriorityClass exists, and agrees with what the pod states."""
    name = spec.rest.get("priorityClassName") or ""
    priority_class = plane.object("PriorityClass", name) if name else None
    if (
        name
        and priority_class is None
        and name not in ("system-cluster-critical", "system-node-critical")
    ):
        return False
    policy = (
        priority_class and priority_class.rest.get("preemptionPolicy")
    ) or "PreemptLowerPriority"
    if (spec.priority or "priority" in spec.rest) and spec.priority != (
        priority_class.value if priority_class else 0
    ):
        return False
    return bool(spec.rest.get("preemptionPolicy", policy) == policy)


def _has_service_account(plane: ControlPlane, spec: PodSpec, namespace: str) -> bool:
    """Return whether the pod's ServiceAccount exists.

    A default cluster without external clients assumes any account that has not been deleted, unless
    the configuration has the namespace's plain ``default`` account. Others do not require it in a
    namespace that has no ``default`` account.
    """
    name = spec.rest.get("serviceAccountName")
    account = "ServiceAccount", f"{namespace}/{name}"
    if not name or plane.object(*account) is not None:
        return True
    lacks_default = plane.object("ServiceAccount", f"{namespace}/default") is None
    if not plane.config.default_cluster or has_process(plane, CLIENTS_PROCESS):
        return lacks_default
    listed = {
        each.metadata.namespace
        for each in plane.config.objects
        if isinstance(each, ServiceAccount)
        and each.metadata.name == "default"
        and {"imagePullSecrets", "automountServiceAccountToken"}.isdisjoint(each.rest)
    }
    if namespace in listed and not lacks_default:
        return False
    return name == "default" or account not in plane.known_missing


def _fits_quota(quota: ResourceQuota, spec: PodSpec) -> bool:
    """Return whether the pod fits the quota's status. Other invariants check that status."""
    used = quota.status.rest.get("used") or {}
    containers = all_containers(spec)
    for name, hard in (quota.status.rest.get("hard") or {}).items():
        resource = name.removeprefix("requests.").removeprefix("limits.")
        # A missing request defaults to the limit.
        amounts = [
            c.limits if name.startswith("limits.") else c.limits.update(c.requests)
            for c in containers
        ]
        # A quota on CPU or memory requires every container to specify it.
        if resource in ("cpu", "memory") and not all(resource in each for each in amounts):
            return False
        needed = (
            1 if name in OBJECT_COUNT_QUOTAS else sum(each.get(resource, 0) for each in amounts)
        )
        if spec.resources is not None:
            pod_level = spec.resources.limits
            pod_level = (
                pod_level
                if name.startswith("limits.")
                else pod_level.update(spec.resources.requests)
            )
            needed = max(needed, pod_level.get(resource, 0))
        needed += spec.overhead.get(resource, 0)
        scale = 1000 if resource == "cpu" else 1
        remaining = parse_quantity(str(hard), scale) - parse_quantity(str(used.get(name, 0)), scale)
        if needed > max(remaining, 0):
            return False
    return True
