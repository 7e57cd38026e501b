"""StatefulSets and DaemonSets by example: who is made, who goes, who waits."""

from __future__ import annotations

from typing import Any

import pytest
from attrs import evolve

from tests.model.controllers.conftest import granted
from wavetank.model.api.daemon_set import (
    DaemonSet,
    DaemonSetSpec,
    DaemonSetUpdateStrategy,
    NodeByNode,
)
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec, PodStatus, pod_template, with_ready
from wavetank.model.api.selectors import LabelSelector, Taint
from wavetank.model.api.stateful_set import (
    ClaimRetention,
    PartitionedUpdate,
    StatefulSet,
    StatefulSetSpec,
    StatefulSetUpdateStrategy,
)
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.apiserver.requests import Create, Delete, Request, Response, Update
from wavetank.model.cluster.config import example_node
from wavetank.model.controllers.daemon_set.controller import DAEMON_SET
from wavetank.model.controllers.daemon_set.nodes import node_for
from wavetank.model.controllers.stateful_set.controller import STATEFUL_SET
from wavetank.model.frozen_map import FrozenMap

DB = FrozenMap({"app": "db"})
OLD, NEW = (pod_template(DB, PodSpec((Container("db", f"db:{n}"),))) for n in (1, 2))
CLAIM = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"]}}


def told(requests: list[Request]) -> list[str]:
    """``create Pod db-0 db:1``, ``delete db-1``; nothing else."""
    said = []
    for request in requests:
        if isinstance(request, Create) and isinstance(request.obj, Pod):
            pod = request.obj
            name = pod.metadata.name or f"on {node_for(pod)}"
            said.append(f"create {name} {pod.spec.containers[0].image}")
        elif isinstance(request, Create) and request.obj.kind != "ControllerRevision":
            said.append(f"create {request.obj.kind} {request.obj.metadata.name}")
        elif isinstance(request, Delete):
            said.append(f"delete {request.key.partition('/')[2]}")
    return said


def pod(name: str, owner: Any, node: str = "n1", phase: str = "Running", ready: bool = True) -> Pod:
    """A pod of an old version."""
    labels = DB.set("controller-revision-hash", "old")
    labels = labels.set("statefulset.kubernetes.io/pod-name", name)
    metadata = ObjectMeta(
        name, uid=f"uid-{name}", labels=labels, owner_references=(owner_of(owner),)
    )
    status = with_ready(PodStatus(phase), ready, 0)
    return Pod(metadata, evolve(OLD.spec, node_name=node), status)


def with_volume(pod: Pod) -> Pod:
    """The pod with a volume for its claim ``data``."""
    claim = {"claimName": f"data-{pod.metadata.name}"}
    volumes = freeze([{"name": "data", "persistentVolumeClaim": claim}])
    return evolve(pod, spec=evolve(pod.spec, rest=pod.spec.rest.set("volumes", volumes)))


def stateful_set(replicas: int = 3, **spec: Any) -> StatefulSet:
    return StatefulSet(
        ObjectMeta("db", uid="uid-db"), StatefulSetSpec(replicas, LabelSelector(DB), NEW, **spec)
    )


@pytest.fixture
def sets(driven: Any) -> Any:
    return driven(STATEFUL_SET)


def test_a_pod_comes_after_its_claims_and_the_next_one_later(sets: Any) -> None:
    sets.sees(stateful_set(volume_claim_templates=(freeze(CLAIM),)))
    assert told(sets.works()) == ["create PersistentVolumeClaim data-db-0", "create db-0 db:2"]


def test_in_parallel_all_come_at_once(sets: Any) -> None:
    sets.sees(stateful_set(pod_management_policy="Parallel"))
    assert told(sets.works()) == [f"create db-{n} db:2" for n in range(3)]


def test_a_partition_protects_the_first_pods(sets: Any) -> None:
    update = StatefulSetUpdateStrategy(rolling_update=PartitionedUpdate(2, "100%"))
    db = stateful_set(update_strategy=update)
    sets.sees(db, *(pod(f"db-{n}", db) for n in range(3)))
    assert told(sets.works()) == ["delete db-2"]


def test_as_many_are_replaced_as_may_be_unavailable(sets: Any) -> None:
    update = StatefulSetUpdateStrategy(rolling_update=PartitionedUpdate(0, 2))
    db = stateful_set(update_strategy=update)
    sets.sees(db, *(pod(f"db-{n}", db) for n in range(3)))
    assert told(sets.works()) == ["delete db-2", "delete db-1"]


def test_a_failed_pod_goes_and_its_successor_waits_until_it_is_gone(sets: Any) -> None:
    db = stateful_set(1)
    failed = pod("db-0", db, phase="Failed", ready=False)
    sets.sees(db, failed)
    assert told(sets.works()) == ["delete db-0"]
    sets.misses(failed)
    assert told(sets.works()) == ["create db-0 db:2"]


def test_claims_go_with_a_pod_that_is_too_many_where_the_policy_says_so(sets: Any) -> None:
    policy = ClaimRetention(when_scaled="Delete")
    templates = (freeze(CLAIM),)
    db = stateful_set(
        1,
        volume_claim_templates=templates,
        persistent_volume_claim_retention_policy=policy,
        update_strategy=StatefulSetUpdateStrategy("OnDelete"),
    )
    sets.sees(evolve(db, spec=evolve(db.spec, replicas=2, pod_management_policy="Parallel")))
    claims = [r.obj for r in sets.works() if isinstance(r, Create) and "Claim" in r.obj.kind]
    sets.sees(db, *claims, *(with_volume(pod(f"db-{nth}", db)) for nth in (0, 1)))
    given = [r.obj for r in sets.works() if isinstance(r, Update)]
    assert [(claim.metadata.name, claim.metadata.owner_references[0].name) for claim in given] == [
        ("data-db-1", "db-1")
    ]


def test_a_pod_that_was_taken_in_is_to_get_the_volume_that_it_lacks(sets: Any) -> None:
    """No API server lets it have that: then its StatefulSet gets no further."""
    db = stateful_set(1, volume_claim_templates=(freeze(CLAIM),))
    lacks = pod("db-0", db)
    sets.sees(db, lacks)

    def answer(request: Request) -> Response:
        is_pod = isinstance(request, Update) and isinstance(request.obj, Pod)
        return Response(422, "Invalid") if is_pod else granted(request)

    asked = sets.works(answer)
    (written,) = (r.obj for r in asked if isinstance(r, Update) and isinstance(r.obj, Pod))
    assert written == with_volume(lacks)
    assert told(asked) == ["create PersistentVolumeClaim data-db-0"]


def test_a_pod_waits_for_its_old_claim_whose_end_wakes_nobody(sets: Any) -> None:
    db = stateful_set(
        1,
        volume_claim_templates=(freeze(CLAIM),),
        persistent_volume_claim_retention_policy=ClaimRetention(when_scaled="Delete"),
    )
    gone = owner_of(pod("db-0", db))
    old = PersistentVolumeClaim(ObjectMeta("data-db-0", owner_references=(gone,)))
    sets.sees(old, db)
    assert told(sets.works()) == []
    sets.misses(old)
    assert told(sets.works()) == []
    sets.sees(evolve(db, metadata=evolve(db.metadata, labels=DB)))
    assert told(sets.works()) == ["create PersistentVolumeClaim data-db-0", "create db-0 db:2"]


def daemon_set(surge: int = 0) -> DaemonSet:
    update = DaemonSetUpdateStrategy(rolling_update=NodeByNode(surge, 0 if surge else 1))
    spec = DaemonSetSpec(LabelSelector(DB), NEW, update)
    return DaemonSet(ObjectMeta("logs", uid="uid-logs"), spec)


@pytest.fixture
def daemons(driven: Any) -> Any:
    return driven(DAEMON_SET)


def test_a_pod_for_each_node_that_lets_it_in(daemons: Any) -> None:
    n1, n2, gpu = (example_node(name, "a") for name in ("n1", "n2", "gpu"))
    gpu = evolve(gpu, spec=evolve(gpu.spec, taints=(Taint("gpu"),)))
    n2 = evolve(n2, spec=evolve(n2.spec, unschedulable=True))
    daemons.sees(daemon_set(), n1, n2, gpu)
    assert told(daemons.works()) == ["create on n1 db:2", "create on n2 db:2"]
    assert told(daemons.works()) == [], "what was asked for is not asked for again"


def test_with_a_surge_the_new_pod_comes_first(daemons: Any) -> None:
    logs = daemon_set(surge=1)
    nodes = [example_node(name, "a") for name in ("n1", "n2")]
    daemons.sees(logs, *nodes, *(pod(f"logs-{node}", logs, node) for node in ("n1", "n2")))
    assert told(daemons.works()) == ["create on n1 db:2"]


def test_pods_that_fail_again_and_again_are_replaced_ever_more_slowly(daemons: Any) -> None:
    logs = daemon_set()
    daemons.sees(logs, example_node("n1", "a"))
    (made,) = (r.obj for r in daemons.works() if isinstance(r, Create) and r.obj.kind == "Pod")
    deleted = []
    for second in range(40):
        daemons.now = second
        failed = pod(f"logs-{second}", logs, phase="Failed", ready=False)
        failed = evolve(failed, metadata=evolve(failed.metadata, labels=made.metadata.labels))
        daemons.sees(failed)
        if told(daemons.works()):
            deleted.append(second)
        daemons.misses(failed)
        daemons.process = evolve(daemons.process, queue=())
    assert deleted == [0, 1, 3, 7, 15, 31]
