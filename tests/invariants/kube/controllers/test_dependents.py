"""The invariants of objects that controllers create, report on and delete."""

from __future__ import annotations

from typing import Any

import pytest
from attrs import evolve

from tests.invariants.kube.monitor_inputs import (
    CLAIM,
    DAEMON,
    FAST,
    JOB,
    LOG,
    MEMBER,
    MODES,
    SET,
    WEB,
    WORKER,
    as_running_pod,
    cron,
    request_violations,
    status_update,
    with_metadata,
)
from wavetank.invariants.kube.batch.cron_jobs import cronjob_runs_on_time_and_prunes_old_jobs
from wavetank.invariants.kube.batch.job_policies import job_fails_on_backoff_limit_or_deadline
from wavetank.invariants.kube.networking.service_allocation import service_cluster_ips_do_not_leak
from wavetank.invariants.kube.storage.persistent_volumes import (
    volumes_eventually_bind_attach_and_reclaim,
)
from wavetank.invariants.reference.apps.daemon_sets import (
    daemonset_pod_has_node_affinity_and_tolerations,
    daemonset_status_matches_cache,
)
from wavetank.invariants.reference.apps.deployment_conditions import (
    deployment_status_sums_replicasets,
)
from wavetank.invariants.reference.apps.revision_history import (
    current_template_has_highest_revision,
    revision_pruning_keeps_revisions_in_use,
)
from wavetank.invariants.reference.apps.stateful_sets import (
    statefulset_pod_identity_matches_ordinal,
    statefulset_pvc_owners_follow_retention_policy,
    statefulset_status_matches_cache,
)
from wavetank.invariants.reference.batch.job_pods import (
    job_pod_has_tracking_finalizer_and_free_index,
)
from wavetank.invariants.reference.controllers.dependents import (
    workload_dependent_has_owner_and_template,
)
from wavetank.invariants.reference.controllers.expectations import (
    controller_expectations_eventually_clear,
)
from wavetank.model.api.batch import (
    JobSpec,
)
from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.daemon_set import DaemonSetStatus
from wavetank.model.api.kinds import owner_of, store_key_of
from wavetank.model.api.meta import Condition, ObjectMeta, key_of
from wavetank.model.api.stateful_set import (
    ClaimRetentionPolicy,
    StatefulSetStatus,
)
from wavetank.model.api.storage import (
    PersistentVolumeClaim,
)
from wavetank.model.api.workloads import DeploymentStatus, ReplicaSet
from wavetank.model.apiserver.range_allocator import IP_RANGE_NAMES, RangeAllocation
from wavetank.model.apiserver.requests import Create, Delete, Update
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig, batch_job, example_node
from wavetank.model.controllers.expectations import Expectations
from wavetank.model.controllers.job.pods import new_pod as new_worker
from wavetank.model.controllers.stateful_set.members import new_pod as new_member
from wavetank.model.evolve import evolve as changed
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import EXIT_CODES_ANNOTATION
from wavetank.model.semantic_types import ProcessName


@pytest.mark.parametrize(
    ("monitor", "owner", "right", "wrong", "complaint"),
    [
        (
            workload_dependent_has_owner_and_template,
            SET,
            MEMBER,
            with_metadata(MEMBER, owner_references=()),
            "not exactly one controller reference to StatefulSet default/db",
        ),
        (
            workload_dependent_has_owner_and_template,
            LOG,
            DAEMON,
            with_metadata(DAEMON, labels=FrozenMap()),
            "without all the labels",
        ),
        (
            statefulset_pod_identity_matches_ordinal,
            SET,
            MEMBER,
            new_member(SET, SET.spec.template, "db-v2", 2),
            "expected pods: db-0, db-1",
        ),
        (
            statefulset_pod_identity_matches_ordinal,
            SET,
            MEMBER,
            evolve(MEMBER, spec=WEB.spec.template.spec),
            "its hostname is not db-0",
        ),
        (
            daemonset_pod_has_node_affinity_and_tolerations,
            LOG,
            DAEMON,
            evolve(DAEMON, spec=WEB.spec.template.spec),
            "does not select exactly one node",
        ),
        (
            job_pod_has_tracking_finalizer_and_free_index,
            JOB,
            WORKER,
            new_worker(JOB, 3, None),
            "invalid completion index 3",
        ),
    ],
)
def test_dependent_must_match_its_owners_spec(
    monitor: Any, owner: Any, right: Any, wrong: Any, complaint: str
) -> None:
    assert request_violations(monitor, Create(right), owner) == []
    assert complaint in request_violations(monitor, Create(wrong), owner)[0]


def test_two_pods_never_share_a_completion_index() -> None:
    monitor = job_pod_has_tracking_finalizer_and_free_index
    busy = as_running_pod(WORKER, JOB, "work-1-a")
    assert (
        "index 1, but pod work-1-a already has that index"
        in request_violations(monitor, Create(WORKER), JOB, busy)[0]
    )


def test_claim_owner_follows_the_retention_policy() -> None:
    monitor = statefulset_pvc_owners_follow_retention_policy
    policy = ClaimRetentionPolicy(when_scaled="Delete")
    it = evolve(SET, spec=evolve(SET.spec, persistent_volume_claim_retention_policy=policy))
    kept, pods = PersistentVolumeClaim(ObjectMeta("data-db-0")), (owner_of(MEMBER),)
    assert request_violations(monitor, Update(kept), it) == []
    assert (
        request_violations(
            monitor, Update(with_metadata(kept, name="data-db-2", owner_references=pods)), it
        )
        == []
    )
    (sentence,) = request_violations(
        monitor, Update(with_metadata(kept, owner_references=pods)), it
    )
    assert "of kind Pod, but persistentVolumeClaimRetentionPolicy requires none" in sentence


def test_fulfilled_expectations_are_not_awaited() -> None:
    plane = KUBE.start(KubeConfig())
    assert list(controller_expectations_eventually_clear(plane, frozenset())) == []
    name = ProcessName("replicaset-controller")
    waits = changed(plane.processes[name], memory=FrozenMap({"uid": Expectations(1, ("pod",))}))
    plane = changed(plane, processes=plane.processes.set(name, waits))
    (sentence,) = controller_expectations_eventually_clear(plane, frozenset())
    assert "still expects 1 pod creation and 1 pod deletion for owner uid" in sentence


def test_leaked_cluster_ip_is_reported() -> None:
    config = KubeConfig(nodes=(), objects=(), controllers=("address-repair",), gives_addresses=True)
    plane = KUBE.start(config)
    assert list(service_cluster_ips_do_not_leak(plane)) == []
    given = RangeAllocation(ObjectMeta(IP_RANGE_NAMES["IPv4"], ""), (5,))
    plane = changed(plane, store=plane.store.put(store_key_of(given), given))
    assert list(service_cluster_ips_do_not_leak(plane)) == [
        "the allocator has 1 cluster IP allocated, but Services use 0"
    ]


def test_status_must_match_the_observed_objects() -> None:
    pods = [as_running_pod(MEMBER, SET, "db-0"), as_running_pod(MEMBER, SET, "db-1")]
    right = StatefulSetStatus(2, 2, 2, 2, 2, "db-v2", "db-v2")
    monitor: Any = statefulset_status_matches_cache
    assert request_violations(monitor, status_update(SET, right), SET, *pods) == []
    wrong = evolve(right, ready_replicas=1)
    assert (
        "status.readyReplicas=1; expected 2"
        in request_violations(monitor, status_update(SET, wrong), SET, *pods)[0]
    )

    nodes, daemon = (
        [example_node(f"n{n}", "a") for n in (1, 2)],
        as_running_pod(DAEMON, LOG, "log-1"),
    )
    some = DaemonSetStatus(1, 0, 2, 1, 1, 1)
    monitor = daemonset_status_matches_cache
    assert request_violations(monitor, status_update(LOG, some), LOG, daemon, *nodes) == []
    found = request_violations(
        monitor, status_update(LOG, evolve(some, number_unavailable=0)), LOG, daemon, *nodes
    )
    assert "status.numberUnavailable=0; expected 1" in found[0]

    available = Condition("Available", "False")
    monitor = deployment_status_sums_replicasets
    assert (
        request_violations(
            monitor, status_update(WEB, DeploymentStatus(conditions=(available,))), WEB
        )
        == []
    )
    enough = DeploymentStatus(conditions=(Condition("Available", "True"),))
    assert (
        "expected Available=False for 0 available pods"
        in request_violations(monitor, status_update(WEB, enough), WEB)[0]
    )


def test_revisions_in_use_are_not_deleted() -> None:
    monitor = revision_pruning_keeps_revisions_in_use
    labels, owners = WEB.spec.selector.match_labels, (owner_of(WEB),)
    old = ReplicaSet(ObjectMeta("web-1", uid="web-1", labels=labels, owner_references=owners))
    keeps_none = evolve(WEB, spec=evolve(WEB.spec, revision_history_limit=0, paused=True))
    gone = Delete(old.kind, key_of(old))
    assert (
        request_violations(
            monitor, gone, keeps_none, evolve(old, spec=evolve(old.spec, replicas=0))
        )
        == []
    )
    assert (
        "old revisions at least as recent: 1"
        in request_violations(monitor, gone, WEB, evolve(old, spec=evolve(old.spec, replicas=0)))[0]
    )
    rolling = evolve(keeps_none, spec=evolve(keeps_none.spec, paused=False))
    empty = evolve(old, spec=evolve(old.spec, replicas=0))
    assert "before the rollout is complete" in request_violations(monitor, gone, rolling, empty)[0]
    busy = evolve(old, spec=evolve(old.spec, replicas=1))
    assert "has pods" in request_violations(monitor, gone, keeps_none, busy)[0]
    revision = ControllerRevision(ObjectMeta("db-v2", owner_references=(owner_of(SET),)))
    pod = as_running_pod(MEMBER, SET, "db-0")
    gone = Delete(revision.kind, key_of(revision))
    assert request_violations(monitor, gone, SET, revision) == []
    assert (
        "pod default/db-0 still uses that revision"
        in request_violations(monitor, gone, SET, revision, pod)[0]
    )


def test_convergence_invariants_fail_until_work_is_done() -> None:
    """Nothing is done in the initial state, and everything is after a few rounds."""
    asked = JobSpec(backoff_limit=0)
    fails = batch_job(asked, "fails")
    template = evolve(
        fails.spec.template,
        metadata=ObjectMeta(annotations=FrozenMap({EXIT_CODES_ANNOTATION: "1"})),
    )
    state = KubeConfig(
        nodes=(example_node("n1", "a"),),
        objects=(
            FAST,
            evolve(CLAIM, spec=evolve(CLAIM.spec, storage_class_name="fast", rest=MODES)),
            cron("* * * * *"),
            evolve(fails, spec=evolve(fails.spec, template=template)),
            LOG,
        ),
        begins="2026-03-29T01:05:00Z",
    )
    plane = KUBE.start(state)
    asks = (
        volumes_eventually_bind_attach_and_reclaim,
        cronjob_runs_on_time_and_prunes_old_jobs,
        job_fails_on_backoff_limit_or_deadline,
    )
    later = evolve(plane, clock=plane.clock + 100)
    assert [len(list(ask(later))) for ask in asks] == [1, 1, 1]
    for _ in range(8):
        plane = run_fair_round(KUBE, plane)
    assert [list(ask(plane)) for ask in asks] == [[], [], []]
    ask = current_template_has_highest_revision
    assert list(ask(plane)) == []
    log = plane.object("DaemonSet", "default/log")
    rolled = evolve(log, spec=evolve(log.spec, template=fails.spec.template))
    rolled_out = changed(plane, store=plane.store.put(store_key_of(rolled), rolled))
    assert (
        "is the newest revision of DaemonSet default/log, but its images differ from the current "
        "pod template"
    ) in next(ask(rolled_out))
