"""The invariants of the pods that run on a node, on valid and invalid states."""

from __future__ import annotations

import pytest
from attrs import evolve

from tests.invariants.kube.running_pod import KEY, NODE, POD, STEP, UID, event
from tests.invariants.kube.test_convergence import PLANE
from wavetank.invariants.kube.kubelet.admission import kubelet_running_pods_fit_allocatable
from wavetank.invariants.kube.kubelet.running_pods import kubelet_converges_to_bound_pods
from wavetank.invariants.kube.kubelet.termination import (
    kubelet_removes_pod_only_after_containers_stop,
)
from wavetank.invariants.reference.kubelet.running_pods import kubelet_starts_only_pods_of_its_node
from wavetank.model.apiserver.requests import Delete, UpdateStatus
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.observed import PodStarted
from wavetank.model.semantic_types import ProcessName


def test_node_overcommitted_by_running_pods_is_reported() -> None:
    machine = PLANE.machines[NODE]
    assert list(kubelet_running_pods_fit_allocatable(NODE, machine)) == []
    sandbox = evolve(machine.pods[UID], requests=FrozenMap({"cpu": 2001}))
    (said,) = kubelet_running_pods_fit_allocatable(NODE, machine.with_pod(sandbox))
    assert said == (
        f"node {NODE} is overcommitted: its running pods request cpu=2001m, but allocatable is "
        "cpu=2"
    )


def test_kubelet_starts_only_pods_bound_in_its_cache() -> None:
    check = kubelet_starts_only_pods_of_its_node
    assert list(check(PLANE, STEP, PLANE, (PodStarted(NODE, KEY, UID),))) == []
    (said,) = check(PLANE, STEP, PLANE, (PodStarted(NODE, KEY, "another"),))
    assert said.endswith("the kubelet's cache does not show that pod as bound to the node")


def test_a_pod_is_removed_after_its_containers_have_stopped() -> None:
    by, request = ProcessName(f"kubelet-{NODE}"), Delete("Pod", KEY)
    removed = event("deleted", POD, POD, by, request)
    (said,) = kubelet_removes_pod_only_after_containers_stop(PLANE, STEP, PLANE, (removed,))
    assert said.endswith("while its containers are still running")
    machine = PLANE.machines[NODE].without_pod(UID)
    empty = evolve(PLANE, machines=PLANE.machines.set(NODE, machine))
    assert not list(kubelet_removes_pod_only_after_containers_stop(PLANE, STEP, empty, (removed,)))
    (missing,) = kubelet_converges_to_bound_pods(empty)
    assert missing == f"node {NODE} does not run pod {KEY} ({UID}), which is bound to it"


@pytest.mark.parametrize(
    ("grace", "sent", "is_reported"),
    [(0, UpdateStatus(POD), False), (30, UpdateStatus(POD), True), (0, Delete("Pod", KEY), True)],
)
def test_a_status_update_may_complete_only_a_forced_deletion(grace, sent, is_reported):
    metadata = evolve(POD.metadata, deletion_timestamp=grace, deletion_grace_period_seconds=grace)
    pod = evolve(POD, metadata=metadata)
    removed = event("deleted", pod, pod, ProcessName(f"kubelet-{NODE}"), sent)
    found = kubelet_removes_pod_only_after_containers_stop(PLANE, STEP, PLANE, (removed,))
    assert any(found) == is_reported
