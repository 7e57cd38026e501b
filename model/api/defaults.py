"""API server defaulting: the defaults that depend on other fields.

Models ``pkg/apis/*/v1/defaults.go``. A constant default is the attribute's default or an entry in
the class's ``IMPLIED``, and :func:`filled` makes it explicit. Defaults inside uninterpreted fields
are in ``carried``. Each function is idempotent and returns the same object if nothing is missing.
"""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Callable, Mapping
from typing import Any, TypeVar

from wavetank.model.api.autoscaling import HorizontalPodAutoscaler, cpu_at
from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.codec import decode, encode, filled
from wavetank.model.api.config import Secret
from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.api.daemon_set import DaemonSet, NodeByNode
from wavetank.model.api.json_mapping import ABSENT, NOTHING, Rest
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Container, Pod, PodSpec, PodTemplate
from wavetank.model.api.quota import LimitRange
from wavetank.model.api.service import Service
from wavetank.model.api.stateful_set import PartitionedUpdate, StatefulSet
from wavetank.model.api.storage import PersistentVolume
from wavetank.model.api.untyped_fields import completed, with_defaults, within
from wavetank.model.api.webhooks import WebhookConfiguration
from wavetank.model.api.workloads import (
    Deployment,
    ReplicaSet,
    ReplicationController,
    RollingUpdate,
)
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

T = TypeVar("T")
Default = Callable[[Any], Any]
Workload = TypeVar("Workload", Deployment, ReplicaSet, StatefulSet, DaemonSet, Job)


def nothing_more(obj: T) -> T:
    """Apply only the constant defaults, for kinds that have no others."""
    return _filled(obj)


def pod(obj: Pod) -> Pod:
    """Default a Pod: missing requests take the value of the limits, and the QoS class is set."""
    spec = pod_spec(obj.spec)
    for field in ("containers", "init_containers"):
        if any(each.resources.limits for each in getattr(spec, field)):
            spec = _with(spec, **{field: tuple(map(_requesting, getattr(spec, field)))})
    if spec.rest.get("hostNetwork") is True:
        spec = _with(spec, containers=tuple(map(_on_the_nodes_network, spec.containers)))
    if "enableServiceLinks" not in spec.rest:
        spec = evolve(spec, rest=_LINKED if not spec.rest else spec.rest.update(_LINKED))
    status = obj.status
    if "qosClass" not in status.rest:
        qos = _QOS[qos_class(spec)]
        status = evolve(status, rest=qos if not status.rest else status.rest.update(qos))
    return _filled(_with(obj, spec=spec, status=status))


def _on_the_nodes_network(container: Container) -> Container:
    """Default each hostPort to its containerPort, for a pod on the host network."""
    ports = tuple(
        port if port.host_port else evolve(port, host_port=port.container_port)
        for port in container.ports
    )
    return _with(container, ports=ports)


_LINKED: Rest = FrozenMap({"enableServiceLinks": True})
_QOS: Mapping[str, Rest] = {
    name: FrozenMap({"qosClass": name}) for name in ("BestEffort", "Burstable", "Guaranteed")
}


def qos_class(spec: PodSpec) -> str:
    """Return the pod's QoS class (pkg/apis/core/v1/helper/qos).

    The class is Guaranteed if every container's limits equal its requests, BestEffort if no
    container has requests or limits, and Burstable otherwise. Pod-level resources, if set, replace
    those of the containers.
    """
    resources = [each.resources for each in (*spec.init_containers, *spec.containers)]
    if spec.resources is not None:
        resources = [spec.resources]
    if not any(each.requests.get(n) or each.limits.get(n) for each in resources for n in _COMPUTE):
        return "BestEffort"
    if all(
        each.limits.get(n) and each.limits.get(n) == each.requests.get(n, each.limits.get(n))
        for each in resources
        for n in _COMPUTE
    ):
        return "Guaranteed"
    return "Burstable"


_COMPUTE = ("cpu", "memory")


def pod_spec(spec: PodSpec) -> PodSpec:
    """Default a pod spec."""
    containers = tuple(map(_container, spec.containers))
    init_containers = tuple(map(_container, spec.init_containers))
    spec = _with(spec, containers=containers, init_containers=init_containers)
    if spec.rest.get("serviceAccount"):  # the legacy name of serviceAccountName
        account = spec.rest.get("serviceAccountName") or spec.rest["serviceAccount"]
        spec = evolve(
            spec, rest=spec.rest.discard("serviceAccount").set("serviceAccountName", account)
        )
    return _carrying(spec, "core/v1/PodSpec")


def _carrying(value: T, struct: str) -> T:
    """Return the value with defaults applied inside its uninterpreted fields."""
    rest: Rest = value.rest  # type: ignore[attr-defined]
    return _with(value, rest=with_defaults(rest, struct)) if rest else value


def _container(container: Container) -> Container:

    container = _carrying(container, "core/v1/Container")
    for name in ("readiness_probe", "liveness_probe"):
        probe = getattr(container, name)
        if probe is not None and probe.rest:
            container = _with(container, **{name: _carrying(probe, "core/v1/Probe")})
    return container


def _requesting(container: Container) -> Container:
    """Default a container's missing requests to its limits. Applies to pods, not to templates."""
    resources = container.resources
    if container.requests is resources.requests:
        return container
    data = encode(resources)
    data["requests"] = data["limits"] | (data.get("requests") or {})
    return evolve(container, resources=decode(type(resources), data))


def workload(obj: Workload) -> Workload:
    """Default a workload, applying the pod spec defaults to its template."""
    spec = _with(obj.spec, template=_template(obj.spec.template))
    return _filled(_with(obj, spec=_carrying(spec, _SPECS[obj.kind])))


_SPECS = {
    "Deployment": "apps/v1/DeploymentSpec",
    "ReplicaSet": "apps/v1/ReplicaSetSpec",
    "StatefulSet": "apps/v1/StatefulSetSpec",
    "DaemonSet": "apps/v1/DaemonSetSpec",
    "Job": "batch/v1/JobSpec",
}


def _template(template: PodTemplate) -> PodTemplate:
    return _with(template, spec=pod_spec(template.spec))


def replication_controller(obj: ReplicationController) -> ReplicationController:
    """Default a ReplicationController: its labels and selector default to the template's labels."""
    template = _template(obj.spec.template)
    spec = _with(obj.spec, template=template, labels=obj.spec.labels or template.labels)
    metadata = _with(obj.metadata, labels=obj.metadata.labels or template.labels)
    return _filled(_with(obj, metadata=metadata, spec=spec))


def deployment(obj: Deployment) -> Deployment:
    """Default a Deployment: RollingUpdate gets its default limits, and Recreate gets none."""
    strategy = obj.spec.strategy
    if strategy.type == "RollingUpdate" and strategy.rolling_update is None:
        strategy = evolve(strategy, rolling_update=RollingUpdate())
        obj = evolve(obj, spec=evolve(obj.spec, strategy=strategy))
    return workload(obj)


def stateful_set(obj: StatefulSet) -> StatefulSet:
    """Default a StatefulSet, including its rolling update partition and volume claim templates."""
    spec = obj.spec
    strategy = spec.update_strategy
    if strategy.type == "RollingUpdate" and strategy.rolling_update is None:
        strategy = evolve(strategy, rolling_update=PartitionedUpdate())
    raw_claims: Rest = FrozenMap({"volumeClaimTemplates": spec.volume_claim_templates})
    claims = with_defaults(raw_claims, _SPECS[obj.kind])["volumeClaimTemplates"]
    return workload(
        _with(obj, spec=_with(spec, update_strategy=strategy, volume_claim_templates=claims))
    )


def daemon_set(obj: DaemonSet) -> DaemonSet:
    """Default a DaemonSet, including its rolling update limits."""
    strategy = obj.spec.update_strategy
    if strategy.type == "RollingUpdate" and strategy.rolling_update is None:
        strategy = evolve(strategy, rolling_update=NodeByNode())
    return workload(_with(obj, spec=_with(obj.spec, update_strategy=strategy)))


def job(obj: Job) -> Job:
    """Default a Job: parallelism defaults to 1, and so does completions if both are unset."""
    spec = obj.spec
    if spec.completions is None and spec.parallelism is None:
        spec = evolve(spec, completions=1, parallelism=1)
    elif spec.parallelism is None:
        spec = evolve(spec, parallelism=1)
    left_out = {key for key, value in spec.rest.items() if value in (ABSENT, None)}
    if spec.backoff_limit_per_index is not None and "backoffLimit" in left_out:
        spec = evolve(spec, backoff_limit=2**31 - 1, rest=spec.rest.discard("backoffLimit"))
    if spec.pod_failure_policy is not None and "podReplacementPolicy" in left_out:
        rest = spec.rest.discard("podReplacementPolicy")
        spec = evolve(spec, pod_replacement_policy="Failed", rest=rest)
    return workload(_with(obj, spec=spec))


def cron_job(obj: CronJob) -> CronJob:
    """Default a CronJob, applying the pod spec defaults inside its Job template."""
    job_template = obj.spec.job_template
    spec = _with(job_template.spec, template=_template(job_template.spec.template))
    return _filled(_with(obj, spec=_with(obj.spec, job_template=_with(job_template, spec=spec))))


def service(obj: Service) -> Service:
    """Default a Service. An unset targetPort takes the value of its port."""
    ports = tuple(
        evolve(port, target_port=port.port) if port.target_port in (0, "") else port
        for port in obj.spec.ports
    )
    spec = _with(obj.spec, ports=ports)
    if spec.type == "ClusterIP" and spec.rest.get("externalIPs"):
        policy = spec.rest.get("externalTrafficPolicy") or "Cluster"
        spec = _with(spec, rest=spec.rest.set("externalTrafficPolicy", policy))
    if spec.rest.get("sessionAffinity") == "ClientIP" and not within(
        spec.rest, "sessionAffinityConfig", "clientIP"
    ):
        spec = evolve(spec, rest=spec.rest.set("sessionAffinityConfig", _THREE_HOURS))
    if "sessionAffinityConfig" in spec.rest and spec.rest.get("sessionAffinity", ABSENT) in (
        ABSENT,
        None,
    ):
        spec = evolve(spec, rest=spec.rest.discard("sessionAffinityConfig"))
    return _filled(_with(obj, spec=spec, status=_carrying(obj.status, "core/v1/ServiceStatus")))


_THREE_HOURS: Rest = FrozenMap({"clientIP": FrozenMap({"timeoutSeconds": 10800})})


def namespace(obj: Namespace) -> Namespace:
    """Default a Namespace: label it with its name, so that namespace selectors can match it."""
    labels = obj.metadata.labels.set("kubernetes.io/metadata.name", obj.metadata.name)
    if not obj.metadata.name or labels == obj.metadata.labels:
        return _filled(obj)
    return _filled(evolve(obj, metadata=evolve(obj.metadata, labels=labels)))


def secret(obj: Secret) -> Secret:
    """Default a Secret: move stringData into data, base64-encoded."""
    texts = obj.rest.get("stringData", ABSENT)
    if texts is ABSENT:
        return _filled(obj)
    given = texts if isinstance(texts, FrozenMap) else NOTHING
    data = {key: b64encode(str(text).encode()).decode() for key, text in given.items()}
    rest = obj.rest.discard("stringData")
    return _filled(evolve(obj, data=obj.data.update(data), rest=rest or NOTHING))


def limit_range(obj: LimitRange) -> LimitRange:
    """Default a LimitRange: container bounds also serve as default limits and requests."""
    return _filled(_with(obj, spec=_carrying(obj.spec, "core/v1/LimitRangeSpec")))


def ingress_class(obj: Any) -> Any:
    """Default an IngressClass: the scope of its parameters defaults to Cluster."""
    return _filled(_with(obj, spec=_carrying(obj.spec, "networking/v1/IngressClassSpec")))


def webhooks(obj: WebhookConfiguration) -> WebhookConfiguration:
    """Default a webhook configuration, including each webhook's failure policy and timeout."""
    return _filled(_carrying(obj, f"admissionregistration/v1/{obj.kind}"))


def definition(obj: CustomResourceDefinition) -> CustomResourceDefinition:
    """Default a CustomResourceDefinition: singular name, listKind and conversion strategy None."""
    names = obj.spec.names
    rest = completed(names.rest, {"listKind": names.kind and f"{names.kind}List"})
    names = _with(names, singular=names.singular or names.kind.lower(), rest=rest)
    spec = _with(obj.spec, names=names, rest=completed(obj.spec.rest, _NO_CONVERSION))
    return _filled(_with(obj, spec=spec))


_NO_CONVERSION: Rest = FrozenMap({"conversion": FrozenMap({"strategy": "None"})})


def autoscaler(obj: HorizontalPodAutoscaler) -> HorizontalPodAutoscaler:
    """Default a HorizontalPodAutoscaler. The default metric is CPU, the only one that v1 has."""
    spec = obj.spec
    percent = spec.rest.get(_TARGET_OF_V1, ABSENT)
    if percent is not ABSENT:
        rest = spec.rest.discard(_TARGET_OF_V1)
        spec = evolve(spec, rest=rest or NOTHING)
        if isinstance(percent, int):
            spec = evolve(spec, metrics=(cpu_at(percent),))
    raw_spec: Rest = FrozenMap({"metrics": spec.metrics, "behavior": spec.behavior})
    raw_spec = with_defaults(raw_spec, "autoscaling/v2/HorizontalPodAutoscalerSpec")
    spec = _with(spec, metrics=raw_spec["metrics"], behavior=raw_spec["behavior"])
    return _filled(_with(obj, spec=spec))


_TARGET_OF_V1 = "targetCPUUtilizationPercentage"


def volume(obj: PersistentVolume) -> PersistentVolume:
    """Default a PersistentVolume. Its source gets the same defaults as in a pod."""
    return _filled(_with(obj, spec=_carrying(obj.spec, "core/v1/PersistentVolumeSpec")))


def node(obj: Node) -> Node:
    """Default a Node: align podCIDR with podCIDRs, and default allocatable to capacity."""
    first, cidrs = obj.spec.rest.get("podCIDR"), obj.spec.rest.get("podCIDRs") or ()
    if first or cidrs:  # the legacy podCIDR is the first of podCIDRs, and wins a conflict
        cidrs = (first,) if first and cidrs[:1] != (first,) else cidrs
        rest = obj.spec.rest.update({"podCIDR": next(iter(cidrs)), "podCIDRs": cidrs})
        obj = _with(obj, spec=_with(obj.spec, rest=rest))
    status = obj.status
    if not status.allocatable and status.capacity:
        obj = evolve(obj, status=evolve(status, allocatable=status.capacity))
    return _filled(obj)


def _filled(obj: T) -> T:
    done: T = filled(obj)
    return done


def _with(value: T, **changes: Any) -> T:
    """Return the value with these fields changed, or the same object if they are already equal."""
    if all(getattr(value, name) == new for name, new in changes.items()):
        return value
    changed: T = evolve(value, **changes)
    return changed
