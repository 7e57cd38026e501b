"""Budgets, evictions and what runs on machines: each invariant on a world that breaks it."""

from typing import Any

from attrs import evolve

from tests.invariants.kube.test_kube_invariants import PLANE, with_object
from tests.model.controllers.conftest import Driven
from wavetank.invariants.kube.apps.replica_sets import who_is_deleted_makes_no_pods
from wavetank.invariants.kube.kubelet.admission import a_machine_has_what_it_promises
from wavetank.invariants.kube.kubelet.running_pods import machines_run_what_the_api_says
from wavetank.invariants.kube.kubelet.running_pods import only_pods_of_the_node_are_started
from wavetank.invariants.kube.kubelet.termination import a_pod_is_removed_when_nothing_of_it_runs
from wavetank.invariants.kube.lifecycle.garbage_collector import the_collector_deletes_whom_it_saw
from wavetank.invariants.kube.oracle.names import GARBAGE_COLLECTOR
from wavetank.invariants.kube.policy.disruption_budgets import an_eviction_is_paid_for
from wavetank.invariants.kube.policy.disruption_budgets import budgets_are_counted
from wavetank.invariants.kube.policy.disruption_budgets import evictions_are_not_forgotten
from wavetank.invariants.kube.policy.disruption_budgets import paid_for
from wavetank.invariants.kube.scheduler.binding import one_binding_a_pod_is_under_way
from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import (
    PodDisruptionBudget,
    PodDisruptionBudgetSpec,
    PodDisruptionBudgetStatus,
)
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.workloads import ReplicaSet, ReplicaSetSpec
from wavetank.model.apiserver.requests import Bind, Create, Delete, Evict, Response, UpdateStatus
from wavetank.model.client.observed import Answered, Asked
from wavetank.model.client.process import Running
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import KUBECTL
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.controllers.replica_set import REPLICA_SET
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.observed import PodStarted
from wavetank.model.program import Waiting
from wavetank.model.scheduler.scheduler import SCHEDULER
from wavetank.model.sorts import ProcessName

STEP = PassTime(1)
POD: Pod = PLANE.objects("Pod")[0]
KEY, NODE, UID = key_of(POD), POD.spec.node_name, POD.metadata.uid
COUNTED = PodDisruptionBudgetStatus(1, 3, 2, 3, 1)
BUDGET = PodDisruptionBudget(
    ObjectMeta("web", generation=1),
    PodDisruptionBudgetSpec(LabelSelector(FrozenMap({"app": "web"})), min_available=2),
    COUNTED,
)
GUARDED = with_object(PLANE, BUDGET)


def status(**changes: Any) -> PodDisruptionBudget:
    return evolve(BUDGET, status=evolve(COUNTED, **changes))


def event(verb: str, before: Any, obj: Any, by: str, request: Any) -> ApiEvent:
    meta = obj.metadata
    return ApiEvent(verb, obj.kind, key_of(obj), meta.uid, 99, by, obj, before, request, 100)


def test_a_budget_at_rest_tells_how_its_pods_are() -> None:
    assert list(budgets_are_counted(GUARDED)) == []
    for wrong in (status(current_healthy=2), status(disruptions_allowed=2), status()):
        metadata = evolve(wrong.metadata, generation=2 if wrong == BUDGET else 1)
        plane = with_object(PLANE, evolve(wrong, metadata=metadata))
        assert len(list(budgets_are_counted(plane))) == 1


def test_an_evicted_pod_is_remembered_until_it_goes() -> None:
    name, by = POD.metadata.name, "disruption-controller"
    evicted = status(disrupted_pods=FrozenMap({name: 90}))
    wrote = event("updated", evicted, BUDGET, by, UpdateStatus(BUDGET))
    paid = frozenset({f"default/{name}"})
    (said,) = evictions_are_not_forgotten(PLANE, STEP, PLANE, (wrote,), paid)
    assert f"forgets that {name} was evicted 10 s ago" in said
    going = with_object(PLANE, evolve(POD, metadata=evolve(POD.metadata, deletion_timestamp=130)))
    assert list(evictions_are_not_forgotten(PLANE, STEP, going, (wrote,), paid)) == []


def test_an_eviction_takes_one_disruption() -> None:
    going = evolve(POD, metadata=evolve(POD.metadata, deletion_timestamp=130))
    deleted = event("updated", POD, going, KUBECTL, Evict(KEY))
    check = an_eviction_is_paid_for
    assert list(check(GUARDED, STEP, GUARDED, (deleted,), frozenset({KEY}))) == []
    (said,) = check(GUARDED, STEP, GUARDED, (deleted,), frozenset())
    assert "default/web was not charged for it" in said
    for left, is_right in ((0, True), (1, False)):
        charged = event("updated", BUDGET, status(disruptions_allowed=left), KUBECTL, Evict(KEY))
        assert (not list(check(GUARDED, STEP, GUARDED, (charged,), frozenset()))) == is_right
        assert KEY in paid_for(frozenset(), GUARDED, charged, GUARDED)


def test_a_pod_that_serves_nobody_goes_for_nothing() -> None:
    unready = evolve(POD, status=evolve(POD.status, conditions=()))
    plane = with_object(with_object(PLANE, status(current_healthy=2)), unready)
    refused = Answered(KUBECTL, Evict(KEY), Response(429, "TooManyRequests"))
    (said,) = an_eviction_is_paid_for(plane, STEP, plane, (refused,), frozenset())
    assert said.endswith("though it is not ready, and enough others are")


def test_a_replica_set_on_its_way_out_makes_no_pods() -> None:
    controller = Driven(REPLICA_SET)
    metadata = ObjectMeta("web", uid="rs", deletion_timestamp=9)
    controller.sees(ReplicaSet(metadata, ReplicaSetSpec(1)))
    view = controller.around.view
    asked = Asked(REPLICA_SET.name, "default/web", Create(POD), True, view, None)
    (said,) = who_is_deleted_makes_no_pods(None, asked)
    assert said.endswith("for the ReplicaSet default/web, which is being deleted")


def test_the_garbage_collector_deletes_by_uid() -> None:
    view = Driven(REPLICA_SET).around.view
    for uid, is_right in ((UID, True), (None, False)):
        asked = Asked(GARBAGE_COLLECTOR, KEY, Delete("Pod", KEY, uid=uid), True, view, None)
        assert (not list(the_collector_deletes_whom_it_saw(None, asked))) == is_right


def test_one_binding_at_a_time() -> None:
    scheduler = PLANE.processes[SCHEDULER.name]
    binds = [Running(KEY, Waiting("bind", (), (), Bind(KEY, n, UID)), True) for n in ("n1", "n2")]
    twice = evolve(scheduler, running=FrozenMap(enumerate(binds)))
    (said,) = one_binding_a_pod_is_under_way(SCHEDULER.name, twice)
    assert said == f"scheduler binds {KEY} to n2 while it is already binding it"
    once = evolve(scheduler, running=FrozenMap({0: binds[0]}))
    assert list(one_binding_a_pod_is_under_way(SCHEDULER.name, once)) == []


def test_a_machine_promises_no_more_than_it_has() -> None:
    machine = PLANE.machines[NODE]
    assert list(a_machine_has_what_it_promises(NODE, machine)) == []
    sandbox = evolve(machine.pods[UID], requests=FrozenMap({"cpu": 2001}))
    (said,) = a_machine_has_what_it_promises(NODE, machine.with_pod(sandbox))
    assert said == f"the pods that run on {NODE} were promised cpu 2001, it has 2000"


def test_a_kubelet_starts_what_it_was_told_to_run() -> None:
    check = only_pods_of_the_node_are_started
    assert list(check(PLANE, STEP, PLANE, (PodStarted(NODE, KEY, UID),))) == []
    (said,) = check(PLANE, STEP, PLANE, (PodStarted(NODE, KEY, "another"),))
    assert said.endswith("which its kubelet was not told to run")


def test_a_pod_is_removed_after_its_containers_have_stopped() -> None:
    by, request = ProcessName(f"kubelet-{NODE}"), Delete("Pod", KEY)
    removed = event("deleted", POD, POD, by, request)
    (said,) = a_pod_is_removed_when_nothing_of_it_runs(PLANE, STEP, PLANE, (removed,))
    assert said.endswith("while its containers are running")
    machine = PLANE.machines[NODE].without_pod(UID)
    empty = evolve(PLANE, machines=PLANE.machines.set(NODE, machine))
    assert not list(
        a_pod_is_removed_when_nothing_of_it_runs(PLANE, STEP, empty, (removed,))
    )
    (missing,) = machines_run_what_the_api_says(empty)
    assert missing == f"node {NODE} does not run {KEY} ({UID})"
