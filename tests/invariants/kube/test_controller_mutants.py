"""An invariant detects a mutated controller function, and holds without the mutation."""

from importlib import import_module

import pytest

from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.extensions import invariants_for, lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.core.variants.building_blocks import DEPLOYMENT_CONTROLLERS, minimal_config, with_spec
from wavetank.core.variants.kube import VARIANTS
from wavetank.invariants.checker import Checker
from wavetank.invariants.kube.networking.service_allocation import service_cluster_ip_is_immutable
from wavetank.invariants.reference.policy.resource_quotas import (
    quota_pod_count_increments_within_limit,
)
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta, UntypedStruct
from wavetank.model.api.pod import Pod
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.service import Service, ServiceSpec
from wavetank.model.apiserver.requests import Create, Update
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import DEFAULT_FAULTS, web_deployment
from wavetank.model.cluster.containers import LoseReadiness
from wavetank.model.cluster.failures import Crash, RefuseWrite
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.process_actions import CatchUp, Receive, Reconcile
from wavetank.model.cluster.rare_user_operations import SwitchOff
from wavetank.model.cluster.users import Apply, DeleteObject, DeletePod, RollOut, Scale
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.references import ConfigReference


def constant_mutant(value):
    return lambda right: lambda *_, **__: value


def unmuted_mutant(right):
    def sync(*given, **more):
        return evolve((yield from right(*given, **more)), is_muted=False)

    return sync


def noop_mutant(value=None):
    """A program that asks nothing."""

    def wrong(*_, **__):
        yield from ()
        return value

    return lambda right: wrong


def one_pod_at_a_time_mutant(right):
    def wrong(uid, pods, now, **_):
        for pod in pods:
            yield from right(uid, [evolve(pod, spec=evolve(pod.spec, containers=()))], now)

    return wrong


def early_stop_mutant(making):
    """One pod is made, and all are waited for."""
    answer = None
    while not isinstance(ask := making.send(answer), Create):
        answer = yield ask
    yield ask


def no_owners_mutant(right):
    return lambda found, owners: right(found, ())


CROWDED = minimal_config(
    web_deployment(5), controllers=DEPLOYMENT_CONTROLLERS, nodes=1, rare_user_operations=True
)
CONFIGS = {**VARIANTS, "crowded": CROWDED}

MISTAKES = {
    "scheduler_requeues_on_event_before_periodic_flush": (
        "crowded",
        "scheduler.queueing_hints.does_pod_free_resources",
        constant_mutant(False),
        DeletePod("default/web-1-1"),
    ),
    "kubelet_makes_no_needless_delete_or_refresh": (
        "missing_pod_dependencies",
        "kubelet.static_pods.is_mirror_outdated",
        constant_mutant(True),
        PassTime(),
    ),
    "hpa_replicas_match_metrics": (
        "hpa_metrics",
        "controllers.autoscaling.replicas._is_within_tolerance",
        constant_mutant(False),
        Crash("horizontal-pod-autoscaler"),
    ),
    "container_eventually_starts_if_dependencies_exist": (
        "missing_pod_dependencies",
        "kubelet.references.env_references",
        constant_mutant([ConfigReference("Secret", "default/unasked")]),
        PassTime(),
    ),
    "idle_controller_writes_nothing_on_restart": (
        "daemonset_updates",
        "client.controller.owner_keys_for_event",
        constant_mutant(()),
        DeletePod("default/log-1"),
    ),
    "controller_sends_no_noop_update": (
        "named_ports",
        "controllers.deployment_conditions.with_available_condition",
        lambda right: lambda status, enough, now: right(status, enough, 0),
        Scale("default/web", 5),
    ),
    "workload_creates_pods_in_slow_start_batches": (
        "named_ports",
        "controllers.expectations.create_pods",
        one_pod_at_a_time_mutant,
        Scale("default/web", 5),
    ),
    "replicaset_records_deletion_expectations": (
        "named_ports",
        "controllers.expectations._set_expectations",
        noop_mutant(),
        Scale("default/web", 1),
    ),
    "replicaset_lowers_expectations_once_per_creation": (
        "named_ports",
        "controllers.expectations._lower_expectations",
        lambda right: lambda memory, uid, count=0, **more: right(memory, uid, 2 * count, **more),
        Scale("default/web", 5),
    ),
    "replicaset_live_reads_and_requeues_are_justified": (
        "named_ports",
        "controllers.replica_set._sync_replica_set",
        unmuted_mutant,
        Scale("default/web", 5),
    ),
    "replicaset_drops_expectations_of_skipped_creates": (
        "named_ports",
        "controllers.expectations.create_pods",
        lambda right: lambda uid, pods, now, **_: early_stop_mutant(right(uid, pods, now)),
        Scale("default/web", 5),
    ),
    "replicaset_expects_deletion_until_observed": (
        "named_ports",
        "controllers.expectations._lower_expectations",
        lambda right: lambda memory, uid, count=0, **_: right(memory, uid, count),
        Scale("default/web", 1),
    ),
    "replicaset_enqueued_on_pod_event": (
        "overlapping_selectors",
        "controllers.adoption.keys_for_orphan",
        constant_mutant(()),
        Apply("Pod default/stray"),
    ),
    "replicaset_scale_down_follows_deletion_ranking": (
        "named_ports",
        "controllers.deletion_ranking.pods_in_deletion_order",
        lambda right: lambda *given: right(*given)[::-1],
        Scale("default/web", 1),
    ),
    "controller_records_created_pod_resource_version": (
        "named_ports",
        "client.consistency.record_write",
        lambda right: lambda written, *_: written,
        Scale("default/web", 5),
    ),
    "workload_adopts_only_matching_orphans": (
        "nested_owners",
        "controllers.adoption.adoptable_orphans",
        lambda right: lambda view, *_: view.list("Pod", "shop"),
        DeletePod("default/b-1"),
    ),
    "job_status_matches_cache": (
        "job_cleanup",
        "controllers.job.pods.create_pods",
        noop_mutant(),
        Apply("Job default/queue"),
    ),
    "job_not_deleted_before_ttl": (
        "job_cleanup",
        "controllers.job.ttl_after_finished.remaining_ttl_seconds",
        constant_mutant(0),
        Apply("Job default/queue"),
    ),
    "job_leaves_no_finalizers_or_expired_jobs": (
        "job_cleanup",
        "controllers.job.controller._orphaned_tracked_pods",
        constant_mutant(()),
        DeleteObject("Job default/work"),
    ),
    "podgc_deletes_only_collectable_pods": (
        "named_ports",
        "controllers.pod_gc.excess_terminated_pods",
        lambda right: lambda pods, most: pods,
        PassTime(),
    ),
    "podgc_eventually_deletes_collectable_pods": (
        "named_ports",
        "controllers.pod_gc.mark_failed_and_delete_pod",
        noop_mutant(False),
        SwitchOff("n1"),
    ),
    "namespace_has_default_service_account": (
        "nested_owners",
        "api.meta.is_deleting",
        lambda right: lambda obj: obj.kind == "Namespace" or right(obj),
        DeleteObject("ServiceAccount shop/default"),
    ),
    "static_pod_runs_and_has_mirror_pod": (
        "missing_pod_dependencies",
        "kubelet.static_pods.pod_for_status_write",
        lambda right: lambda pod: pod,
        PassTime(),
    ),
    "deployment_sets_replicas_annotations_on_scale": (
        "named_ports",
        "controllers.new_replica_set.with_replicas_annotations",
        lambda right: lambda notes, _: notes,
        Scale("default/web", 5),
    ),
    "daemonset_update_respects_max_surge": (
        "daemonset_updates",
        "controllers.daemon_set.planning.resolve_max_surge",
        constant_mutant(1),
        RollOut("DaemonSet default/log", "web:2"),
    ),
    "pdb_expected_pods_sums_desired_replicas": (
        "revision_history",
        "controllers.disruption._controller_scale",
        noop_mutant(("somebody", 1)),
        Scale("default/web", 3),
    ),
    "gc_keeps_references_to_live_owners": (
        "nested_owners",
        "controllers.garbage_collector._update_owner_references",
        no_owners_mutant,
        DeleteObject("ReplicaSet default/b"),
    ),
}
"""By invariant: the variant, the function, its replacement, and the user's actions."""


def violated_invariants(start: Run, action) -> list[str]:
    run = Run.resume(start)
    run.step(action)
    for _ in range(5):
        if run.follow(KUBE.recovery(run.state)):
            break
    return [each.invariant.name for each in run.findings or run.settle()]


@pytest.mark.costly
@pytest.mark.parametrize("name", MISTAKES)
def test_controller_mutant_is_detected(name: str) -> None:
    variant, place, wrong, action = MISTAKES[name]
    module, _, function = f"wavetank.model.{place}".rpartition(".")
    replacement = Replacement(module, function, wrong(getattr(import_module(module), function)))
    defect = Defect(
        id="X1", name="", title="", source="", model="kube", breaks=(), replaces=(replacement,)
    )
    start = Run(KUBE, CONFIGS[variant], Checker.of(KUBE, (lookup_invariant(KUBE, name),)))
    assert violated_invariants(start, action) == []
    with put_back(defect):
        assert violated_invariants(start, action) == [name]


def test_expectation_for_a_rejected_deletion_is_reported(monkeypatch) -> None:
    name, process = "replicaset_expects_deletion_until_observed", "replicaset-controller"
    start = Run(
        KUBE, CONFIGS["overlapping_selectors"], Checker.of(KUBE, (lookup_invariant(KUBE, name),))
    )
    start.follow((Apply("ReplicaSet default/a#2"), CatchUp("scheduler")))
    start.follow((Receive(f"{process}/ReplicaSet"), Reconcile(process)))
    assert not Run.resume(start).step(RefuseWrite(process))
    monkeypatch.setattr(
        "wavetank.model.controllers.expectations._lower_expectations", lambda m, *_, **__: m
    )
    assert (
        "still expects the deletion" in Run.resume(start).step(RefuseWrite(process))[0].evidence[0]
    )


def test_changed_cluster_ip_is_reported() -> None:
    was, now = (Service(ObjectMeta("web"), ServiceSpec(cluster_ip=f"10.0.0.{n}")) for n in (1, 2))
    seen = ApiEvent("updated", "Service", "default/web", "", 2, "kubectl", now, was, Update(now), 0)
    assert list(service_cluster_ip_is_immutable(None, None, None, (seen,)))
    assert not list(service_cluster_ip_is_immutable(None, None, None, (evolve(seen, obj=was),)))


@pytest.mark.parametrize(("had", "has", "is_reported"), [(1, 2, False), (2, 3, True), (0, 2, True)])
def test_exceeded_pod_count_quota_is_reported(had: int, has: int, is_reported: bool) -> None:
    was, now = (
        ResourceQuota(
            ObjectMeta("q"),
            status=UntypedStruct(freeze({"hard": {"pods": "2"}, "used": {"pods": str(n)}})),
        )
        for n in (had, has)
    )
    seen = ApiEvent(
        "updated", now.kind, "default/q", "", 2, "", now, was, Create(Pod(ObjectMeta("p"))), 0
    )
    assert (
        bool(list(quota_pod_count_increments_within_limit(None, None, None, (seen,))))
        is is_reported
    )


@pytest.mark.parametrize(
    ("variant", "actions"),
    [
        ("F4", (Crash("kubelet-n2"), LoseReadiness("default/web-2"))),
        ("H15", (Apply("Node n1"), Crash("kubelet-n1"))),
    ],
)
def test_unusual_but_correct_behaviour_is_not_reported(variant: str, actions) -> None:
    config = evolve(defect_named(variant).config, faults=DEFAULT_FAULTS, rare_user_operations=True)
    run = Run(KUBE, config, Checker.of(KUBE, invariants_for(KUBE)))
    assert not any(map(run.step, actions))
    assert not run.settle()


def test_invariant_is_rechecked_after_the_rollout_completes(monkeypatch) -> None:
    monkeypatch.setattr(
        "wavetank.model.controllers.deployment._cleanup_old_replica_sets", lambda *_: []
    )
    web = with_spec(web_deployment(1), revision_history_limit=0)
    names = (
        "deployment_rollout_completes",
        "replicaset_converges_to_desired_replicas",
        "current_template_has_highest_revision",
    )
    checker = Checker.of(KUBE, [lookup_invariant(KUBE, name) for name in names])
    run = Run(KUBE, minimal_config(web, controllers=DEPLOYMENT_CONTROLLERS), checker)
    run.step(RollOut("default/web", "web:2"))
    assert [each.invariant.name for each in run.settle()] == [names[-1]]
