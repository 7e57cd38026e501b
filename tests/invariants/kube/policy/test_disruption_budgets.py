"""The invariants of PodDisruptionBudgets and evictions, each on a state that violates it."""

from typing import Any

from attrs import evolve

from tests.invariants.kube.running_pod import KEY, POD, STEP, event
from tests.invariants.kube.test_convergence import PLANE, with_object
from wavetank.invariants.kube.policy.disruption_budgets import pdb_status_converges
from wavetank.invariants.kube.policy.evictions import (
    eviction_decision_follows_pdb,
    eviction_decrements_disruptions_allowed,
    paid_for,
)
from wavetank.invariants.reference.policy.disruption_budgets import (
    pdb_keeps_evicted_pod_in_disrupted_pods,
)
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.policy import (
    PodDisruptionBudget,
    PodDisruptionBudgetSpec,
    PodDisruptionBudgetStatus,
)
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.apiserver.requests import Evict, Response, UpdateStatus
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.cluster import KUBECTL
from wavetank.model.frozen_map import FrozenMap

COUNTED = PodDisruptionBudgetStatus(1, 3, 2, 3, 1)
BUDGET = PodDisruptionBudget(
    ObjectMeta("web", generation=1),
    PodDisruptionBudgetSpec(LabelSelector(FrozenMap({"app": "web"})), min_available=2),
    COUNTED,
)
GUARDED = with_object(PLANE, BUDGET)


def budget_with_status(**changes: Any) -> PodDisruptionBudget:
    return evolve(BUDGET, status=evolve(COUNTED, **changes))


def test_converged_pdb_status_matches_its_pods() -> None:
    assert list(pdb_status_converges(GUARDED)) == []
    for wrong in (
        budget_with_status(current_healthy=2),
        budget_with_status(disruptions_allowed=2),
        budget_with_status(),
    ):
        metadata = evolve(wrong.metadata, generation=2 if wrong == BUDGET else 1)
        plane = with_object(PLANE, evolve(wrong, metadata=metadata))
        assert len(list(pdb_status_converges(plane))) == 1


def test_evicted_pod_stays_in_disrupted_pods_until_deleted() -> None:
    name, by = POD.metadata.name, "disruption-controller"
    evicted = budget_with_status(disrupted_pods=FrozenMap({name: 90}))
    wrote = event("updated", evicted, BUDGET, by, UpdateStatus(BUDGET))
    paid = frozenset({f"default/{name}"})
    (said,) = pdb_keeps_evicted_pod_in_disrupted_pods(PLANE, STEP, PLANE, (wrote,), paid)
    assert f"pod {name} was dropped from disruptedPods only 10 s after its eviction" in said
    going = with_object(PLANE, evolve(POD, metadata=evolve(POD.metadata, deletion_timestamp=130)))
    assert list(pdb_keeps_evicted_pod_in_disrupted_pods(PLANE, STEP, going, (wrote,), paid)) == []


def test_an_eviction_takes_one_disruption() -> None:
    going = evolve(POD, metadata=evolve(POD.metadata, deletion_timestamp=130))
    deleted = event("updated", POD, going, KUBECTL, Evict(KEY))
    check = eviction_decrements_disruptions_allowed
    assert list(check(GUARDED, STEP, GUARDED, (deleted,), frozenset({KEY}))) == []
    (said,) = check(GUARDED, STEP, GUARDED, (deleted,), frozenset())
    assert "without decrementing disruptionsAllowed of PodDisruptionBudget default/web" in said
    for left, is_right in ((0, True), (1, False)):
        after = budget_with_status(
            disruptions_allowed=left, disrupted_pods=FrozenMap({POD.metadata.name: 90})
        )
        charged = event("updated", BUDGET, after, KUBECTL, Evict(KEY))
        assert (not list(check(GUARDED, STEP, GUARDED, (charged,), frozenset()))) == is_right
        assert KEY in paid_for(frozenset(), GUARDED, charged, GUARDED)


def test_evicting_an_unready_pod_costs_no_disruption() -> None:
    unready = evolve(POD, status=evolve(POD.status, conditions=()))
    plane = with_object(with_object(PLANE, budget_with_status(current_healthy=2)), unready)
    refused = Answered(KUBECTL, Evict(KEY), Response(429, "TooManyRequests"))
    (said,) = eviction_decision_follows_pdb(plane, STEP, plane, (refused,))
    assert said.endswith("the pod is not ready, and unhealthyPodEvictionPolicy permits evicting it")
