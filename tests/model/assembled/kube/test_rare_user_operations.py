"""What users ask for now and then has the effect that they expect."""

import pytest
from attrs import evolve

from wavetank.core.variants.building_blocks import minimal_config
from wavetank.core.variants.controllers import node_pool_changes
from wavetank.model.api.batch import JobSpec
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetSpec
from wavetank.model.assembled.fair_round import fair_round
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

WEB = minimal_config(web_deployment(1), wishes=2, rare_wishes=True)


def pods_after(config, *wishes, app="web", rounds=3):
    plane = KUBE.start(config)
    for wish in wishes:
        plane = KUBE.step(plane, wish).world
        for _ in range(rounds):
            plane = fair_round(KUBE, plane)
    return [pod for pod in plane.objects("Pod") if pod.metadata.labels.get("app") == app]


def test_daemons_follow_the_labels_of_nodes() -> None:
    (pod,) = pods_after(
        node_pool_changes(), LabelNode("n2", "pool=web"), LabelNode("n1", "pool=web"), app="log"
    )
    assert pod.spec.node_name == "n2"


def test_a_taint_drives_pods_away() -> None:
    assert [pod.spec.node_name for pod in pods_after(WEB, TaintNode("n1"), TaintNode("n2"))] == [""]


def test_a_pod_without_labels_is_let_go() -> None:
    (pod,) = pods_after(WEB, TakeLabels("default/web-1-1"), app=None)
    assert not pod.metadata.owner_references


def test_a_rollback_brings_the_old_image() -> None:
    (pod,) = pods_after(WEB, RollOut("default/web", "web:2"), RollBack("default/web"))
    assert pod.spec.containers[0].image == "web:1"


@pytest.mark.parametrize(("policy", "left"), [("Orphan", 1), ("Foreground", 0)])
def test_the_policy_says_what_becomes_of_pods(policy: str, left: int) -> None:
    assert len(pods_after(WEB, DeleteWith("Deployment default/web", policy))) == left


def test_load_brings_pods_at_the_pace_of_the_rules() -> None:
    assert len(pods_after(node_pool_changes(), PutLoad("default/web", 6))) == 3


def test_a_budget_may_let_unready_pods_go() -> None:
    pods = pods_after(evolve(node_pool_changes(), bad_images=("web:1",)), Drain("n1"))
    assert [pod.spec.node_name for pod in pods] == ["", ""]


def test_a_job_takes_no_name_of_a_stateful_pod() -> None:
    web = web_deployment().spec
    spec = StatefulSetSpec(replicas=2, selector=web.selector, template=web.template)
    both = minimal_config(StatefulSet(ObjectMeta("db"), spec), batch_job(JobSpec(), "db"))
    assert [pod.metadata.name for pod in pods_after(both)] == ["db-0", "db-1"]
