"""Static pods: what a node runs because its own files say so."""

from __future__ import annotations

from attrs import evolve

from tests.model.kubelet.scenes import NodeScenario, container, node_scenario, pod
from wavetank.core.extensions import invariants_for
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.apiserver.requests import Delete
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.failures import CrashNode
from wavetank.model.cluster.process_actions import Restart
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.scenarios.player import ScenarioPlayer

PROXY = evolve(pod(container()), metadata=ObjectMeta("proxy", "kube-system"))
KEY = "kube-system/proxy-n1"


def node_with_static_pod() -> NodeScenario:
    return node_scenario(static_pods=(PROXY,), faults=FrozenMap({"crash node": 1})).passes(10)


def running_pod_uids(now: NodeScenario) -> list[str]:
    return [str(uid) for uid in now.plane.machines["n1"].pods]


def test_static_pod_runs_and_has_a_mirror_pod() -> None:
    now = node_with_static_pod()
    assert running_pod_uids(now) == ["static-60000"]
    mirror = now.plane.object("Pod", KEY)
    assert (mirror.status.phase, mirror.status.ready) == ("Running", True)
    assert mirror.metadata.uid != "static-60000"


def test_deleting_the_mirror_pod_does_not_stop_the_static_pod() -> None:
    before = node_with_static_pod()
    after = before.asks(Delete("Pod", KEY)).kubelet_looks()
    assert after.plane.machines["n1"] == before.plane.machines["n1"]
    mirror = after.plane.object("Pod", KEY)
    assert mirror.metadata.uid != before.plane.object("Pod", KEY).metadata.uid
    assert mirror.status.phase == "Running"


def test_static_pod_restarts_after_a_node_crash() -> None:
    now = node_with_static_pod().does(CrashNode("n1"))
    assert running_pod_uids(now) == []
    now = now.does(Restart(kubelet_process_name("n1"))).kubelet_looks()
    assert running_pod_uids(now) == ["static-60000"]
    assert now.plane.object("Pod", KEY).status.restart_count == 1


def test_static_pod_holds_capacity_while_its_mirror_pod_is_created() -> None:
    cluster = build_cluster({"subject": "static_pods", "other": "a", "cpu": "600m", "later": True})
    run = Run(KUBE, cluster.config, Checker.of(KUBE, invariants_for(KUBE, "")))
    player = ScenarioPlayer(run, cluster)
    for command in ("at kubelet:Create:Pod", "delay", "apply Pod", "settle", "release", "settle"):
        player.play(command)
    assert not run.findings
    assert run.state.object("Pod", "default/a").status.reason == "OutOfcpu"
    assert run.state.object("Pod", "default/static-n1").status.phase == "Running"
