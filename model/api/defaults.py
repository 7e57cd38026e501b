"""What the API server fills in.

Models ``pkg/apis/*/v1/defaults.go``. Rules of this file: the default of a field is that of its
attribute, or stands in the class's ``IMPLIED``; :func:`filled` makes it said. What is inside fields
that nobody reads has its defaults in ``carried``. Here is only what depends on other fields.
Idempotent, and the same object where nothing is missing.
"""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Callable, Mapping
from typing import Any, TypeVar

from wavetank.model.api.autoscaling import HorizontalPodAutoscaler, cpu_at
from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.carried import completed, with_defaults, within
from wavetank.model.api.codec import decode, encode, filled
from wavetank.model.api.config import Secret
from wavetank.model.api.custom import CustomResourceDefinition
from wavetank.model.api.daemon_set import DaemonSet, NodeByNode
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Container, Pod, PodSpec, PodTemplate
from wavetank.model.api.quota import LimitRange
from wavetank.model.api.service import Service
from wavetank.model.api.stateful_set import PartitionedUpdate, StatefulSet
from wavetank.model.api.storage import PersistentVolume
from wavetank.model.api.webhooks import WebhookConfiguration
from wavetank.model.api.wire import ABSENT, NOTHING, Rest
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
    """Kinds without a default that depends on another field."""
    return _filled(obj)


def pod(obj: Pod) -> Pod:
    """A pod requests what it is limited to, where it does not say; its class follows."""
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
    """What a container listens on there is a port of the node."""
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
    """Guaranteed where all containers are limited to what they request, else Burstable, or
    BestEffort where none says anything (pkg/apis/core/v1/helper/qos). What is asked for the pod as
    a whole stands for what its containers ask."""
    every = [each.resources for each in (*spec.init_containers, *spec.containers)]
    if spec.resources is not None:
        every = [spec.resources]
    if not any(each.requests.get(n) or each.limits.get(n) for each in every for n in _COMPUTE):
        return "BestEffort"
    if all(
        each.limits.get(n) and each.limits.get(n) == each.requests.get(n, each.limits.get(n))
        for each in every
        for n in _COMPUTE
    ):
        return "Guaranteed"
    return "Burstable"


_COMPUTE = ("cpu", "memory")


def pod_spec(spec: PodSpec) -> PodSpec:
    """The spec of a pod."""
    containers = tuple(map(_container, spec.containers))
    init_containers = tuple(map(_container, spec.init_containers))
    spec = _with(spec, containers=containers, init_containers=init_containers)
    if spec.rest.get("serviceAccount"):  # its older name
        account = spec.rest.get("serviceAccountName") or spec.rest["serviceAccount"]
        spec = evolve(
            spec, rest=spec.rest.discard("serviceAccount").set("serviceAccountName", account)
        )
    return _carrying(spec, "core/v1/PodSpec")


def _carrying(value: T, struct: str) -> T:
    """The value with the defaults inside of what it carries unread."""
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
    """A limit without a request is also the request; in pods, and not in their templates."""
    resources = container.resources
    if container.requests is resources.requests:
        return container
    said = encode(resources)
    said["requests"] = said["limits"] | (said.get("requests") or {})
    return evolve(container, resources=decode(type(resources), said))


def workload(obj: Workload) -> Workload:
    """What is made from a template has the defaults of pods in it."""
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
    """It bears and selects the labels of its template, unless it says others."""
    template = _template(obj.spec.template)
    spec = _with(obj.spec, template=template, labels=obj.spec.labels or template.labels)
    metadata = _with(obj.metadata, labels=obj.metadata.labels or template.labels)
    return _filled(_with(obj, metadata=metadata, spec=spec))


def deployment(obj: Deployment) -> Deployment:
    """A rolling update has bounds; with Recreate there are none."""
    strategy = obj.spec.strategy
    if strategy.type == "RollingUpdate" and strategy.rolling_update is None:
        strategy = evolve(strategy, rolling_update=RollingUpdate())
        obj = evolve(obj, spec=evolve(obj.spec, strategy=strategy))
    return workload(obj)


def stateful_set(obj: StatefulSet) -> StatefulSet:
    """A rolling update has a partition; claims have the defaults of claims."""
    spec = obj.spec
    strategy = spec.update_strategy
    if strategy.type == "RollingUpdate" and strategy.rolling_update is None:
        strategy = evolve(strategy, rolling_update=PartitionedUpdate())
    said: Rest = FrozenMap({"volumeClaimTemplates": spec.volume_claim_templates})
    claims = with_defaults(said, _SPECS[obj.kind])["volumeClaimTemplates"]
    return workload(
        _with(obj, spec=_with(spec, update_strategy=strategy, volume_claim_templates=claims))
    )


def daemon_set(obj: DaemonSet) -> DaemonSet:
    """A rolling update has bounds."""
    strategy = obj.spec.update_strategy
    if strategy.type == "RollingUpdate" and strategy.rolling_update is None:
        strategy = evolve(strategy, rolling_update=NodeByNode())
    return workload(_with(obj, spec=_with(obj.spec, update_strategy=strategy)))


def job(obj: Job) -> Job:
    """One pod that has to succeed; or as many at once as there have to be, one."""
    spec = obj.spec
    if spec.completions is None and spec.parallelism is None:
        spec = evolve(spec, completions=1, parallelism=1)
    elif spec.parallelism is None:
        spec = evolve(spec, parallelism=1)
    left_out = {key for key, said in spec.rest.items() if said in (ABSENT, None)}
    if spec.backoff_limit_per_index is not None and "backoffLimit" in left_out:
        spec = evolve(spec, backoff_limit=2**31 - 1, rest=spec.rest.discard("backoffLimit"))
    if spec.pod_failure_policy is not None and "podReplacementPolicy" in left_out:
        rest = spec.rest.discard("podReplacementPolicy")
        spec = evolve(spec, pod_replacement_policy="Failed", rest=rest)
    return workload(_with(obj, spec=spec))


def cron_job(obj: CronJob) -> CronJob:
    """The template of its Jobs has the defaults of pods in it."""
    made = obj.spec.job_template
    spec = _with(made.spec, template=_template(made.spec.template))
    return _filled(_with(obj, spec=_with(obj.spec, job_template=_with(made, spec=spec))))


def service(obj: Service) -> Service:
    """A port leads to the same number where it does not say."""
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
    """A label names it, so that selectors of namespaces can."""
    labels = obj.metadata.labels.set("kubernetes.io/metadata.name", obj.metadata.name)
    if not obj.metadata.name or labels == obj.metadata.labels:
        return _filled(obj)
    return _filled(evolve(obj, metadata=evolve(obj.metadata, labels=labels)))


def secret(obj: Secret) -> Secret:
    """What is given as text is kept like the rest of its data, in base64."""
    texts = obj.rest.get("stringData", ABSENT)
    if texts is ABSENT:
        return _filled(obj)
    given = texts if isinstance(texts, FrozenMap) else NOTHING
    data = {key: b64encode(str(text).encode()).decode() for key, text in given.items()}
    rest = obj.rest.discard("stringData")
    return _filled(evolve(obj, data=obj.data.update(data), rest=rest or NOTHING))


def limit_range(obj: LimitRange) -> LimitRange:
    """Bounds of containers are also defaults."""
    return _filled(_with(obj, spec=_carrying(obj.spec, "core/v1/LimitRangeSpec")))


def ingress_class(obj: Any) -> Any:
    """Its parameters are of the cluster, where it does not say."""
    return _filled(_with(obj, spec=_carrying(obj.spec, "networking/v1/IngressClassSpec")))


def webhooks(obj: WebhookConfiguration) -> WebhookConfiguration:
    """A webhook says what happens when it does not answer, and how long it has."""
    return _filled(_carrying(obj, f"admissionregistration/v1/{obj.kind}"))


def definition(obj: CustomResourceDefinition) -> CustomResourceDefinition:
    """A custom kind has all its names, and its versions differ in nothing but their name."""
    names = obj.spec.names
    rest = completed(names.rest, {"listKind": names.kind and f"{names.kind}List"})
    names = _with(names, singular=names.singular or names.kind.lower(), rest=rest)
    spec = _with(obj.spec, names=names, rest=completed(obj.spec.rest, _NO_CONVERSION))
    return _filled(_with(obj, spec=spec))


_NO_CONVERSION: Rest = FrozenMap({"conversion": FrozenMap({"strategy": "None"})})


def autoscaler(obj: HorizontalPodAutoscaler) -> HorizontalPodAutoscaler:
    """It looks at the cpu unless it is told otherwise; autoscaling/v1 knows nothing else."""
    spec = obj.spec
    percent = spec.rest.get(_TARGET_OF_V1, ABSENT)
    if percent is not ABSENT:
        rest = spec.rest.discard(_TARGET_OF_V1)
        spec = evolve(spec, rest=rest or NOTHING)
        if isinstance(percent, int):
            spec = evolve(spec, metrics=(cpu_at(percent),))
    said: Rest = FrozenMap({"metrics": spec.metrics, "behavior": spec.behavior})
    said = with_defaults(said, "autoscaling/v2/HorizontalPodAutoscalerSpec")
    spec = _with(spec, metrics=said["metrics"], behavior=said["behavior"])
    return _filled(_with(obj, spec=spec))


_TARGET_OF_V1 = "targetCPUUtilizationPercentage"


def volume(obj: PersistentVolume) -> PersistentVolume:
    """Its source has the defaults that it has in a pod."""
    return _filled(_with(obj, spec=_carrying(obj.spec, "core/v1/PersistentVolumeSpec")))


def node(obj: Node) -> Node:
    """All that there is may be allocated, where it does not say."""
    first, every = obj.spec.rest.get("podCIDR"), obj.spec.rest.get("podCIDRs") or ()
    if first or every:  # the older field is the first of the newer, and wins
        every = (first,) if first and every[:1] != (first,) else every
        rest = obj.spec.rest.update({"podCIDR": next(iter(every)), "podCIDRs": every})
        obj = _with(obj, spec=_with(obj.spec, rest=rest))
    status = obj.status
    if not status.allocatable and status.capacity:
        obj = evolve(obj, status=evolve(status, allocatable=status.capacity))
    return _filled(obj)


def _filled(obj: T) -> T:
    done: T = filled(obj)
    return done


def _with(value: T, **changes: Any) -> T:
    """The value with fields changed; itself where they are equal already."""
    if all(getattr(value, name) == new for name, new in changes.items()):
        return value
    changed: T = evolve(value, **changes)
    return changed
