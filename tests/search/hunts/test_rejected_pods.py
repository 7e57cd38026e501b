"""A search says so if pods lack their class, and our own clusters have no such pods."""

import json

import pytest

from wavetank import KubeConfig
from wavetank.core.extensions import lookup_invariant
from wavetank.model.assembled.kube import KUBE
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.generation.draft import build_manifest, manifest_to_object
from wavetank.search.hunts.budget import Budget
from wavetank.search.hunts.configurations import describe_untested_pods
from wavetank.search.hunts.hunt import hunt
from wavetank.search.hunts.request import HuntRequest
from wavetank.search.scenarios.seed_corpus import seed_tiers
from wavetank.stateful import KubeMachine
from wavetank.stateful.options import setup

pytestmark = pytest.mark.slow

WARNING = "Job default/work is not tested"


def job(**fields):
    spec = {"restartPolicy": "Never", "containers": [{"name": "a", "image": "a"}], **fields}
    return build_manifest("Job", "work", spec={"template": {"spec": spec}})


def cluster(**fields):
    manifests = build_manifest("PriorityClass", "high", value=5), job(**fields)
    return KubeConfig(objects=tuple(map(manifest_to_object, manifests)))


@pytest.mark.parametrize(
    ("fields", "warns"),
    [
        ({"priority": 5}, True),
        ({"priorityClassName": "missing"}, True),
        ({"runtimeClassName": "missing"}, True),
        ({"overhead": {"cpu": "1"}}, True),
        ({"priority": 5, "priorityClassName": "high"}, False),
        ({"priorityClassName": "system-node-critical"}, False),
        ({}, False),
    ],
)
def test_only_pods_without_their_class_are_reported(fields, warns):
    assert bool(describe_untested_pods(cluster(**fields))) == warns


def test_a_hunt_of_manifests_warns(tmp_path):
    path = tmp_path / "job.json"
    path.write_text(json.dumps({"apiVersion": "batch/v1", **job(priority=5)}))
    assert WARNING in HuntRequest.of(manifests=[str(path)]).left_out[-1]


def test_a_hunt_of_a_configuration_warns():
    invariant = lookup_invariant(KUBE, "bound_pods_satisfy_scheduling_constraints")
    with pytest.warns(UserWarning, match=WARNING):
        hunt(KUBE, cluster(priority=5), [invariant], budget=Budget.parse("10"), seed=0)


def test_a_machine_warns(monkeypatch):
    class Work(KubeMachine):
        config = cluster(priority=5)
        start_converged = False

    warnings = []
    monkeypatch.setattr(setup, "warn_if_test_passes", lambda _, text: warnings.append(text))
    setup.load_machine_setup(Work)
    assert WARNING in " ".join(warnings)


def test_seeds_and_templates_give_their_priorities_a_class():
    recipes = [e.recipe for tier in seed_tiers() for e in tier if '"priority"' in str(e.recipe)]
    assert recipes
    recipes += [{"template": "pressure", "seed": seed} for seed in range(5)]
    for recipe in recipes:
        assert not describe_untested_pods(build_cluster(recipe).config), recipe
