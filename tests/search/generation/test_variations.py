"""Variations apply to any subject, at the start or as edits."""

from random import Random

import pytest

from wavetank.invariants.checker import Checker
from wavetank.model.api.codec import encode
from wavetank.model.assembled.kube import KUBE
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import Scenario


def play_scenario(recipe, *script):
    search = ScenarioSearch(Checker.of(KUBE, ()), Random(0))
    return search.play(Scenario(recipe, ("settle", *script))).run.state


def test_a_pod_variation_reaches_the_template_of_a_cron_job():
    (cron,) = build_cluster(
        {"subject": "cron_job", "vary.containers": "sidecar+init"}
    ).config.objects
    pod = cron.spec.job_template.spec.template.spec
    assert [each.restart_policy == "Always" for each in pod.init_containers] == [True, False]


def test_a_variation_can_apply_to_one_object():
    recipe = {"nodes.zones": "ab", "vary.Node": "other hostname", "vary.Node.on": "last"}
    nodes = build_cluster(recipe).config.nodes
    assert [each.metadata.labels["kubernetes.io/hostname"] for each in nodes] == ["n1", "host-n2"]


def test_an_invalid_value_is_skipped_at_the_start_and_rejected_as_an_edit():
    value = "DeploymentSpec.replicas=-1"
    state = play_scenario({"vary.field": value, "edit9": f"then.field={value}"}, "edit 9")
    assert [each.spec.replicas for each in state.config.edits] == [-1]
    assert state.user_operations_left == state.config.max_user_operations - 1
    assert [each.spec.replicas for each in state.objects("Deployment")] == [1]


@pytest.mark.parametrize(("field", "surges"), [("maxSurge", True), ("maxUnavailable", False)])
def test_the_limits_of_a_rollout_stay_in_proportion_to_the_cluster(field, surges):
    recipe = {"web.surge": surges, "vary.field": f"RollingUpdateDaemonSet.{field}=max"}
    (web,) = build_cluster({"subject": "daemon_set", **recipe}).config.objects
    assert encode(web)["spec"]["updateStrategy"]["rollingUpdate"][field] == 100


def test_a_patch_edits_a_pod_that_a_controller_created():
    def versions(*script):
        state = play_scenario({"web.replicas": 2, "edit1": "patch.Pod=label & on=last"}, *script)
        return [each.metadata.labels.get("version") for each in state.objects("Pod")]

    assert versions("edit 1") == [None, "v2"]
    assert versions("edit 1", "revert 1") == [None, None]
