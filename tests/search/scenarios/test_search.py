"""The scenario search is deterministic, quiet on the unmodified model, and shrinks clusters."""

from itertools import islice
from random import Random

import pytest
from attrs import evolve

from wavetank.core.extensions import invariants_for
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.generation.clusters import build_cluster, mutate_cluster, random_cluster
from wavetank.search.generation.control_plane import DISABLED_CONTROLLERS_CHOICE
from wavetank.search.generation.subjects import all_subjects
from wavetank.search.hunts.request import HuntRequest
from wavetank.search.hunts.scenario_runs import seeds_by_task
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import Scenario, seed_tiers, shipped_seeds

CHECKER = Checker.of(KUBE, invariants_for(KUBE, ""))


@pytest.mark.costly
@pytest.mark.parametrize("subject", all_subjects())
def test_a_recipe_builds_the_same_valid_cluster_again(subject):
    random = Random(0)
    cluster = mutate_cluster(random_cluster(random, subject), random)
    assert build_cluster(cluster.recipe).config == cluster.config
    assert KUBE.start(build_cluster({"subject": subject}).config).names


@pytest.mark.costly
def test_the_same_seed_gives_the_same_scenarios():
    def scenarios():
        search = ScenarioSearch(Checker.of(KUBE, ()), Random(5))
        return [outcome.scenario.to_json() for outcome in islice(search.explore(), 8)]

    assert scenarios() == scenarios()


@pytest.mark.slow
def test_search_ends_if_no_cluster_meets_the_settings():
    search = ScenarioSearch(CHECKER, Random(0), adapt=lambda config: None, subjects=["deployment"])
    assert list(search.explore()) == []


def test_the_tasks_of_a_parallel_hunt_share_out_all_seeds():
    one, other = (tuple(seed for part in seeds_by_task(n) for seed in part) for n in (1, 2))
    first = len(seed_tiers()[0])
    assert sorted(one, key=id) == sorted((*seed_tiers()[0], *seed_tiers()[1]), key=id)
    assert one[:first] == other[:first] == seed_tiers()[0]
    assert set(one[: first + 50]) != set(other[: first + 50])


@pytest.mark.costly
@pytest.mark.parametrize("part", range(16))
def test_the_shipped_seeds_hold_on_the_unmodified_model(part):
    search = ScenarioSearch(CHECKER, Random(0), is_reached=lambda target: True)
    seeds = [seed for tier in seed_tiers() for seed in tier if not seed.is_snapshot]
    for seed in (each for whole in seeds[part::16] for each in whole.expanded()):
        outcome = search.play(seed)
        assert outcome is not None, search.rejected
        assert not outcome.run.findings, seed.to_json()


@pytest.mark.parametrize("has_own_checks", [False, True])
def test_idle_controllers_run_under_a_users_checks(has_own_checks):
    search = ScenarioSearch(CHECKER, Random(0), has_own_checks=has_own_checks)
    run = search.play(
        Scenario({"subject": "deployment", DISABLED_CONTROLLERS_CHOICE: "scheduler"}, ("stop",))
    ).run
    assert ("scheduler" in run.state.names) == has_own_checks


def test_all_controllers_run_in_the_seeds_that_a_search_changes():
    assert not any(DISABLED_CONTROLLERS_CHOICE in each.varied().recipe for each in shipped_seeds())


def test_a_seed_survives_its_file_format():
    seed = shipped_seeds()[0]
    assert Scenario.from_json(seed.to_json()).to_json() == seed.to_json()


@pytest.mark.costly
def test_bug_is_found_without_its_config_in_a_simplified_cluster():
    request = HuntRequest.of(defect="U120649", budget="20000")
    (trace,) = evolve(request, polishes=False).carry_out().traces
    assert trace.invariant in request.defect.breaks
    assert "CronJob" in {each.kind for each in trace.config.objects}
    assert len(trace.config.objects) <= 2
    assert len(trace.config.nodes) <= 1


def test_without_hints_a_prepared_configuration_is_not_used():
    prepared, unknown = HuntRequest.of(defect="T1"), HuntRequest.of(defect="T1", hints=False)
    assert prepared.config == prepared.defect.config
    assert prepared.scenarios is None
    assert unknown.config == KUBE.config()
    assert unknown.scenarios is not None


@pytest.mark.parametrize(
    "recipe",
    [
        {"subject": "volume_scheduling", "pods": 3, "p3.volumes": "disk", "vary.volumes": "gce"},
        {
            "subject": "daemon_set_rejected",
            "nodes.zones": "aa",
            "web.pod.containers": True,
            "web.pod.containers.extra": "app",
            "vary.containers": "pod-level limits",
        },
    ],
    ids=["one disk mounted twice", "requests above the pod-level limit"],
)
def test_a_variation_that_blocks_pods_raises_no_alarm(recipe):
    assert not ScenarioSearch(CHECKER, Random(0)).play(Scenario(recipe, ())).run.findings
