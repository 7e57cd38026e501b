"""Static pods: what a node runs because its own files say so."""

from __future__ import annotations

from attrs import evolve

from tests.model.kubelet.scenes import Scene, container, pod, scene
from wavetank.core.extensions import invariants_for
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.apiserver.requests import Delete
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.failures import CrashNode
from wavetank.model.cluster.process_actions import Restart
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.kubelet import kubelet_of
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.scenarios.player import Player

PROXY = evolve(pod(container()), metadata=ObjectMeta("proxy", "kube-system"))
KEY = "kube-system/proxy-n1"


def started() -> Scene:
    return scene(static_pods=(PROXY,), faults=FrozenMap({"crash node": 1})).passes(10)


def runs(now: Scene) -> list[str]:
    return [str(uid) for uid in now.plane.machines["n1"].pods]


def test_it_runs_and_the_api_has_a_mirror_of_it() -> None:
    now = started()
    assert runs(now) == ["static-60000"]
    mirror = now.plane.object("Pod", KEY)
    assert (mirror.status.phase, mirror.status.ready) == ("Running", True)
    assert mirror.metadata.uid != "static-60000"


def test_who_deletes_the_mirror_stops_nothing() -> None:
    before = started()
    after = before.asks(Delete("Pod", KEY)).kubelet_looks()
    assert after.plane.machines["n1"] == before.plane.machines["n1"]
    mirror = after.plane.object("Pod", KEY)
    assert mirror.metadata.uid != before.plane.object("Pod", KEY).metadata.uid
    assert mirror.status.phase == "Running"


def test_it_is_there_again_after_a_power_failure() -> None:
    now = started().does(CrashNode("n1"))
    assert runs(now) == []
    now = now.does(Restart(kubelet_of("n1"))).kubelet_looks()
    assert runs(now) == ["static-60000"]
    assert now.plane.object("Pod", KEY).status.restart_count == 1


def test_it_keeps_its_capacity_while_the_mirror_pod_is_created() -> None:
    cluster = build_cluster({"subject": "static_pods", "other": "a", "cpu": "600m", "later": True})
    run = Run(KUBE, cluster.config, Checker.of(KUBE, invariants_for(KUBE, "")))
    player = Player(run, cluster)
    for command in ("at kubelet:Create:Pod", "delay", "apply Pod", "settle", "release", "settle"):
        player.play(command)
    assert not run.findings
    assert run.world.object("Pod", "default/a").status.reason == "OutOfcpu"
    assert run.world.object("Pod", "default/static-n1").status.phase == "Running"
