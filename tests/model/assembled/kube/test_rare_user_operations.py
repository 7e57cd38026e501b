"""What users ask for now and then has the effect that they expect."""

import pytest
from attrs import evolve

from wavetank.core.variants.building_blocks import minimal_config
from wavetank.core.variants.controllers import node_pool_changes
from wavetank.model.api.batch import JobSpec
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetSpec
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import batch_job, web_deployment
from wavetank.model.cluster.rare_user_operations import (
    DeleteWith,
    LabelNode,
    PutLoad,
    RollBack,
    TaintNode,
    TakeLabels,
)
from wavetank.model.cluster.users import Drain, RollOut

WEB = minimal_config(web_deployment(1), max_user_operations=2, rare_user_operations=True)


def pods_after_operations(config, *operations, app="web", rounds=3):
    plane = KUBE.start(config)
    for operation in operations:
        plane = KUBE.step(plane, operation).state
        for _ in range(rounds):
            plane = run_fair_round(KUBE, plane)
    return [pod for pod in plane.objects("Pod") if pod.metadata.labels.get("app") == app]


def test_daemons_follow_the_labels_of_nodes() -> None:
    (pod,) = pods_after_operations(
        node_pool_changes(), LabelNode("n2", "pool=web"), LabelNode("n1", "pool=web"), app="log"
    )
    assert pod.spec.node_name == "n2"


def test_taint_evicts_pods() -> None:
    assert [
        pod.spec.node_name for pod in pods_after_operations(WEB, TaintNode("n1"), TaintNode("n2"))
    ] == [""]


def test_pod_without_labels_is_released_by_its_owner() -> None:
    (pod,) = pods_after_operations(WEB, TakeLabels("default/web-1-1"), app=None)
    assert not pod.metadata.owner_references


def test_rollback_restores_the_old_image() -> None:
    (pod,) = pods_after_operations(WEB, RollOut("default/web", "web:2"), RollBack("default/web"))
    assert pod.spec.containers[0].image == "web:1"


@pytest.mark.parametrize(("policy", "left"), [("Orphan", 1), ("Foreground", 0)])
def test_propagation_policy_decides_whether_pods_are_deleted(policy: str, left: int) -> None:
    assert len(pods_after_operations(WEB, DeleteWith("Deployment default/web", policy))) == left


def test_load_scales_up_at_the_rate_of_the_scaling_policies() -> None:
    assert len(pods_after_operations(node_pool_changes(), PutLoad("default/web", 6))) == 3


def test_a_budget_may_let_unready_pods_go() -> None:
    pods = pods_after_operations(evolve(node_pool_changes(), bad_images=("web:1",)), Drain("n1"))
    assert [pod.spec.node_name for pod in pods] == ["", ""]


def test_job_pod_names_do_not_collide_with_stateful_set_pods() -> None:
    web = web_deployment().spec
    spec = StatefulSetSpec(replicas=2, selector=web.selector, template=web.template)
    both = minimal_config(StatefulSet(ObjectMeta("db"), spec), batch_job(JobSpec(), "db"))
    assert [pod.metadata.name for pod in pods_after_operations(both)] == ["db-0", "db-1"]
