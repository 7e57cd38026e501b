"""Callers that pass plain text get the results of release 3644b9e3."""

import pytest

from tests.checks.upgrade_inputs import template, workload
from wavetank.checks import rejected_pods
from wavetank.checks.experiment import Experiment
from wavetank.checks.findings import ManifestFinding
from wavetank.checks.reproduction import reproduce_finding
from wavetank.checks.whatif import problems
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.search.generation.draft import manifest_to_object


@pytest.mark.parametrize(
    ("why", "fix"), [("2 insufficient cpu", "add a node, or lower"), ("taint", "add a suitable")]
)
def test_advice_is_keyed_by_phrase(why, fix):
    assert next(text for phrase, text in problems.ADVICE if phrase in why).startswith(fix)


def test_a_rejection_is_advised_on_by_its_words():
    advise = rejected_pods.advise_on_rejection
    assert advise("maximum cpu usage per Container is 1") == rejected_pods.LIMIT_RANGE_ADVICE
    assert advise("no such account") == "correct what the API server objects to"


def test_a_rejection_is_found_in_a_plain_story():
    cause = "spec.containers[0].volumeMounts[0].name: the pod has no volume 'data'"
    story = (f"the API server rejects a Pod: Pod a/b is invalid: {cause}",)
    found = rejected_pods.explain_rejection(ManifestFinding("x", story, "", about="Job a/b"))
    assert found.story == ("the API server rejects the pods of Job a/b as invalid:", cause)
    assert found.suggestion == "add data to the pod's volumes, or remove the mounts"
    assert not found.happened


@pytest.mark.parametrize(("says", "is_shown"), [("cannot be scheduled", True), ("quota", False)])
def test_an_experiment_may_expect_text(says, is_shown):
    from wavetank.invariants.operations.object_intent import what_is_asked_for_runs

    web = workload(replicas=1, pods=template(pod={"nodeSelector": {"disk": "none"}}))
    web["metadata"]["namespace"] = "default"
    experiment = Experiment(what_is_asked_for_runs, (manifest_to_object(web),), says=says)
    finding = ManifestFinding("x", ("stuck",), "", experiment=experiment)
    config = KubeConfig(nodes=(example_node("n1", "zone-a"),))
    assert bool(reproduce_finding(finding, config).shown) == is_shown
