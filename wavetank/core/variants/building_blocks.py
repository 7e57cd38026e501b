"""Helpers for building small ``kube`` configurations that each target one bug."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.model.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerSpec,
    ScaleTarget,
)
from wavetank.model.api.batch import CronJob, CronJobSpec, JobSpec, JobTemplate
from wavetank.model.api.daemon_set import DaemonSet, DaemonSetSpec
from wavetank.model.api.json_mapping import FrozenJson, UntypedFields, freeze
from wavetank.model.api.meta import ObjectMeta, OwnerReference
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, ResourceRequirements
from wavetank.model.api.policy import PodDisruptionBudget, PodDisruptionBudgetSpec
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetSpec
from wavetank.model.api.storage import PersistentVolumeClaim, PersistentVolumeClaimSpec
from wavetank.model.api.workloads import Deployment, ReplicaSet, ReplicaSetSpec
from wavetank.model.cluster.config import GIB, KubeConfig, batch_job, example_node, web_deployment
from wavetank.model.controllers.autoscaling.metrics import LOAD_ANNOTATION_PREFIX
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Uid

DEPLOYMENT_CONTROLLERS = ("deployment-controller", "replicaset-controller", "scheduler")
"""The components needed to run a Deployment."""


WEB = FrozenMap({"app": "web"})
"""The labels of the pods of the ``web`` Deployment."""


_WEB_SPEC = web_deployment().spec


def minimal_config(
    *objects: Any, nodes: int = 2, faults: Mapping[str, int] = FrozenMap(), **said: Any
) -> KubeConfig:
    """Return a converged cluster with these objects on ``nodes`` nodes, one per zone.

    It allows one user operation and only the given ``faults``. ``said`` sets other configuration
    fields.
    """
    base = KubeConfig(
        nodes=KubeConfig().nodes[:nodes],
        objects=objects,
        images=(),
        scales=(),
        max_user_operations=1,
        faults=FrozenMap(faults),
        warm_up=4,
    )
    return evolve(base, **said)


def with_spec[T: Any](obj: T, **said: Any) -> T:
    """Return the object with these spec fields replaced."""
    return evolve(obj, spec=evolve(obj.spec, **said))


def with_metadata[T: Any](obj: T, **said: Any) -> T:
    """Return the object with these metadata fields replaced."""
    return evolve(obj, metadata=evolve(obj.metadata, **said))


def with_pod_template[T: Any](owner: T, notes: Mapping[str, str] = FrozenMap(), **said: Any) -> T:
    """Return the workload with these pod annotations (``notes``) and pod spec fields."""
    template = with_metadata(owner.spec.template, annotations=FrozenMap(notes))
    return with_spec(owner, template=with_spec(template, **said))


def with_app_name[T: Any](workload: T, name: str) -> T:
    """Return a ``web`` workload with another name, which is also its ``app`` label and selector."""
    labels = FrozenMap({"app": name})
    template = with_metadata(workload.spec.template, labels=labels)
    renamed = with_metadata(
        workload, name=name, labels=labels if workload.metadata.labels else FrozenMap()
    )
    return with_spec(renamed, selector=LabelSelector(labels), template=template)


def with_only_resources(node: Node, allocatable: Mapping[str, int]) -> Node:
    """Return the node with only these allocatable resources."""
    return evolve(node, status=evolve(node.status, allocatable=FrozenMap(allocatable)))


def small_node(name: str, zone: str, cpu: int, memory: int = 4 * GIB) -> Node:
    """Return a node with ``cpu`` millicores, ``memory`` bytes and capacity for 10 pods."""
    return with_only_resources(example_node(name, zone), {"cpu": cpu, "memory": memory, "pods": 10})


def loaded_web_deployment(replicas: int, cpu: str) -> Deployment:
    """Return the ``web`` Deployment under a load that takes this much ``cpu`` in total."""
    load = FrozenMap({f"{LOAD_ANNOTATION_PREFIX}cpu": cpu})
    return with_metadata(web_deployment(replicas), annotations=load)


def web_replica_set(replicas: int, name: str = "web") -> ReplicaSet:
    """Return a standalone ReplicaSet with the pod template of the ``web`` Deployment."""
    return ReplicaSet(
        ObjectMeta(name), ReplicaSetSpec(replicas, _WEB_SPEC.selector, _WEB_SPEC.template)
    )


def web_stateful_set(replicas: int, **said: Any) -> StatefulSet:
    """Return a StatefulSet with the pod template of ``web``, and these further spec fields."""
    spec = StatefulSetSpec(replicas, _WEB_SPEC.selector, _WEB_SPEC.template, **said)
    return StatefulSet(ObjectMeta("web"), spec)


def web_daemon_set(**said: Any) -> DaemonSet:
    """Return a DaemonSet with the pod template of ``web``, and these further spec fields."""
    return DaemonSet(
        ObjectMeta("web"), DaemonSetSpec(_WEB_SPEC.selector, _WEB_SPEC.template, **said)
    )


def web_pod(name: str) -> Pod:
    """Return a standalone pod on node ``n1`` with the pod template of the ``web`` Deployment."""
    return Pod(ObjectMeta(name, labels=WEB), evolve(_WEB_SPEC.template.spec, node_name="n1"))


def web_service(name: str = "web", namespace: str = "default", **spec: Any) -> Service:
    """Return a Service that selects the pods of ``web``, with these further spec fields."""
    return Service(ObjectMeta(name, namespace), ServiceSpec(WEB, (ServicePort(80, 8080),), **spec))


def web_pdb(**bound: Any) -> PodDisruptionBudget:
    """Return a PodDisruptionBudget that selects the pods of ``web``."""
    spec = PodDisruptionBudgetSpec(_WEB_SPEC.selector, **bound)
    return PodDisruptionBudget(ObjectMeta("web"), spec)


def web_autoscaler(**said: Any) -> HorizontalPodAutoscaler:
    """Return a HorizontalPodAutoscaler that scales ``web`` between one and five replicas."""
    spec = HorizontalPodAutoscalerSpec(ScaleTarget("Deployment", "web"), 1, 5, **said)
    return HorizontalPodAutoscaler(ObjectMeta("web"), spec)


def per_pod_metric(metric: str, target: int) -> Any:
    """Return an autoscaler metric of type Pods with an average value of ``target``."""
    goal = {"type": "AverageValue", "averageValue": str(target)}
    return freeze({"type": "Pods", "pods": {"metric": {"name": metric}, "target": goal}})


def cron_job(name: str, schedule: str, **spec: Any) -> CronJob:
    """Return a CronJob whose Jobs run one pod that succeeds, with these further spec fields."""
    template = JobTemplate(spec=batch_job(JobSpec()).spec)
    return CronJob(ObjectMeta(name), CronJobSpec(schedule, template, **spec))


def volume_claim(
    name: str, size: int, storage_class: str, mode: str = "ReadWriteOnce"
) -> PersistentVolumeClaim:
    """Return a claim of ``size`` bytes with one access mode."""
    resources = ResourceRequirements(FrozenMap({"storage": size}))
    spec = PersistentVolumeClaimSpec(
        resources, storage_class, rest=UntypedFields({"accessModes": (mode,)})
    )
    return PersistentVolumeClaim(ObjectMeta(name), spec)


def claim_template(name: str) -> FrozenJson:
    """Return a StatefulSet's template for claims of 1 GiB."""
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    return freeze({"metadata": {"name": name}, "spec": spec})


def with_owners(obj: Any, **owners: int) -> Any:
    """Return the object with ReplicaSet owner references. ``owners`` maps names to UID numbers."""
    references = tuple(
        OwnerReference(
            "ReplicaSet", name, Uid(f"uid-{uid_number:04}"), False, api_version="apps/v1"
        )
        for name, uid_number in owners.items()
    )
    return with_metadata(obj, owner_references=references)
