"""Snapshot seeds are valid, hold on the model, and expose faults of the controllers."""

from random import Random
from unittest.mock import patch

import pytest

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import invariants_for
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.evolve import evolve
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.generation.snapshots import snapshot_cases
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import seed_tiers, seeds_for_real_components
from wavetank.search.scenarios.shrink import shrink_scenario
from wavetank.stateful.options.screening import ScenarioScreening

SEEDS = {each.name: each for each in seed_tiers()[0]}
SNAPSHOTS = [name for name, each in SEEDS.items() if each.is_snapshot]
CHECKER = Checker.of(KUBE, invariants_for(KUBE))


def violated_invariants(name):
    search = ScenarioSearch(CHECKER, Random(0), is_reached=lambda target: True)
    runs = [search.play(each).run for each in SEEDS[name].expanded()]
    assert all(run.actions for run in runs)
    return {each.invariant.name for run in runs for each in run.findings}


def test_snapshot_notation_describes_an_owner_and_its_pods():
    job, *pods = snapshot_cases([{"job name=a parallelism=2": ["2*failed=30", "absent"]}])[0]
    assert (job["spec"]["parallelism"], len(pods)) == (2, 2)
    assert pods[1]["metadata"]["ownerReferences"][0]["uid"] == job["metadata"]["uid"]
    ended = pods[0]["status"]["containerStatuses"][0]["state"]["terminated"]
    assert ended == {"finishedAt": "2026-03-08T07:00:00Z", "exitCode": 1}
    with pytest.raises(ValueError, match="unknown trait 'redy'"):
        snapshot_cases(["redy"])


def test_a_snapshot_is_played_only_as_it_is_written():
    assert SNAPSHOTS and not any(each.is_snapshot for each in seeds_for_real_components())
    search = ScenarioSearch(CHECKER, Random(0), adapt=lambda config: evolve(config, api_servers=2))
    assert search.play(SEEDS[SNAPSHOTS[0]]) is None


def test_a_machines_own_checks_see_no_snapshot():
    def first_snapshot(has_own_checks):
        screening = ScenarioScreening(
            Checker.of(KUBE, ()), lambda each: each, Random(0), has_own_checks
        )
        return screening.find_failure(1, lambda outcome: outcome.scenario.is_snapshot)

    seed = SEEDS["batch/time_to_live"]
    with patch("wavetank.stateful.options.screening.shuffled_seeds", lambda random, _: [seed]):
        assert first_snapshot(False) and not first_snapshot(True)


@pytest.mark.costly
@pytest.mark.parametrize("name", SNAPSHOTS)
def test_a_snapshot_is_valid_and_holds(name):
    objects = build_cluster(SEEDS[name].recipe).config.running
    KUBE.start(KubeConfig(nodes=(), objects=objects, controllers=("reader",)))  # validates them
    assert not violated_invariants(name)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("invariant", "seed", "function", "old", "new"),
    [
        (
            "controller_updates_only_its_own_fields",
            "controllers/budgets",
            "controllers.disruption._with_disruption_condition",
            "tuple(conditions.values())",
            '(conditions["DisruptionAllowed"],)',
        ),
        (
            "controller_updates_only_its_own_fields",
            "batch/job_states",
            "controllers.job.pods.remove_tracking_finalizer",
            "if each != JOB_TRACKING_FINALIZER",
            "if False",
        ),
        (
            "binder_assigns_default_class_to_classless_claims",
            "controllers/binding",
            "controllers.persistent_volume.reconcile",
            "storage_class_name_of(claim) is None",
            "claim.spec.storage_class_name is None",
        ),
        (
            "controller_requeues_on_error_not_on_success",
            "apps/single_failures",
            "controllers.daemon_set.controller._sync_nodes",
            "create_failure or delete_failure",
            "create_failure",
        ),
        (
            "lease_taken_over_only_after_expiry",
            "controllers/foreign_leader",
            "client.election_state.can_acquire_lease",
            "(record.lease_duration_seconds or 0)",
            "LEASE_DURATION",
        ),
    ],
)
def test_a_seed_exposes_a_fault(invariant, seed, function, old, new):
    with apply_edits([SourceEdit(*f"wavetank.model.{function}".rsplit(".", 1), old, new)]):
        assert invariant in violated_invariants(seed)


@pytest.mark.slow
def test_a_counterexample_keeps_only_the_case_that_fails():
    fault = SourceEdit(
        "wavetank.model.controllers.deletion_ranking",
        "deletion_sort_key",
        "-candidate.restarts,",
        "",
    )
    with apply_edits([fault]):
        run = shrink_scenario(
            ScenarioSearch(CHECKER, Random(0)).play(SEEDS["apps/replica_set_states"])
        )
    assert run.findings
    assert [each.kind for each in run.config.running] == ["ReplicaSet", "Pod", "Pod"]
