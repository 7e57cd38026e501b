"""What users ask for."""

from __future__ import annotations

import pytest
from attrs import evolve

from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.users import (
    AddNode,
    Apply,
    Cordon,
    DeleteObject,
    DeletePod,
    Drain,
    RemoveNode,
    RollOut,
    Scale,
    Uncordon,
)
from wavetank.model.interface import NotEnabled


def test_scaling_changes_the_deployment_once(running):
    running.do(Scale("default/web", 5))
    assert running.state.object("Deployment", "default/web").spec.replicas == 5
    assert running.why_not(Scale("default/web", 5)) == "the operation does not apply in this state"
    running.recover()
    assert len(running.pods()) == 5


def test_a_rollout_changes_the_image(running):
    running.do(RollOut("default/web", "web:2"))
    template = running.state.object("Deployment", "default/web").spec.template
    assert template.spec.containers[0].image == "web:2"


def test_user_operations_are_bounded(running):
    for replicas in (1, 2, 4, 5):
        running.do(Scale("default/web", replicas))
    assert "no user operations are left" in running.why_not(Scale("default/web", 0))


def test_an_object_can_be_deleted_and_applied_again(running):
    before = running.state.object("Deployment", "default/web")
    running.do(DeleteObject("Deployment default/web"), Apply("Deployment default/web"))
    after = running.state.object("Deployment", "default/web")
    assert after.metadata.uid != before.metadata.uid
    assert after.spec == before.spec


def test_edits_are_further_versions_of_a_manifest(model, port):
    web = port.state.config.objects[0]
    edited = evolve(web, spec=evolve(web.spec, paused=True))
    port.state = model.start(evolve(port.state.config, edits=(edited,)))
    port.do(Apply("Deployment default/web#2"))
    assert port.state.object("Deployment", "default/web").spec.paused


def test_a_drain_cordons_evicts_and_ends(running):
    running.do(Drain("n1"))
    assert running.state.object("Node", "n1").spec.unschedulable
    running.recover(4)
    assert all(pod.spec.node_name != "n1" for pod in running.pods())
    kubectl = running.state.processes["kubectl"]
    assert (kubectl.queue, kubectl.later, len(kubectl.running)) == ((), (), 0)


def test_uncordoning_ends_a_drain(running):
    running.do(Drain("n1"), Uncordon("n1"), CatchUp("kubectl"))
    assert not running.state.object("Node", "n1").spec.unschedulable
    assert len(running.pods()) == 3


def test_cordoned_nodes_get_no_new_pods(port):
    port.do(Cordon("n1"))
    port.recover()
    assert all(pod.spec.node_name != "n1" for pod in port.pods())


def test_a_node_object_that_was_removed_is_not_registered_again(running):
    running.do(RemoveNode("n1"), PassTime(10), CatchUp("kubelet-n1"))
    assert running.state.object("Node", "n1") is None


def test_a_spare_node_joins(model, port):
    spare = example_node("n4", "zone-a")
    port.state = model.start(KubeConfig(spare_nodes=(spare,)))
    port.do(AddNode("n4"), CatchUp("kubelet-n4"))
    assert port.state.object("Node", "n4") is not None
    assert port.state.nodes == ("n1", "n2", "n3", "n4")


def test_force_delete_skips_the_grace_period(running):
    running.do(DeletePod("default/web-1", True))
    assert len(running.pods()) == 2


def test_disabled_user_operation_changes_nothing(running):
    before = running.state
    with pytest.raises(NotEnabled):
        running.do(DeletePod("default/web-6"))
    assert running.state is before
