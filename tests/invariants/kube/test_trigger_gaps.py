"""Runs of the unmodified model that look like an anomaly or a fault, but are neither."""

import json

import pytest
from attrs import evolve

from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.invariants.kube.kubelet.resizes import pod_resize_completes_or_reports_pending
from wavetank.model.assembled.kube import KUBE
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.scenarios.player import ScenarioPlayer


def play(name, recipe, script):
    cluster = build_cluster(recipe)
    run = Run(KUBE, cluster.config, Checker.of(KUBE, [lookup_invariant(KUBE, name, "")]))
    player = ScenarioPlayer(run, cluster)
    for command in script.split("; "):
        player.play(command)
    if not run.findings:
        run.settle()
    assert [each.evidence for each in run.findings] == []
    return run


def test_a_soft_constraint_does_not_narrow_the_nodes_of_a_hard_one():
    recipe = {
        "subject": "topology_spread",
        "pods": 2,
        "nodes.n1": "pool",
        "nodes.n2": "tainted",
        "p1.start": "n1",
        "p2.rule": "spread zone+prefers spread pool",
    }
    run = play("topology_spread_leaves_no_pod_pending", recipe, "settle")
    assert not run.state.object("Pod", "default/p2").spec.node_name


def test_an_edited_pod_on_a_shrunken_node_has_no_pending_resize():
    room = {"cpu": "2", "memory": "4Gi", "pods": "10"}
    status = {"allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}
    container = {"name": "web", "image": "web:1", "resources": {"requests": {"cpu": "2"}}}
    metadata = {"name": "web", "namespace": "default"}
    manifests = {
        "nodes": [{"kind": "Node", "metadata": {"name": "n1"}, "status": status}],
        "applies": [{"kind": "Pod", "metadata": metadata, "spec": {"containers": [container]}}],
        "patches": [["Pod", "default/web", {"spec": {"activeDeadlineSeconds": 9000}}]],
    }
    cluster = build_cluster({"manifests": json.dumps(manifests)})
    player = ScenarioPlayer(Run(KUBE, cluster.config, Checker.of(KUBE, [])), cluster)
    for command in ("edit 1", "settle", "patch_object", "settle"):
        player.play(command)
    plane = player.run.state
    assert plane.object("Pod", "default/web").metadata.generation == 2
    machine = plane.machines["n1"]
    small = evolve(machine.node.status, allocatable=machine.node.status.allocatable.set("cpu", 500))
    machine = evolve(machine, node=evolve(machine.node, status=small))
    plane = evolve(plane, machines=plane.machines.set("n1", machine))
    assert list(pod_resize_completes_or_reports_pending(plane)) == []


@pytest.mark.slow
def test_a_descheduler_with_outdated_zones_in_its_cache_is_excused():
    recipe = {
        "subject": "spread_replicas",
        "descheduler": True,
        "web.rule": "spread zone",
        "web.replicas": 2,
    }
    script = "settle; hold descheduler/Node; patch_object 2 n2; settle; drain n2; wait 6"
    run = play("descheduler_does_not_evict_in_a_loop", recipe, script)
    assert len(run.readings.monitors["descheduler_does_not_evict_in_a_loop"]["n1"]) >= 3


@pytest.mark.parametrize("type", ["merge", "apply"])
def test_generated_users_scale_through_the_subresource(type):
    recipe = {"subject": "deployment", "plane.scaleWith": type}
    last = len(build_cluster(recipe).config.patches) - 1
    run = play("hpa_replicas_survive_manifest_reapply", recipe, f"settle; patch_object {last}")
    assert run.config.patches[last].subresource == "scale"
    assert run.state.object("Deployment", "default/web").spec.replicas == 3
