"""Small ``kube`` variants for common controllers that the default configuration never uses.

They follow the conventions of ``kube.py``, and cover volumes, Job policies, CronJob time zones,
non-default update strategies, Service address allocation and an operator.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.core.variants.building_blocks import (
    claim_template,
    cron_job,
    volume_claim,
    web_daemon_set,
    web_replica_set,
    web_service,
    web_stateful_set,
    with_app_name,
    with_metadata,
    with_owners,
    with_pod_template,
    with_spec,
)
from wavetank.core.variants.kubelet import build_object
from wavetank.model.api.batch import (
    JobSpec,
    OnExitCodes,
    OnPodCondition,
    PodFailurePolicy,
    PodFailurePolicyRule,
    SuccessPolicy,
    SuccessPolicyRule,
)
from wavetank.model.api.daemon_set import DaemonSetUpdateStrategy, RollingUpdateDaemonSet
from wavetank.model.api.json_mapping import UntypedFields, freeze
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.node import Node, NodeSpec
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.api.selectors import Taint
from wavetank.model.api.stateful_set import (
    ClaimRetentionPolicy,
    RollingUpdateStatefulSetStrategy,
    StatefulSetOrdinals,
    StatefulSetUpdateStrategy,
)
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeSpec, StorageClass
from wavetank.model.cluster.config import (
    DEFAULT_FAULTS,
    GIB,
    KubeConfig,
    batch_job,
    example_node,
    web_deployment,
)
from wavetank.model.controllers.database_operator import new_database
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import EXIT_CODES_ANNOTATION, NEVER_EXITS
from wavetank.model.semantic_types import NodeName

JOB_CONTROLLERS = ("job-controller", "scheduler", "batch-garbage-collector")
READ_WRITE_ONCE = ("ReadWriteOnce",)
"""Access modes of a volume that only one node can mount at a time."""


def _faults(**more: int) -> FrozenMap[str, int]:
    named = {name.replace("_", " "): count for name, count in more.items()}
    return DEFAULT_FAULTS.update({"refuse write": 4, "lose answer": 2, **named})


def _persistent_volume(
    name: str, size: int, modes: tuple[str, ...] = READ_WRITE_ONCE
) -> PersistentVolume:
    capacity = FrozenMap({"storage": size})
    rest = UntypedFields({"accessModes": modes, "hostPath": FrozenMap({"path": f"/disks/{name}"})})
    return PersistentVolume(ObjectMeta(name, ""), PersistentVolumeSpec(capacity, "", rest=rest))


def _storage_class(name: str, mode: str) -> StorageClass:
    is_default = {"storageclass.kubernetes.io/is-default-class": "true"} if name == "fast" else {}
    return StorageClass(
        ObjectMeta(name, "", annotations=FrozenMap(is_default)),
        "disks.example.com",
        # Defaults are implied.
        rest=UntypedFields({} if mode == "Immediate" else {"volumeBindingMode": mode}),
    )


def _pod_with_claim(name: str, claim: str) -> Pod:
    volume_list = freeze([{"name": "data", "persistentVolumeClaim": {"claimName": claim}}])
    return Pod(
        ObjectMeta(name),
        PodSpec((Container("db", "db:1"),), rest=UntypedFields({"volumes": volume_list})),
    )


def volumes() -> KubeConfig:
    """Pods that wait for existing or provisioned volumes, which are attached to the pods' nodes."""
    stateful_set = web_stateful_set(
        1,
        volume_claim_templates=(claim_template("data"),),
        persistent_volume_claim_retention_policy=ClaimRetentionPolicy("Delete", "Delete"),
    )
    return KubeConfig(
        nodes=(example_node("n1", "zone-a"), example_node("n2", "zone-b")),
        objects=(
            _storage_class("fast", "WaitForFirstConsumer"),
            _storage_class("soon", "Immediate"),
            _persistent_volume("large", 8 * GIB),
            _persistent_volume("small", 2 * GIB),
            _persistent_volume("tiny", GIB // 2),
            _persistent_volume("read-only", GIB, ("ReadOnlyMany",)),
            volume_claim("old", GIB, ""),
            volume_claim("new", GIB, "soon"),
            _pod_with_claim("old", "old"),
            _pod_with_claim("new", "new"),
            stateful_set,
        ),
        faults=_faults(cut_node=2, crash_node=2),
        max_user_operations=8,
        rare_user_operations=True,
    )


def delayed_volume_binding() -> KubeConfig:
    """Claims that wait for their pods, one with a nodeName. The only free volume is in zone-a."""
    in_zone_a = {"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["zone-a"]}
    disk = _persistent_volume("near", GIB)
    rest = disk.spec.rest.set(
        "nodeAffinity",
        freeze({"required": {"nodeSelectorTerms": [{"matchExpressions": [in_zone_a]}]}}),
    )
    placed = _pod_with_claim("placed", "first")
    return KubeConfig(
        nodes=(example_node("n1", "zone-a"), example_node("n2", "zone-b")),
        objects=(
            _storage_class("fast", "WaitForFirstConsumer"),
            with_spec(disk, storage_class_name="fast", rest=rest),
            *(volume_claim(name, GIB, "fast") for name in ("first", "second", "third", "unused")),
            with_spec(placed, node_name="n2"),
            *(_pod_with_claim(name, name) for name in ("second", "third")),
        ),
        controllers=("scheduler", "persistentvolume-binder-controller", "attachdetach-controller"),
        faults=_faults(refuse_write=3),
        warm_up=0,
    )


def _job_with_exit_codes(spec: JobSpec, name: str, code: str, **pod: Any) -> Any:
    """Return a Job whose containers exit with this code."""
    return with_pod_template(batch_job(spec, name), {EXIT_CODES_ANNOTATION: code}, **pod)


def job_failures() -> KubeConfig:
    """Jobs whose pods exceed the backoff limit, exit with a non-retriable code, or never finish."""
    fail_job_rule = PodFailurePolicyRule("FailJob", OnExitCodes(values=(42,)))
    disrupted = (OnPodCondition("DisruptionTarget"),)
    ignore_disruption_rule = PodFailurePolicyRule("Ignore", on_pod_conditions=disrupted)
    policy = PodFailurePolicy((ignore_disruption_rule, fail_job_rule))
    with_deadline = JobSpec(active_deadline_seconds=100)
    return KubeConfig(
        nodes=(example_node("n1", "zone-a"), example_node("n2", "zone-b")),
        objects=(
            _job_with_exit_codes(JobSpec(2, 2, backoff_limit=2), "fails", "1"),
            _job_with_exit_codes(
                JobSpec(pod_failure_policy=policy, pod_replacement_policy="Failed"), "final", "42"
            ),
            _job_with_exit_codes(with_deadline, "hangs", NEVER_EXITS),
            _job_with_exit_codes(JobSpec(1, 2), "again", "1 0", restart_policy="OnFailure"),
        ),
        controllers=JOB_CONTROLLERS,
        warm_up=1,
        faults=_faults(unwell_pod=4),
        max_user_operations=6,
        rare_user_operations=True,
    )


def indexed_jobs() -> KubeConfig:
    """Indexed Jobs with failing indexes and a success policy, which are also suspended."""
    fail_index_rule = PodFailurePolicyRule("FailIndex", OnExitCodes("NotIn", (1,)))
    per_index = JobSpec(
        2,
        3,
        completion_mode="Indexed",
        backoff_limit_per_index=1,
        max_failed_indexes=1,
        pod_failure_policy=PodFailurePolicy((fail_index_rule,)),
        pod_replacement_policy="Failed",
    )
    with_success_policy = JobSpec(
        2,
        3,
        completion_mode="Indexed",
        success_policy=SuccessPolicy((SuccessPolicyRule("0,2", 1),)),
        pod_replacement_policy="Failed",
    )
    first = _job_with_exit_codes(per_index, "each", "0")
    second = batch_job(with_success_policy, "some")
    return KubeConfig(
        nodes=(example_node("n1", "zone-a"), example_node("n2", "zone-b")),
        objects=(first, second, _job_with_exit_codes(per_index, "none", "1")),
        edits=tuple(with_spec(job, suspend=True) for job in (first, second)),
        controllers=JOB_CONTROLLERS,
        warm_up=1,
        faults=_faults(unwell_pod=6),
        max_user_operations=8,
    )


def cronjob_time_zones() -> KubeConfig:
    """CronJobs in several time zones, on the night of a daylight saving time change."""
    return KubeConfig(
        nodes=(example_node("n1", "zone-a"),),
        objects=(
            cron_job("skipped", "*/10 2 * * *", time_zone="Europe/Berlin"),
            cron_job("late", "5,20-50/15 3 * mar,apr sun", time_zone="Europe/Berlin"),
            cron_job("replaced", "@every 90s", concurrency_policy="Replace"),
            cron_job("brief", "*/5 * 1,29 mar 1-5", starting_deadline_seconds=60),
        ),
        begins="2026-03-29T00:45:00Z",
        faults=_faults(crash_process=2, skew_clock=1),
        max_user_operations=4,
    )


def update_strategies() -> KubeConfig:
    """StatefulSet and DaemonSet with non-default updates: several pods at once, or with a surge."""
    two_at_a_time = StatefulSetUpdateStrategy(rolling_update=RollingUpdateStatefulSetStrategy(1, 2))
    stateful_set = web_stateful_set(
        3,
        pod_management_policy="Parallel",
        update_strategy=two_at_a_time,
        min_ready_seconds=15,
        revision_history_limit=1,
        ordinals=StatefulSetOrdinals(1),
    )
    surge = DaemonSetUpdateStrategy(rolling_update=RollingUpdateDaemonSet("50%", 0))
    daemon_set = web_daemon_set(
        update_strategy=surge, min_ready_seconds=15, revision_history_limit=1
    )
    n1, n2, n3 = (example_node(f"n{number}", "zone-a") for number in (1, 2, 3))
    dedicated = NodeSpec(taints=(Taint("dedicated", "db", "NoSchedule"),))
    on_delete = with_spec(stateful_set, update_strategy=StatefulSetUpdateStrategy("OnDelete"))
    return KubeConfig(
        nodes=(n1, n2, Node(n3.metadata, dedicated, n3.status)),
        objects=(stateful_set, with_app_name(daemon_set, "log")),
        edits=(on_delete,),
        faults=_faults(unwell_pod=4),
        max_user_operations=8,
        rare_user_operations=True,
        warm_up=6,
    )


def service_ip_allocation() -> KubeConfig:
    """Services whose addresses are allocated and released, with API server crashes between
    writes.
    """
    return KubeConfig(
        nodes=(),
        objects=(),
        edits=(
            web_service("web"),
            web_service("dns", cluster_ip="10.0.0.17"),
            web_service("db", type="NodePort"),
        ),
        controllers=("address-repair", "endpointslice-controller"),
        faults=_faults(crash_api_server=3),
        gives_addresses=True,
        max_user_operations=8,
    )


def apiserver_version_skew() -> KubeConfig:
    """API servers of two releases that allocate addresses, with a very small watch window."""
    return evolve(
        service_ip_allocation(),
        api_servers=2,
        upgraded_api_servers=("api-2",),
        watch_window=2,
        faults=_faults(reconnect=4),
    )


def database_operator() -> KubeConfig:
    """An operator that manages databases, which are scaled, deleted and recreated."""
    return KubeConfig(
        nodes=(),
        objects=(new_database("db", 1, 1),),
        edits=(new_database("db", 2, 1), new_database("db", 1, 2), new_database("other", 1, 1)),
        controllers=("database-operator", "persistentvolume-binder"),
        faults=_faults(crash_process=2),
        max_user_operations=8,
    )


def pod_recreated_while_binding() -> KubeConfig:
    """A pod that is deleted and recreated under the same name while it is being scheduled."""
    pod = Pod(ObjectMeta("web"), web_deployment(1).spec.template.spec)
    nodes = (example_node("n1", "zone-a"),)
    return KubeConfig(
        nodes,
        objects=(pod,),
        edits=(pod,),
        controllers=("scheduler",),
        faults=FrozenMap(dict.fromkeys(DEFAULT_FAULTS, 0)),
        max_user_operations=40,
        warm_up=0,
    )


def garbage_collection() -> KubeConfig:
    """Owners and dependents that are created, changed and deleted, with only the garbage
    collector.
    """
    dependents = [
        with_owners(with_spec(web_replica_set(0, "b"), min_ready_seconds=n), a=1) for n in (0, 1)
    ]
    return KubeConfig(
        nodes=(),
        objects=(web_replica_set(0, "a"),),
        edits=(*dependents, web_replica_set(0, "b")),
        controllers=("garbage-collector",),
        faults=_faults(),
        rare_user_operations=True,
        max_user_operations=16,
    )


def database_slow_termination() -> KubeConfig:
    """A database whose pods run and terminate slowly, beside a pod without an owner."""
    unowned_pod = Pod(ObjectMeta("stranger"), web_deployment(1).spec.template.spec)
    return evolve(
        database_operator(),
        nodes=(example_node("n1", "zone-a"),),
        objects=(new_database("db", 2, 1), unowned_pod),
        edits=(new_database("db", 1, 1),),
        controllers=("database-operator", "scheduler"),
    )


def namespace_deletion() -> KubeConfig:
    """Deletion of a namespace that has a custom resource and pods with different grace periods."""
    version = {"name": "v1", "served": True, "storage": True}
    definition = {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"kind": "Database", "plural": "databases"},
        "versions": [version | {"schema": {"openAPIV3Schema": {"type": "object"}}}],
    }
    spec = evolve(web_deployment(1).spec.template.spec, node_name=NodeName("n1"))
    pods = (
        Pod(ObjectMeta(name, "shop"), evolve(spec, termination_grace_period_seconds=grace))
        for name, grace in (("a", 5), ("b", 30))
    )
    return KubeConfig(
        nodes=(example_node("n1", "zone-a"),),
        objects=(
            Namespace(ObjectMeta("shop", "")),
            build_object("CustomResourceDefinition", "databases.example.com", spec=definition),
            with_metadata(new_database("db", 1, 1), namespace="shop"),
            *pods,
        ),
        controllers=("namespace-controller", "reader"),
        faults=_faults(),
        max_user_operations=1,
    )


OPTIONAL_CONTROLLER_VARIANTS: Mapping[str, KubeConfig] = {
    make.__name__: make()
    for make in (
        volumes,
        delayed_volume_binding,
        job_failures,
        indexed_jobs,
        cronjob_time_zones,
        update_strategies,
        service_ip_allocation,
        apiserver_version_skew,
        database_operator,
        pod_recreated_while_binding,
        garbage_collection,
        database_slow_termination,
        namespace_deletion,
    )
}
"""The variants, by name."""
