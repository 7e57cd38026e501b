"""A PodDisruptionBudget's status: by example, and against recorded syncs of the real code."""

import gzip
import json

import pytest

from tests.support.external_data import skip_reason
from tests.support.paths import SHARED
from wavetank.model.controllers.pdb_status import (
    PdbSpec,
    PdbStatus,
    SelectedPod,
    compute_pdb_status,
)

RECORDED = SHARED / "conformance/kubernetes/controllers"


def pods(*ready: bool) -> list[SelectedPod]:
    return [SelectedPod(f"p{i}", "web", ready=is_ready) for i, is_ready in enumerate(ready)]


def test_healthy_pods_above_min_available_allow_disruptions() -> None:
    status = compute_pdb_status(PdbSpec(min_available=2), pods(True, True, True), {}, {})
    assert status == PdbStatus(3, 2, 3, 1)


def test_a_percentage_is_of_the_controllers_scale_not_of_the_pods() -> None:
    status = compute_pdb_status(PdbSpec(max_unavailable="25%"), pods(True, True), {"web": 4}, {})
    assert status == PdbStatus(4, 3, 2, 0)


def test_pdb_without_a_bound_allows_no_disruptions() -> None:
    assert compute_pdb_status(PdbSpec(), pods(True, True), {}, {}) == PdbStatus(0, 0, 2, 0)


def test_evicted_pod_counts_as_disrupted_until_deletion_times_out() -> None:
    budget = PdbSpec(min_available=1)
    assert compute_pdb_status(budget, pods(True, True), {}, {"p0": 5}) == PdbStatus(
        2, 1, 1, 0, ("p0",)
    )
    assert compute_pdb_status(budget, pods(True, True), {}, {"p0": 121}) == PdbStatus(2, 1, 2, 1)


def test_every_recorded_sync_of_a_budget_gives_the_same_status() -> None:
    path = RECORDED / "disruption_budget.jsonl.gz"
    if not path.exists():
        pytest.skip(skip_reason(path))
    different = []
    with gzip.open(path, "rt") as lines:
        cases = [json.loads(line) for line in lines]
    for case in cases:
        given, expected = case["input"], case["expected"]
        budget = PdbSpec(given.get("minAvailable"), given.get("maxUnavailable"))
        guarded = [
            SelectedPod(f"p{i}", pod.get("replicaSet", ""), pod["ready"], pod["terminating"])
            for i, pod in enumerate(given["pods"] or ())
        ]
        ago = {
            f"p{i}": int(pod["disruptedSecondsAgo"])
            for i, pod in enumerate(given["pods"] or ())
            if "disruptedSecondsAgo" in pod
        }
        status = compute_pdb_status(budget, guarded, given["replicaSets"], ago)
        before = PdbStatus(0, 0, 0, 0, tuple(sorted(ago)))
        if status is None:
            status = before
        elif status == before:
            status = None
        got: dict[str, object] = {"unchanged": True}
        if status is not None:
            got = {
                "currentHealthy": status.current_healthy,
                "desiredHealthy": status.desired_healthy,
                "disruptedPods": len(status.disrupted),
                "disruptionsAllowed": status.disruptions_allowed,
                "expectedPods": status.expected_pods,
            }
        if got != expected:
            different.append((case["id"], given, got, expected))
    assert not different, (len(different), different[:3])
