"""A kubelet that starts again: all pods of its node are new to it."""

from __future__ import annotations

from attrs import evolve

from tests.model.kubelet.scenes import (
    KEY,
    NODE,
    NodeScenario,
    container,
    node_scenario,
    pod,
    tcp_probe,
)
from wavetank.model.apiserver.requests import Update
from wavetank.model.cluster.containers import BecomeReady, ContainerCrashes
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.process_actions import Restart
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.kubelet import kubelet_process_name

KUBELET = kubelet_process_name("n1")
FAULTS = FrozenMap({"crash process": 2, "unwell pod": 1})
SSD = evolve(NODE, metadata=evolve(NODE.metadata, labels=NODE.metadata.labels.set("disk", "ssd")))


def restart_kubelet(before: NodeScenario) -> NodeScenario:
    return before.does(Crash(KUBELET), Restart(KUBELET)).kubelet_looks()


def test_pod_keeps_running_and_ready_across_a_kubelet_restart() -> None:
    there = node_scenario(
        pod(container(readiness_probe=tcp_probe())), faults=FAULTS
    ).kubelet_looks()
    there = there.does(BecomeReady(KEY)).kubelet_looks()
    after = restart_kubelet(there)
    assert after.status.ready
    assert after.runs.start_time == there.runs.start_time


def test_pod_not_yet_reported_ready_must_pass_its_probe_again() -> None:
    """The kubelet has died before it could tell."""
    there = node_scenario(
        pod(container(readiness_probe=tcp_probe())), faults=FAULTS
    ).kubelet_looks()
    assert not restart_kubelet(there.does(BecomeReady(KEY))).status.ready


def test_pod_fails_node_affinity_if_its_node_lost_the_label() -> None:
    wanting = pod(container(), node_selector=FrozenMap({"disk": "ssd"}))
    there = node_scenario(wanting, node=SSD, faults=FAULTS).kubelet_looks()
    node = there.plane.object("Node", "n1")
    there = there.asks(Update(evolve(node, metadata=evolve(node.metadata, labels=FrozenMap()))))
    assert there.passes(20).status.phase == "Running"
    after = restart_kubelet(there)
    assert (after.status.phase, after.status.reason) == ("Failed", "NodeAffinity")


def test_kubelet_restart_resets_container_backoff() -> None:
    there = node_scenario(pod(container()), faults=FAULTS).kubelet_looks()
    there = there.does(ContainerCrashes(KEY)).kubelet_looks()
    assert there.plane.processes[KUBELET].memory.back_offs
    assert not restart_kubelet(there).plane.processes[KUBELET].memory.back_offs
