"""Clusters in which the unmodified model once violated an invariant."""

import json
from pathlib import Path
from random import Random

import pytest
from attrs import evolve

from tests.invariants.kube.controllers.planted_faults import (
    ROUND,
    WEB,
    cluster,
    with_spec,
)
from wavetank.core.defects.bank import defect_named
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import invariants_for, lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.invariants.kube.oracle.api_custom import schema_errors
from wavetank.model.api.codec import decode
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import DeploymentStrategy
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.api_requests import SendRequest
from wavetank.model.cluster.config import web_deployment
from wavetank.model.cluster.edit_operations import PatchObject
from wavetank.model.cluster.edits import ApiRequest, ObjectPatch
from wavetank.model.frozen_map import FrozenMap
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import read_scenarios, read_yaml_seeds


def recovered_state(config, *script):
    """Return the state after the script, if all invariants hold in it and in the recovery."""
    run = Run(KUBE, config, Checker.of(KUBE, invariants_for(KUBE)))
    for step in script:
        run.follow(KUBE.recovery(run.state) if step == ROUND else (step,))
    findings = run.findings or run.settle()
    assert not [(each.invariant.name, each.evidence) for each in findings]
    return run.state


@pytest.mark.slow
def test_a_kubelet_that_resets_raised_allocatable_resources_is_no_violation():
    growth = ObjectPatch("Node", "n1", {"status": {"allocatable": {"cpu": "4"}}}, "merge", "status")
    plane = recovered_state(
        cluster(web_deployment(5), patches=(growth,)), PatchObject(0, "n1"), ROUND, ROUND
    )
    assert plane.object("Node", "n1").status.allocatable["cpu"] < 4000
    assert 0 < sum(pod.status.phase == "Running" for pod in plane.objects("Pod")) < 5


@pytest.mark.slow
@pytest.mark.parametrize("defect", ["B21", "B22"])
def test_wrong_owner_name_or_invalid_template_is_no_violation(defect):
    config = evolve(defect_named(defect).config, controllers=())
    (target,) = KUBE.start(config).objects(config.patches[0].kind)
    recovered_state(config, PatchObject(0, f"default/{target.metadata.name}"))


@pytest.mark.slow
def test_template_pinned_to_a_rejecting_node_is_no_violation():
    elsewhere = FrozenMap({"disk": "ssd"})
    template = with_spec(WEB.spec.template, node_name="n1", node_selector=elsewhere)
    plane = recovered_state(cluster(with_spec(WEB, template=template)), ROUND)
    assert plane.objects("Pod")[0].status.reason == "NodeAffinity"


def surge_strategy(surge):
    return decode(DeploymentStrategy, {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": 0}})


def test_a_deployment_whose_max_surge_overflows_gets_no_pods():
    strategy = surge_strategy(2**31 - 1)
    plane = recovered_state(cluster(with_spec(WEB, replicas=2, strategy=strategy)), ROUND)
    (rs,) = plane.objects("ReplicaSet")
    assert rs.spec.replicas == 0
    assert rs.metadata.annotations["deployment.kubernetes.io/max-replicas"] == "-2147483647"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("replicas", "surge", "sizes"),
    [(3, 2**31 - 1, (0, 3)), (5, 2**31 - 1, (0, 5)), (3, 2**30, (715827885, 357913942))],
)
def test_proportional_scaling_overflows_as_in_kubernetes_1_34(replicas, surge, sizes):
    strategy = {"rollingUpdate": {"maxSurge": surge}}
    specs = (
        {"template": {"metadata": {"labels": {"new": "yes"}}}},
        {"replicas": replicas, "paused": True, "strategy": strategy},
    )
    config = cluster(
        with_spec(WEB, replicas=2, strategy=surge_strategy(1)),
        patches=tuple(ObjectPatch("Deployment", "*", {"spec": spec}) for spec in specs),
        controllers=("deployment-controller",),
    )
    roll_out, scale = (PatchObject(number, "default/web") for number in (0, 1))
    sets = recovered_state(config, ROUND, roll_out, ROUND, scale, ROUND).objects("ReplicaSet")
    old, new = sorted(sets, key=lambda rs: "new" in rs.metadata.labels)
    assert (old.spec.replicas, new.spec.replicas) == sizes


PODS = "/api/v1/namespaces/default/pods"
MIRROR = {"kubernetes.io/config.mirror": "x"}
DEBUGGED = {"spec": {"ephemeralContainers": [{"name": "debug", "image": "debug:1"}]}}


@pytest.mark.parametrize(
    ("annotations", "target", "patch", "code"),
    [
        ({}, (PODS, "a", ""), {"metadata": {"labels": {"a": "b"}}}, 200),
        ({}, (PODS, "a", "status"), {"status": {"phase": "Succeeded"}}, 200),
        (MIRROR, (PODS, "a", "ephemeralcontainers"), DEBUGGED, 422),
        ({}, ("/api/v1/nodes", "n1", "status"), {"status": {"conditions": None}}, 200),
    ],
)
def test_http_patch_in_a_running_cluster_is_no_violation(annotations, target, patch, code):
    metadata = ObjectMeta("a", annotations=FrozenMap(annotations))
    pod = Pod(metadata, evolve(WEB.spec.template.spec, node_name="n1"))
    request = ApiRequest("PATCH", *target, body=json.dumps(patch), type="merge", is_arbitrary=False)
    run = Run(KUBE, cluster(pod, requests=(request,)), Checker.of(KUBE, invariants_for(KUBE)))
    run.step(SendRequest(0, request.summary()))
    assert run.observed[-1].code == code
    assert not [(each.invariant.name, each.evidence) for each in run.findings]


def test_an_unchanged_value_may_violate_a_tightened_schema():
    item = {"properties": {"size": {"maximum": 5}}}
    keyed = {"items": item, "x-kubernetes-list-map-keys": ["name"]}
    old = {"name": "a", "size": 9}
    assert not list(schema_errors([{"name": "b"}, old | {"other": 1}], keyed, old=[old]))
    assert list(schema_errors([old | {"size": 8}], keyed, old=[old]))
    assert list(schema_errors([old, {"name": "b"}], {"items": item}, old=[old]))


@pytest.mark.slow
@pytest.mark.parametrize(
    "scenario",
    read_scenarios(Path(__file__).with_name("false_alarms.jsonl")),
    ids=lambda scenario: scenario.recipe.get("subject"),
)
def test_generated_scenario_has_no_violation(scenario):
    search = ScenarioSearch(Checker.of(KUBE, invariants_for(KUBE)), Random(0))
    assert not search.play(scenario).run.findings


WRITTEN = {
    each.name.partition("/")[2]: each
    for each in read_yaml_seeds(Path(__file__).with_name("false_alarms.yaml"))
}
RESTORE = "restore that undoes a binding"


def scenario_runs(name, invariant=None):
    """Play a written scenario and its branches, under one invariant or all."""
    invariants = [lookup_invariant(KUBE, invariant)] if invariant else invariants_for(KUBE)
    search = ScenarioSearch(Checker.of(KUBE, invariants), Random(0))
    return [search.play(each).run for each in WRITTEN[name].expanded()]


@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(WRITTEN.keys() - {RESTORE}))
def test_written_scenario_has_no_violation(name):
    assert not [each.evidence for run in scenario_runs(name) for each in run.findings]


def test_a_kubelet_may_report_on_a_pod_whose_binding_a_restore_undid():
    (run,) = scenario_runs(RESTORE, "kubelet_writes_status_only_of_its_own_pods")
    (pod,) = run.state.objects("Pod")
    assert (pod.spec.node_name, pod.status.phase, run.findings) == ("", "Running", ())


def test_a_restarted_kubelet_admits_pods_at_their_checkpointed_size():
    for run in scenario_runs("resize that the status does not list"):
        assert {pod.status.phase for pod in run.state.objects("Pod")} == {"Running"}


@pytest.mark.parametrize("error", ["int('x')", "{}[0]"])
def test_an_event_handler_that_raises_at_startup_is_a_violation(error):
    with apply_edits(
        [SourceEdit("wavetank.model.kubelet.kubelet", "_keys_for_event", "(event.key,)", error)]
    ):
        (run,) = scenario_runs("disk that a pod mounts twice")
    assert [each.invariant.name for each in run.findings] == ["no_step_raises"]
