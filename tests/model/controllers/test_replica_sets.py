"""What a ReplicaSet takes for its own, and which of its pods go first."""

from __future__ import annotations

from typing import Any

import pytest
from attrs import evolve

from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, controller_of
from wavetank.model.api.pod import (
    Container,
    Pod,
    PodSpec,
    PodStatus,
    pod_template,
    with_ready_condition,
)
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.workloads import Deployment, ReplicaSet, ReplicaSetSpec
from wavetank.model.apiserver.requests import Create, Delete, Get, Request, Response, Update
from wavetank.model.controllers.replica_set import REPLICA_SET_CONTROLLER
from wavetank.model.frozen_map import FrozenMap

WEB = FrozenMap({"app": "web"})
SPEC = PodSpec((Container("web", "web:1"),), node_name="n1")


def replica_set(replicas: int, name: str = "web") -> ReplicaSet:
    labels = WEB.set("hash", name)
    spec = ReplicaSetSpec(replicas, LabelSelector(labels), pod_template(labels, SPEC))
    owner = owner_of(Deployment(ObjectMeta("web", uid="uid-d")))
    return ReplicaSet(ObjectMeta(name, uid=f"uid-{name}", owner_references=(owner,)), spec)


def pod(name: str, rs: ReplicaSet, node: str = "n1", **metadata: Any) -> Pod:
    """A ready pod of the ReplicaSet, unless ``metadata`` says otherwise."""
    said = {"labels": rs.spec.template.labels, "owner_references": (owner_of(rs),)} | metadata
    status = with_ready_condition(PodStatus("Running"), True, 5)
    return Pod(ObjectMeta(name, uid=f"uid-{name}", **said), evolve(SPEC, node_name=node), status)


@pytest.fixture
def replica_sets(driven: Any) -> Any:
    return driven(REPLICA_SET_CONTROLLER)


def test_matching_orphan_is_adopted_and_counted(replica_sets: Any) -> None:
    rs = replica_set(1)
    replica_sets.sees(rs)
    replica_sets.process = evolve(replica_sets.process, queue=())
    replica_sets.sees(pod("stray", rs, owner_references=()))
    assert replica_sets.process.queue == ("default/web",), "an orphan wakes who could take it in"
    live, adopted, *others = replica_sets.works(
        lambda asked: Response(obj=rs if isinstance(asked, Get) else asked.obj)
    )
    assert isinstance(live, Get) and isinstance(adopted, Update)
    assert controller_of(adopted.obj) == owner_of(rs)
    assert not any(isinstance(other, Create) for other in others)


def test_deleted_replica_set_adopts_no_pods(replica_sets: Any) -> None:
    rs = replica_set(1)
    replica_sets.sees(rs, pod("stray", rs, owner_references=()))
    assert replica_sets.works(lambda _: Response(404, "NotFound")) == [
        Get("ReplicaSet", "default/web")
    ]


def test_pod_that_no_longer_matches_is_released_and_replaced(replica_sets: Any) -> None:
    rs = replica_set(1)
    replica_sets.sees(rs, pod("debugged", rs, labels=FrozenMap({"app": "quarantine"})))
    released, created, *_ = replica_sets.works()
    assert isinstance(released, Update) and released.obj.metadata.owner_references == ()
    assert isinstance(created, Create)


def deleted_keys(requests: list[Request]) -> list[str]:
    return [request.key for request in requests if isinstance(request, Delete)]


def test_scale_down_ranks_nodes_by_pods_of_all_related_replica_sets(replica_sets: Any) -> None:
    old, new = replica_set(1, "old"), replica_set(2, "new")
    replica_sets.sees(old, new)
    replica_sets.sees(pod("a", old, "n1"), pod("b", old, "n2"), pod("c", new, "n2"))
    replica_sets.process = evolve(replica_sets.process, queue=("default/old",))
    assert deleted_keys(replica_sets.works()) == ["default/b"]


def test_pod_with_high_deletion_cost_survives_scale_down(replica_sets: Any) -> None:
    rs = replica_set(1)
    cost = {"controller.kubernetes.io/pod-deletion-cost": "100"}
    dear = pod("a", rs, annotations=FrozenMap(cost))
    replica_sets.sees(rs, dear, pod("b", rs), pod("c", rs, annotations=FrozenMap(dict(cost, x=""))))
    assert deleted_keys(replica_sets.works()) == ["default/b", "default/a"]
