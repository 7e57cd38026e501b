"""StatefulSets and DaemonSets by example: who is made, who goes, who waits."""

from __future__ import annotations

from typing import Any

import pytest
from attrs import evolve

from tests.model.controllers.conftest import success_response
from wavetank.model.api.daemon_set import (
    DaemonSet,
    DaemonSetSpec,
    DaemonSetUpdateStrategy,
    RollingUpdateDaemonSet,
)
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import (
    Container,
    Pod,
    PodSpec,
    PodStatus,
    pod_template,
    with_ready_condition,
)
from wavetank.model.api.selectors import LabelSelector, Taint
from wavetank.model.api.stateful_set import (
    ClaimRetentionPolicy,
    RollingUpdateStatefulSetStrategy,
    StatefulSet,
    StatefulSetSpec,
    StatefulSetUpdateStrategy,
)
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.apiserver.requests import Create, Delete, Request, Response, Update
from wavetank.model.cluster.config import example_node
from wavetank.model.controllers.daemon_set.controller import DAEMON_SET_CONTROLLER
from wavetank.model.controllers.daemon_set.nodes import target_node_name
from wavetank.model.controllers.stateful_set.controller import STATEFUL_SET_CONTROLLER
from wavetank.model.frozen_map import FrozenMap

DB = FrozenMap({"app": "db"})
OLD, NEW = (pod_template(DB, PodSpec((Container("db", f"db:{n}"),))) for n in (1, 2))
CLAIM = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"]}}


def describe_requests(requests: list[Request]) -> list[str]:
    """``create Pod db-0 db:1``, ``delete db-1``; nothing else."""
    said = []
    for request in requests:
        if isinstance(request, Create) and isinstance(request.obj, Pod):
            pod = request.obj
            name = pod.metadata.name or f"on {target_node_name(pod)}"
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
    status = with_ready_condition(PodStatus(phase), ready, 0)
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
    return driven(STATEFUL_SET_CONTROLLER)


def test_stateful_set_creates_claims_first_and_pods_in_order(sets: Any) -> None:
    sets.sees(stateful_set(volume_claim_templates=(freeze(CLAIM),)))
    assert describe_requests(sets.works()) == [
        "create PersistentVolumeClaim data-db-0",
        "create db-0 db:2",
    ]


def test_parallel_policy_creates_all_pods_at_once(sets: Any) -> None:
    sets.sees(stateful_set(pod_management_policy="Parallel"))
    assert describe_requests(sets.works()) == [f"create db-{n} db:2" for n in range(3)]


def test_pods_below_the_partition_are_not_updated(sets: Any) -> None:
    sets.feature_gates = FrozenMap({"MaxUnavailableStatefulSet": True})
    update = StatefulSetUpdateStrategy(rolling_update=RollingUpdateStatefulSetStrategy(2, "100%"))
    db = stateful_set(update_strategy=update)
    sets.sees(db, *(pod(f"db-{n}", db) for n in range(3)))
    assert describe_requests(sets.works()) == ["delete db-2"]


def test_rolling_update_replaces_up_to_max_unavailable_pods(sets: Any) -> None:
    sets.feature_gates = FrozenMap({"MaxUnavailableStatefulSet": True})
    update = StatefulSetUpdateStrategy(rolling_update=RollingUpdateStatefulSetStrategy(0, 2))
    db = stateful_set(update_strategy=update)
    sets.sees(db, *(pod(f"db-{n}", db) for n in range(3)))
    assert describe_requests(sets.works()) == ["delete db-2", "delete db-1"]


def test_failed_pod_is_deleted_before_it_is_recreated(sets: Any) -> None:
    db = stateful_set(1)
    failed = pod("db-0", db, phase="Failed", ready=False)
    sets.sees(db, failed)
    assert describe_requests(sets.works()) == ["delete db-0"]
    sets.misses(failed)
    assert describe_requests(sets.works()) == ["create db-0 db:2"]


def test_claim_retention_policy_deletes_claims_on_scale_down(sets: Any) -> None:
    policy = ClaimRetentionPolicy(when_scaled="Delete")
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


def test_adopted_pod_is_updated_with_its_missing_volume(sets: Any) -> None:
    """No API server lets it have that: then its StatefulSet gets no further."""
    db = stateful_set(1, volume_claim_templates=(freeze(CLAIM),))
    lacks = pod("db-0", db)
    sets.sees(db, lacks)

    def answer(request: Request) -> Response:
        is_pod = isinstance(request, Update) and isinstance(request.obj, Pod)
        return Response(422, "Invalid") if is_pod else success_response(request)

    asked = sets.works(answer)
    (written,) = (r.obj for r in asked if isinstance(r, Update) and isinstance(r.obj, Pod))
    assert written == with_volume(lacks)
    assert describe_requests(asked) == ["create PersistentVolumeClaim data-db-0"]


def test_pod_waits_for_its_old_claim_whose_deletion_is_not_watched(sets: Any) -> None:
    db = stateful_set(
        1,
        volume_claim_templates=(freeze(CLAIM),),
        persistent_volume_claim_retention_policy=ClaimRetentionPolicy(when_scaled="Delete"),
    )
    gone = owner_of(pod("db-0", db))
    old = PersistentVolumeClaim(ObjectMeta("data-db-0", owner_references=(gone,)))
    sets.sees(old, db)
    assert describe_requests(sets.works()) == []
    sets.misses(old)
    assert describe_requests(sets.works()) == []
    sets.sees(evolve(db, metadata=evolve(db.metadata, labels=DB)))
    assert describe_requests(sets.works()) == [
        "create PersistentVolumeClaim data-db-0",
        "create db-0 db:2",
    ]


def daemon_set(surge: int = 0) -> DaemonSet:
    update = DaemonSetUpdateStrategy(
        rolling_update=RollingUpdateDaemonSet(surge, 0 if surge else 1)
    )
    spec = DaemonSetSpec(LabelSelector(DB), NEW, update)
    return DaemonSet(ObjectMeta("logs", uid="uid-logs"), spec)


@pytest.fixture
def daemons(driven: Any) -> Any:
    return driven(DAEMON_SET_CONTROLLER)


def test_daemon_set_creates_a_pod_on_each_eligible_node(daemons: Any) -> None:
    n1, n2, gpu = (example_node(name, "a") for name in ("n1", "n2", "gpu"))
    gpu = evolve(gpu, spec=evolve(gpu.spec, taints=(Taint("gpu"),)))
    n2 = evolve(n2, spec=evolve(n2.spec, unschedulable=True))
    daemons.sees(daemon_set(), n1, n2, gpu)
    assert describe_requests(daemons.works()) == ["create on n1 db:2", "create on n2 db:2"]
    assert describe_requests(daemons.works()) == [], "what was asked for is not asked for again"


def test_daemon_set_surge_creates_the_new_pod_first(daemons: Any) -> None:
    logs = daemon_set(surge=1)
    nodes = [example_node(name, "a") for name in ("n1", "n2")]
    daemons.sees(logs, *nodes, *(pod(f"logs-{node}", logs, node) for node in ("n1", "n2")))
    assert describe_requests(daemons.works()) == ["create on n1 db:2"]


def test_failing_daemon_pods_are_replaced_with_exponential_backoff(daemons: Any) -> None:
    logs = daemon_set()
    daemons.sees(logs, example_node("n1", "a"))
    (made,) = (r.obj for r in daemons.works() if isinstance(r, Create) and r.obj.kind == "Pod")
    deleted = []
    for second in range(40):
        daemons.now = second
        failed = pod(f"logs-{second}", logs, phase="Failed", ready=False)
        failed = evolve(failed, metadata=evolve(failed.metadata, labels=made.metadata.labels))
        daemons.sees(failed)
        if describe_requests(daemons.works()):
            deleted.append(second)
        daemons.misses(failed)
        daemons.process = evolve(daemons.process, queue=())
    assert deleted == [0, 1, 3, 7, 15, 31]
