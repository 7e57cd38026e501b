"""Small ``kube`` variants that run few controllers, so that each gets far in few steps.

They follow the conventions of ``kube.py``. Most have converged when a run begins.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from attrs import evolve

from wavetank.core.variants.building_blocks import (
    DEPLOYMENT_CONTROLLERS,
    minimal_config,
    per_pod_metric,
    web_autoscaler,
    web_daemon_set,
    web_pdb,
    web_replica_set,
    with_app_name,
    with_metadata,
    with_owners,
    with_pod_template,
    with_spec,
)
from wavetank.model.api.account import ServiceAccount
from wavetank.model.api.batch import JobSpec
from wavetank.model.api.daemon_set import DaemonSetUpdateStrategy, RollingUpdateDaemonSet
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.pod import Container, ContainerPort, Pod, ResourceRequirements
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.api.workloads import ROLLBACK_TO_ANNOTATION, DeploymentStrategy
from wavetank.model.cluster.config import KubeConfig, batch_job, web_deployment
from wavetank.model.controllers.autoscaling.metrics import USAGE_ANNOTATION_PREFIX
from wavetank.model.controllers.deployment_scaling import ResolvedStrategy
from wavetank.model.controllers.new_replica_set import new_replica_set
from wavetank.model.frozen_map import FrozenMap

FAULTS = {
    "break watch": 2,
    "crash process": 2,
    "lose answer": 2,
    "refuse write": 6,
    "unwell pod": 2,
}


def _focused_config(controllers: tuple[str, ...], *objects: Any, **fields: Any) -> KubeConfig:
    return minimal_config(
        *objects,
        controllers=controllers,
        faults=FAULTS,
        max_user_operations=8,
        rare_user_operations=True,
        **fields,
    )


def revision_history() -> KubeConfig:
    """Rollouts, rollbacks and revision pruning, with both strategies and a PodDisruptionBudget."""
    web = with_spec(web_deployment(2), revision_history_limit=1)
    change_cause = FrozenMap({"kubernetes.io/change-cause": "a release"})
    recreate = with_spec(web, strategy=DeploymentStrategy("Recreate"))
    return _focused_config(
        (*DEPLOYMENT_CONTROLLERS, "garbage-collector", "disruption-controller"),
        with_metadata(recreate, annotations=change_cause),
        web_pdb(max_unavailable="50%"),
        edits=(
            with_spec(web, revision_history_limit=0, min_ready_seconds=5),
            with_metadata(web, annotations=FrozenMap({ROLLBACK_TO_ANNOTATION: "0"})),
        ),
        images=("web:2", "web:3", "web:1"),
        scales=(1, 3),
    )


def old_replicasets() -> KubeConfig:
    """A Deployment with empty old ReplicaSets from another size, and a ReplicaSet name
    collision.
    """
    web = web_deployment(2)
    current = new_replica_set(with_spec(web, replicas=0), [], ResolvedStrategy(0, 0, 0))
    colliding = with_metadata(current, owner_references=(), labels=FrozenMap())
    older, old = (
        with_metadata(new_replica_set(version, [], ResolvedStrategy(0, 0, 0)), owner_references=())
        for version in (_with_revision(web, "a", 8), _with_revision(web, "b", 9))
    )
    return _focused_config(
        (*DEPLOYMENT_CONTROLLERS, "garbage-collector"), colliding, older, old, web, scales=(1, 3)
    )


def _with_revision(web: Any, name: str, collisions: int) -> Any:
    """Return the Deployment with another template, whose pods no other revision selects."""
    status = evolve(web.status, collision_count=collisions)
    return evolve(with_pod_template(web, {"version": name}), status=status)


def nested_owners() -> KubeConfig:
    """Objects with multiple and nested owners, deleted in every way, including with a namespace."""
    stray = Pod(
        ObjectMeta("stray", labels=FrozenMap({"app": "web"})), web_replica_set(0).spec.template.spec
    )
    return _focused_config(
        (
            "replicaset-controller",
            "garbage-collector",
            "namespace-controller",
            "serviceaccount-controller",
        ),
        web_replica_set(0, "a"),
        with_owners(web_replica_set(1, "b"), a=1),
        with_owners(web_replica_set(4, "c"), a=1, b=2),
        Namespace(ObjectMeta("shop", "")),
        with_metadata(stray, namespace="shop"),
        edits=(stray, ServiceAccount(ObjectMeta("default", "shop"))),
        nodes=0,
    )


def overlapping_selectors() -> KubeConfig:
    """ReplicaSets that select the same pods and adopt each other's orphans, beside unrelated
    pods.
    """
    spec = web_replica_set(0).spec.template.spec
    return _focused_config(
        (*DEPLOYMENT_CONTROLLERS, "garbage-collector"),
        web_replica_set(2, "a"),
        web_replica_set(1, "b"),
        Pod(ObjectMeta("stranger"), spec),
        edits=(
            web_replica_set(1, "a"),
            web_replica_set(5, "b"),
            Pod(ObjectMeta("stray", labels=FrozenMap({"app": "web"})), spec),
        ),
    )


def leader_election() -> KubeConfig:
    """Two replicas of each controller and of the scheduler, with a leader that is slow or exits."""
    config = _focused_config(
        DEPLOYMENT_CONTROLLERS, web_deployment(2), images=("web:2",), scales=(1, 3)
    )
    faults = config.faults.update({"miss deadline": 1, "slow answer": 4})
    return evolve(config, controller_replicas=2, faults=faults)


def named_ports() -> KubeConfig:
    """A named port with two numbers, small EndpointSlices, and pods that are added and removed."""
    web = web_deployment(3)
    (container,) = web.spec.template.spec.containers
    old, new = (
        with_pod_template(
            web,
            containers=(
                evolve(container, ports=(ContainerPort(container_port=number, name="http"),)),
            ),
        )
        for number in (8080, 9090)
    )
    service_ports = (ServicePort(80, "http", name="http"), ServicePort(81, name="plain"))
    return _focused_config(
        (
            *DEPLOYMENT_CONTROLLERS,
            "endpointslice-controller",
            "garbage-collector",
            "pod-garbage-collector",
        ),
        old,
        Service(ObjectMeta("web"), ServiceSpec(web.spec.template.labels, service_ports)),
        edits=(new, web),
        scales=(0, 2, 5),
        flags=FrozenMap({"max-endpoints-per-slice": 2}),
    )


def hpa_metrics() -> KubeConfig:
    """Autoscaling on high, on-target, low and missing metrics, beside a busier unrelated pod."""
    web = web_deployment(2)
    on_target, overloaded, underused, other = (
        with_pod_template(web, {f"{USAGE_ANNOTATION_PREFIX}requests": use})
        for use in ("105", "400", "40", "900")
    )
    annotations = other.spec.template.annotations
    return _focused_config(
        (*DEPLOYMENT_CONTROLLERS, "horizontal-pod-autoscaler"),
        on_target,
        web_autoscaler(metrics=(per_pod_metric("requests", 100),)),
        edits=(
            overloaded,
            underused,
            web,
            Pod(ObjectMeta("other", annotations=annotations), web.spec.template.spec),
        ),
        scales=(0, 1, 6),
        nodes=3,
    )


def job_cleanup() -> KubeConfig:
    """A Job that is suspended, scaled down, deleted in every way and recreated, or expires by
    TTL.
    """
    job = batch_job(JobSpec(3, 4, ttl_seconds_after_finished=30))
    return _focused_config(
        ("job-controller", "scheduler", "ttl-after-finished-controller", "batch-garbage-collector"),
        job,
        edits=(
            with_spec(job, suspend=True),
            with_spec(job, parallelism=1),
            batch_job(JobSpec(2), "queue"),
        ),
        nodes=1,
        warm_up=1,
    )


def daemonset_updates() -> KubeConfig:
    """A DaemonSet that is updated node by node or with a surge, or whose pods a node rejects."""
    log = with_metadata(web_daemon_set(), name="log")
    large = Container("web", "web:bad", ResourceRequirements(FrozenMap({"cpu": 9000})))
    on_first_node = FrozenMap({"kubernetes.io/hostname": "n1"})
    return _focused_config(
        ("daemonset-controller", "scheduler", "sets-garbage-collector"),
        log,
        edits=(
            with_pod_template(
                log, node_name="n1", node_selector=on_first_node, containers=(large,)
            ),
            with_spec(
                log,
                update_strategy=DaemonSetUpdateStrategy(
                    rolling_update=RollingUpdateDaemonSet(2, 0)
                ),
            ),
        ),
        images=("web:2", "web:bad"),
        nodes=3,
    )


def node_pool_changes() -> KubeConfig:
    """Nodes that join and leave a pool whose pods have scaling policies and are evictable if
    unready.
    """
    pool = FrozenMap({"pool": "web"})
    web = with_pod_template(web_deployment(2), node_selector=pool)
    slow_scaling = {
        "stabilizationWindowSeconds": 30,
        "policies": [{"type": "Pods", "value": 1, "periodSeconds": 30}],
    }
    config = _focused_config(
        (
            *DEPLOYMENT_CONTROLLERS,
            "daemonset-controller",
            "disruption-controller",
            "horizontal-pod-autoscaler",
            "garbage-collector",
            "sets-garbage-collector",
        ),
        web,
        with_pod_template(with_app_name(web_daemon_set(), "log"), node_selector=pool),
        web_autoscaler(behavior=freeze({"scaleUp": slow_scaling, "scaleDown": slow_scaling})),
        web_pdb(min_available=1, rest=freeze({"unhealthyPodEvictionPolicy": "AlwaysAllow"})),
    )
    first, second = config.nodes
    return evolve(
        config, nodes=(with_metadata(first, labels=first.metadata.labels.update(pool)), second)
    )


VARIANTS: Mapping[str, KubeConfig] = {
    make.__name__: make()
    for make in (
        revision_history,
        old_replicasets,
        nested_owners,
        overlapping_selectors,
        leader_election,
        named_ports,
        hpa_metrics,
        job_cleanup,
        daemonset_updates,
        node_pool_changes,
    )
}
"""The variants, by name."""
