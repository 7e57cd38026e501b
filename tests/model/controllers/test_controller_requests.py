"""What the controllers ask, one request after the other, and what they make of the answers."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import pytest
from attrs import evolve

from wavetank.model.api.meta import ObjectMeta, OwnerReference
from wavetank.model.api.node import Node, NodeStatus
from wavetank.model.api.pod import (
    Container,
    Pod,
    PodSpec,
    ResourceRequirements,
    pod_template,
)
from wavetank.model.api.policy import PodDisruptionBudget, PodDisruptionBudgetSpec
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.workloads import Deployment, DeploymentSpec, ReplicaSet, ReplicaSetSpec
from wavetank.model.apiserver.requests import (
    Bind,
    Create,
    Delete,
    Get,
    Request,
    Response,
    UpdateStatus,
)
from wavetank.model.controllers.deployment import DEPLOYMENT_CONTROLLER
from wavetank.model.controllers.disruption import DISRUPTION_CONTROLLER
from wavetank.model.controllers.garbage_collector import GARBAGE_COLLECTOR, GcQueueItem
from wavetank.model.controllers.replica_set import REPLICA_SET_CONTROLLER
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.scheduler import SCHEDULER

LABELS = FrozenMap({"app": "web"})
TEMPLATE = pod_template(LABELS, PodSpec((Container("web", "web:1"),)))
REFUSED = Response(403, "Forbidden", "exceeded quota")
TAKEN = Response(409, "AlreadyExists", "it is there")


def count_requests(kind: type[Any], requests: Iterable[Request]) -> int:
    """How many of the requests are of this kind."""
    return sum(isinstance(request, kind) for request in requests)


def replica_set(replicas: int, uid: str = "uid-rs") -> ReplicaSet:
    return ReplicaSet(
        ObjectMeta("web", uid=uid, labels=LABELS),
        ReplicaSetSpec(replicas, LabelSelector(LABELS), TEMPLATE),
    )


def pod_of(rs: ReplicaSet, number: int) -> Pod:
    owner = OwnerReference("ReplicaSet", rs.metadata.name, rs.metadata.uid)
    metadata = ObjectMeta(
        f"web-{number}", uid=f"uid-{number:04}", labels=LABELS, owner_references=(owner,)
    )
    return Pod(metadata, TEMPLATE.spec)


@pytest.fixture
def replica_sets(driven: Any) -> Any:
    return driven(REPLICA_SET_CONTROLLER)


def test_slow_start_doubles_batches_and_stops_at_the_first_failure(replica_sets):
    made: list[Request] = []

    def fourth_is_refused(request: Request) -> Response:
        made.append(request)
        return REFUSED if len(made) == 4 else Response(201)

    replica_sets.sees(replica_set(100))
    asked = replica_sets.works(fourth_is_refused)
    assert count_requests(Create, asked) == 7, (
        "one, two, four: the batch of the failure is ended, no more"
    )
    expected = replica_sets.process.memory["uid-rs"]
    assert expected.creations == 6, "what failed and what was never asked for is expected no more"
    assert replica_sets.process.queue == ("default/web",)


def test_slow_start_tries_one_pod_when_all_creates_are_rejected(replica_sets):
    replica_sets.sees(replica_set(100))
    assert count_requests(Create, replica_sets.works(lambda _: REFUSED)) == 1


def test_slow_start_of_500_pods(replica_sets):
    replica_sets.sees(replica_set(700))
    assert count_requests(Create, replica_sets.works()) == 500


def test_expectations_prevent_duplicate_creates(replica_sets):
    rs = replica_set(2)
    replica_sets.sees(rs)
    assert count_requests(Create, replica_sets.works()) == 2
    replica_sets.sees(pod_of(rs, 1))
    assert count_requests(Create, replica_sets.works()) == 0
    replica_sets.sees(pod_of(rs, 2))
    assert count_requests(Create, replica_sets.works()) == 0
    replica_sets.misses(pod_of(rs, 1))
    assert count_requests(Create, replica_sets.works()) == 1


def test_pod_observed_during_slow_start_lowers_expectations(replica_sets):
    rs = replica_set(2)
    replica_sets.sees(rs)
    replica_sets.begins()
    replica_sets.hears()
    replica_sets.sees(pod_of(rs, 1))
    assert replica_sets.process.memory["uid-rs"].creations == 1


def test_another_replica_set_of_the_same_name_inherits_no_expectations(replica_sets):
    """kubernetes/kubernetes#69376: the new one waited five minutes for the old one's pods."""
    replica_sets.sees(replica_set(2, "uid-old"))
    assert count_requests(Create, replica_sets.works()) == 2
    replica_sets.sees(replica_set(3, "uid-new"))
    assert count_requests(Create, replica_sets.works()) == 3
    assert list(replica_sets.process.memory) == ["uid-new"]


def test_deletion_expectation_ignores_a_new_pod_with_the_same_name(replica_sets):
    rs = replica_set(1)
    replica_sets.sees(rs, pod_of(rs, 1), pod_of(rs, 2))
    (gone,) = [each for each in replica_sets.works() if isinstance(each, Delete)]
    assert replica_sets.process.memory["uid-rs"].deletions == (gone.uid,)
    victim = next(p for p in (pod_of(rs, 1), pod_of(rs, 2)) if p.metadata.uid == gone.uid)
    again = evolve(victim, metadata=evolve(victim.metadata, uid="uid-0009"))
    replica_sets.sees(again)
    assert replica_sets.process.memory["uid-rs"].fulfilled


def test_initially_paused_deployment_creates_no_replica_set(driven):
    spec = DeploymentSpec(3, LabelSelector(LABELS), TEMPLATE, paused=True)
    deployments = driven(DEPLOYMENT_CONTROLLER)
    deployments.sees(Deployment(ObjectMeta("web", uid="uid-web"), spec))
    assert [type(each) for each in deployments.works()] in ([], [UpdateStatus])


def test_deployment_detects_a_replica_set_hash_collision(driven):
    """kubernetes/kubernetes#29735: then the hash has to change."""
    web = Deployment(
        ObjectMeta("web", uid="uid-web"), DeploymentSpec(2, LabelSelector(LABELS), TEMPLATE)
    )
    deployments = driven(DEPLOYMENT_CONTROLLER)
    deployments.sees(web)

    def other_is_there(request: Request) -> Response:
        if isinstance(request, Create):
            return TAKEN
        return Response(obj=replica_set(2) if isinstance(request, Get) else request.obj)

    created, looked, updated = deployments.works(other_is_there)
    assert isinstance(created, Create) and isinstance(looked, Get)
    assert isinstance(updated, UpdateStatus)
    assert updated.obj.status.collision_count == 1
    deployments.sees(updated.obj)
    (again, *_) = deployments.works()
    assert again.obj.metadata.name != created.obj.metadata.name


def test_own_existing_replica_set_is_not_a_hash_collision(driven):
    web = Deployment(
        ObjectMeta("web", uid="uid-web"), DeploymentSpec(2, LabelSelector(LABELS), TEMPLATE)
    )
    deployments = driven(DEPLOYMENT_CONTROLLER)
    deployments.sees(web)
    made: list[Any] = []

    def mine_is_there(request: Request) -> Response:
        if isinstance(request, Create):
            made.append(request.obj)
            return TAKEN
        return Response(obj=made[0])

    created, looked = deployments.works(mine_is_there)
    assert isinstance(created, Create) and isinstance(looked, Get)


def test_garbage_collector_checks_the_owner_before_deleting(driven):
    pod = pod_of(replica_set(1), 1)
    collector = driven(GARBAGE_COLLECTOR)
    collector.sees(pod)
    assert collector.process.queue == (GcQueueItem("Pod", "default/web-1"),)
    looked, deleted = collector.works(
        lambda r: Response(404, "NotFound") if isinstance(r, Get) else Response()
    )
    assert looked == Get("ReplicaSet", "default/web")
    assert deleted == Delete("Pod", "default/web-1", uid="uid-0001", resource_version=1)


def test_garbage_collector_spares_objects_with_a_live_owner(driven):
    pod = pod_of(replica_set(1), 1)
    collector = driven(GARBAGE_COLLECTOR)
    collector.sees(pod)
    assert count_requests(Delete, collector.works(lambda r: Response(obj=replica_set(1)))) == 0
    assert collector.process.later, "its cache is behind, so it looks again"


@pytest.fixture
def scheduler(driven: Any) -> Any:
    run = driven(SCHEDULER)
    room = NodeStatus(FrozenMap({"cpu": 1000, "pods": 10}))
    run.sees(Node(ObjectMeta("n1", "", uid="uid-n1"), status=room))
    for number in (1, 2):
        spec = PodSpec((Container("web", "web:1", ResourceRequirements(FrozenMap({"cpu": 600}))),))
        run.sees(Pod(ObjectMeta(f"web-{number}", uid=f"uid-{number:04}"), spec))
    return run


def test_the_scheduler_goes_on_while_a_binding_is_under_way(scheduler):
    scheduler.begins()
    assert isinstance(scheduler.process.running[0].request, Bind)
    scheduler.begins()
    assert tuple(scheduler.process.memory.failed) == ("default/web-2",)
    assert len(scheduler.process.running) == 1


def test_rejected_binding_frees_capacity_and_requeues_the_pod(scheduler):
    scheduler.begins()
    scheduler.hears(lambda _: Response(409, "Conflict", "it is being deleted"))
    assert not scheduler.process.memory.assumed
    assert scheduler.process.later == ((1, "default/web-1"),), "after its backoff"


def test_pdb_expected_pods_use_desired_replicas_not_surge(driven: Any) -> None:
    web = Deployment(ObjectMeta("web", uid="uid-d"), DeploymentSpec(2))
    by_web = OwnerReference("Deployment", "web", "uid-d")
    sets = [replica_set(2, "uid-old"), replica_set(1, "uid-new")]
    sets = [
        evolve(rs, metadata=evolve(rs.metadata, name=rs.metadata.uid, owner_references=(by_web,)))
        for rs in sets
    ]
    pods = [pod_of(sets[0], 1), pod_of(sets[0], 2), pod_of(sets[1], 3)]
    spec = PodDisruptionBudgetSpec(LabelSelector(LABELS), max_unavailable="50%")
    controller = driven(DISRUPTION_CONTROLLER)
    controller.sees(*sets, *pods, PodDisruptionBudget(ObjectMeta("web"), spec))
    last = controller.works(lambda request: Response(obj=getattr(request, "obj", web)))[-1]
    assert (last.obj.status.expected_pods, last.obj.status.desired_healthy) == (2, 1)
