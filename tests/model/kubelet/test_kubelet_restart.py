"""A kubelet that starts again: all pods of its node are new to it."""

from __future__ import annotations

from attrs import evolve

from tests.model.kubelet.scenes import KEY, NODE, Scene, asking, container, pod, scene
from wavetank.model.apiserver.requests import Update
from wavetank.model.cluster.containers import BecomeReady, ContainerCrashes
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.process_actions import Restart
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.kubelet import kubelet_of

KUBELET = kubelet_of("n1")
FAULTS = FrozenMap({"crash process": 2, "unwell pod": 1})
SSD = evolve(NODE, metadata=evolve(NODE.metadata, labels=NODE.metadata.labels.set("disk", "ssd")))


def started_again(before: Scene) -> Scene:
    return before.does(Crash(KUBELET), Restart(KUBELET)).kubelet_looks()


def test_a_pod_goes_on_and_stays_ready() -> None:
    there = scene(pod(container(readiness_probe=asking())), faults=FAULTS).kubelet_looks()
    there = there.does(BecomeReady(KEY)).kubelet_looks()
    after = started_again(there)
    assert after.status.ready
    assert after.runs.start_time == there.runs.start_time


def test_who_was_not_ready_for_the_api_has_to_answer_again() -> None:
    """The kubelet has died before it could tell."""
    there = scene(pod(container(readiness_probe=asking())), faults=FAULTS).kubelet_looks()
    assert not started_again(there.does(BecomeReady(KEY))).status.ready


def test_a_pod_whose_node_has_lost_its_label_ends() -> None:
    wanting = pod(container(), node_selector=FrozenMap({"disk": "ssd"}))
    there = scene(wanting, node=SSD, faults=FAULTS).kubelet_looks()
    node = there.plane.object("Node", "n1")
    there = there.asks(Update(evolve(node, metadata=evolve(node.metadata, labels=FrozenMap()))))
    assert there.passes(20).status.phase == "Running"
    after = started_again(there)
    assert (after.status.phase, after.status.reason) == ("Failed", "NodeAffinity")


def test_delays_between_restarts_begin_anew() -> None:
    there = scene(pod(container()), faults=FAULTS).kubelet_looks()
    there = there.does(ContainerCrashes(KEY)).kubelet_looks()
    assert there.plane.processes[KUBELET].memory.back_offs
    assert not started_again(there).plane.processes[KUBELET].memory.back_offs
