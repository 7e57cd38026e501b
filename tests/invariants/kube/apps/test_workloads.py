"""Each invariant of Deployments, ReplicaSets, StatefulSets and DaemonSets can be violated.

A controller is run by hand, as it is and with one of its decisions made wrongly; the monitors are
given what it has seen and asked.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

import pytest
from attrs import evolve

from tests.model.controllers.conftest import ControllerDriver
from wavetank.invariants.invariant import declared_invariants
from wavetank.invariants.kube.apps.daemon_sets import daemonset_converges_to_one_pod_per_node
from wavetank.invariants.kube.apps.stateful_set_convergence import (
    statefulset_converges,
    statefulset_scales_up_after_pvc_deletion,
)
from wavetank.invariants.reference.apps.daemon_sets import daemonset_update_respects_max_unavailable
from wavetank.invariants.reference.apps.deployments import (
    deployment_recreate_waits_for_old_pods,
    deployment_sync_stays_within_max_surge,
)
from wavetank.invariants.reference.apps.replica_sets import (
    replicaset_scale_down_deletes_ready_pods_last,
)
from wavetank.invariants.reference.apps.stateful_sets import (
    statefulset_scales_in_ordinal_order,
    statefulset_updates_in_reverse_ordinal_order,
)
from wavetank.model.api.daemon_set import (
    DaemonSet,
    DaemonSetSpec,
    DaemonSetUpdateStrategy,
    RollingUpdateDaemonSet,
)
from wavetank.model.api.json_mapping import UntypedFields, freeze
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import (
    Container,
    Pod,
    PodSpec,
    PodStatus,
    ResourceRequirements,
    pod_template,
    with_ready_condition,
)
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.stateful_set import ClaimRetentionPolicy, StatefulSet, StatefulSetSpec
from wavetank.model.api.storage import (
    PersistentVolumeClaim,
    PersistentVolumeClaimSpec,
    StorageClass,
)
from wavetank.model.api.workloads import (
    Deployment,
    DeploymentSpec,
    DeploymentStrategy,
    ReplicaSet,
    ReplicaSetSpec,
)
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import GIB, KubeConfig, example_node
from wavetank.model.cluster.users import RollOut
from wavetank.model.controllers import deployment, replica_set
from wavetank.model.controllers.daemon_set import planning
from wavetank.model.controllers.daemon_set.controller import DAEMON_SET_CONTROLLER
from wavetank.model.controllers.stateful_set import controller as sets
from wavetank.model.frozen_map import FrozenMap

WEB = FrozenMap({"app": "web"})
SELECTOR = LabelSelector(WEB)
OLD, NEW = (pod_template(WEB, PodSpec((Container("web", f"web:{n}"),))) for n in (1, 2))

DECLARED = {invariant.name: invariant for invariant in declared_invariants()}


def violations_for(monitor: Callable[..., Any], seen: Iterable[Any]) -> list[str]:
    """All that the monitor says of what was seen."""
    invariant = DECLARED[monitor.__name__]
    state, said = invariant.start, []
    assert invariant.sees is not None
    for each in seen:
        if isinstance(each, invariant.sees):
            sentences = monitor(state, each)
            while True:
                try:
                    said.append(next(sentences))
                except StopIteration as end:
                    state = end.value
                    break
    return said


def pod(name: str, owner: Any, *, ready: bool = True, node: str = "n1", version: str = "") -> Pod:
    labels = WEB.set("controller-revision-hash", version) if version else WEB
    labels = labels.set("statefulset.kubernetes.io/pod-name", name)
    metadata = ObjectMeta(
        name, uid=f"uid-{name}", labels=labels, owner_references=(owner_of(owner),)
    )
    status = with_ready_condition(PodStatus("Running"), ready, 0)
    return Pod(metadata, evolve(OLD.spec, node_name=node), status)


def rollout(strategy: str = "RollingUpdate", paused: bool = False) -> ControllerDriver:
    """A Deployment with a new template, and three pods of the old one."""
    spec = DeploymentSpec(3, SELECTOR, NEW, DeploymentStrategy(strategy), paused=paused)
    web = Deployment(ObjectMeta("web", uid="uid-web"), spec)
    metadata = ObjectMeta("old", uid="uid-old", labels=WEB, owner_references=(owner_of(web),))
    size = 0 if strategy == "Recreate" else 3
    old = ReplicaSet(metadata, ReplicaSetSpec(size, SELECTOR, OLD))
    driven = ControllerDriver(deployment.DEPLOYMENT_CONTROLLER)
    driven.sees(web, old, pod("a", old))
    driven.works()
    return driven


def test_rolling_update_stays_within_max_surge(monkeypatch: pytest.MonkeyPatch) -> None:
    monitor = deployment_sync_stays_within_max_surge
    assert violations_for(monitor, rollout().observed) == []
    assert violations_for(monitor, rollout(paused=True).observed) == []
    made = "wavetank.model.controllers.new_replica_set.new_replica_set_replicas"
    monkeypatch.setattr(made, lambda strategy, total, new: strategy.replicas)
    assert (
        "total 6 replicas, but replicas + maxSurge allows only 4"
        in violations_for(monitor, rollout().observed)[0]
    )
    monkeypatch.setattr(deployment, "is_scaling_or_paused", lambda web, sizes: False)
    assert "is paused" in violations_for(monitor, rollout(paused=True).observed)[0]


def test_recreate_has_no_two_versions_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monitor = deployment_recreate_waits_for_old_pods
    assert violations_for(monitor, rollout("Recreate").observed) == []
    monkeypatch.setattr(deployment, "is_terminal", lambda pod: True)
    assert (
        "old pod a has not terminated" in violations_for(monitor, rollout("Recreate").observed)[0]
    )


def test_unready_pod_is_deleted_before_a_ready_one(monkeypatch: pytest.MonkeyPatch) -> None:
    def shrinks() -> ControllerDriver:
        rs = ReplicaSet(ObjectMeta("web", uid="uid-rs"), ReplicaSetSpec(1, SELECTOR, OLD))
        driven = ControllerDriver(replica_set.REPLICA_SET_CONTROLLER)
        driven.sees(rs, pod("a", rs), pod("b", rs, ready=False))
        driven.works()
        return driven

    assert violations_for(replicaset_scale_down_deletes_ready_pods_last, shrinks().observed) == []
    monkeypatch.setattr(replica_set, "pods_in_deletion_order", lambda pods, *_: pods)
    said = violations_for(replicaset_scale_down_deletes_ready_pods_last, shrinks().observed)
    assert "default/a, but should first delete pod b, which is further from serving" in said[0]


def stateful_set_rollout(*pods: tuple[str, bool], replicas: int = 3) -> ControllerDriver:
    """A StatefulSet with pods of an old version, of which some are ready."""
    db = StatefulSet(ObjectMeta("db", uid="uid-db"), StatefulSetSpec(replicas, SELECTOR, NEW))
    driven = ControllerDriver(sets.STATEFUL_SET_CONTROLLER)
    driven.sees(db, *(pod(name, db, ready=ready, version="old") for name, ready in pods))
    driven.works()
    return driven


def test_stateful_pods_wait_for_each_other(monkeypatch: pytest.MonkeyPatch) -> None:
    monitor = statefulset_scales_in_ordinal_order
    up, down = ("db-0", True), ("db-0", False)
    for pods in ((up,), (down,), (up, ("db-1", True), ("db-3", True), ("db-4", True))):
        assert violations_for(monitor, stateful_set_rollout(*pods).observed) == []
    monkeypatch.setattr(sets.SyncContext, "is_healthy", lambda sync, pod: True)
    assert (
        "requires pod db-0 to be available first"
        in violations_for(monitor, stateful_set_rollout(down).observed)[0]
    )


def test_stateful_pods_are_replaced_one_by_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monitor = statefulset_updates_in_reverse_ordinal_order
    all_up = [(f"db-{n}", True) for n in range(3)]
    assert violations_for(monitor, stateful_set_rollout(*all_up).observed) == []
    right = sets.outdated_pods
    monkeypatch.setattr(sets, "resolve_max_unavailable", lambda db: 3)
    monkeypatch.setattr(sets, "_has_max_unavailable_gate", lambda sync: True)
    evidence = violations_for(monitor, stateful_set_rollout(*all_up).observed)
    assert "the higher ordinal 2 is unavailable" in evidence[0]
    monkeypatch.setattr(f"{monitor.__module__}.counts_unavailable_pods", lambda view: True)
    assert (
        "pods already unavailable: 1"
        in violations_for(monitor, stateful_set_rollout(*all_up).observed)[0]
    )
    monkeypatch.setattr(sets, "outdated_pods", lambda sync: right(sync)[::-1][:1])
    assert (
        "pod db-1 has a higher ordinal and must be updated first"
        in violations_for(monitor, stateful_set_rollout(*all_up).observed)[0]
    )


def test_daemons_are_replaced_node_by_node(monkeypatch: pytest.MonkeyPatch) -> None:
    def updates() -> ControllerDriver:
        logs = DaemonSet(ObjectMeta("logs", uid="uid-logs"), DaemonSetSpec(SELECTOR, NEW))
        nodes = [example_node(f"n{n}", "a") for n in range(3)]
        driven = ControllerDriver(DAEMON_SET_CONTROLLER)
        driven.sees(logs, *nodes, *(pod(f"l{n}", logs, node=f"n{n}") for n in range(3)))
        driven.works()
        return driven

    assert violations_for(daemonset_update_respects_max_unavailable, updates().observed) == []
    right = planning.resolve_int_or_percent
    monkeypatch.setattr(
        planning,
        "resolve_int_or_percent",
        lambda said, of, round_up: 3 * right(said, of, round_up=True),
    )
    said = violations_for(daemonset_update_respects_max_unavailable, updates().observed)
    assert "maxUnavailable=1; nodes that already lack an available pod: n0" in said[0]


def test_converged_sets_have_a_pod_per_ordinal_and_node() -> None:
    db = StatefulSet(ObjectMeta("db"), StatefulSetSpec(2, SELECTOR, OLD))
    logs = DaemonSet(ObjectMeta("logs"), DaemonSetSpec(SELECTOR, OLD))
    plane = KUBE.start(KubeConfig(objects=(db, logs)))
    missing = list(statefulset_converges(plane))
    assert missing == [
        "StatefulSet default/db is missing pod db-0",
        "StatefulSet default/db is missing pod db-1",
    ]
    assert len(list(daemonset_converges_to_one_pod_per_node(plane))) == 3
    for _ in range(3):
        plane = run_fair_round(KUBE, plane)
    assert list(statefulset_converges(plane)) == []
    assert list(daemonset_converges_to_one_pod_per_node(plane)) == []


@pytest.mark.parametrize(("policy", "is_excused"), [("Delete", True), ("Retain", False)])
def test_a_pod_may_have_waited_for_a_claim_that_went_unnoticed(
    policy: str, is_excused: bool
) -> None:
    claim = freeze({"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"]}})
    spec = StatefulSetSpec(
        1,
        SELECTOR,
        OLD,
        volume_claim_templates=(claim,),
        persistent_volume_claim_retention_policy=ClaimRetentionPolicy(when_scaled=policy),
    )
    db = StatefulSet(ObjectMeta("db"), spec)
    missing = ["StatefulSet default/db is missing pod db-0"]
    nobody = KUBE.start(KubeConfig(objects=(db,)))
    assert list(statefulset_converges(nobody)) == missing  # no sync has seen an old claim
    assert list(statefulset_converges(nobody, waiting=frozenset({"default/db"}))) == []
    strict = list(statefulset_scales_up_after_pvc_deletion(nobody))
    assert strict == (missing if is_excused else [])
    size = ResourceRequirements(FrozenMap({"storage": GIB}))
    modes = UntypedFields({"accessModes": ("ReadWriteOnce",)})
    there = PersistentVolumeClaim(
        ObjectMeta("data-db-0"), PersistentVolumeClaimSpec(size, rest=modes)
    )
    kept = KUBE.start(KubeConfig(objects=(db, there)))
    assert list(statefulset_converges(kept)) == missing


@pytest.mark.parametrize(("wanted", "is_excused"), [("gone", True), ("fast", False)])
def test_pods_may_wait_for_a_volume_whose_storage_class_is_gone(
    wanted: str, is_excused: bool
) -> None:
    template = freeze({"metadata": {"name": "data"}, "spec": {"storageClassName": wanted}})
    spec = StatefulSetSpec(1, SELECTOR, OLD, volume_claim_templates=(template,))
    db = StatefulSet(ObjectMeta("db"), spec)
    size = ResourceRequirements(FrozenMap({"storage": GIB}))
    modes = UntypedFields({"accessModes": ("ReadWriteOnce",)})
    claim = PersistentVolumeClaim(
        ObjectMeta("data-db-0"), PersistentVolumeClaimSpec(size, wanted, rest=modes)
    )
    fast = StorageClass(ObjectMeta("fast", ""), "disks.example.com")
    plane = KUBE.start(KubeConfig(objects=(db, claim, fast)))
    missing = ["StatefulSet default/db is missing pod db-0"]
    assert list(statefulset_converges(plane)) == ([] if is_excused else missing)
    elsewhere = KUBE.start(KubeConfig(objects=(db, claim)))  # nobody waits for volumes there
    assert list(statefulset_converges(elsewhere)) == missing


def test_a_surge_that_never_gets_ready_leaves_the_old_daemon_beside_the_new() -> None:
    strategy = DaemonSetUpdateStrategy(rolling_update=RollingUpdateDaemonSet(3, 0))
    logs = DaemonSet(ObjectMeta("logs"), DaemonSetSpec(SELECTOR, OLD, strategy))
    plane = KUBE.start(KubeConfig(objects=(logs,), max_user_operations=1, bad_images=("web:2",)))
    for _ in range(3):
        plane = run_fair_round(KUBE, plane)
    plane = KUBE.step(plane, RollOut("DaemonSet default/logs", "web:2")).state
    for _ in range(3):
        plane = run_fair_round(KUBE, plane)
    assert len(plane.objects("Pod")) == 6
    assert list(daemonset_converges_to_one_pod_per_node(plane)) == []
