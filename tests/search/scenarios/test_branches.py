"""A seed's branches share its start, and a hunt says how many seeds it played."""

from random import Random

import pytest
from attrs import evolve

from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.assembled.kube import KUBE
from wavetank.report.hunt_summary import format_hunt_coverage, hunt_coverage_to_json
from wavetank.search.hunts import scenario_runs
from wavetank.search.hunts.parallel import HuntTask
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import Scenario

SEED = Scenario.from_json(
    '{"cluster": {"subject": "deployment"}, "script": "settle; scale web 1; settle",'
    ' "vary": {"web.replicas": 2}, "branches": ["1: scale web 0", "3: delete_pod; settle"]}'
)


@pytest.mark.slow
def test_a_branch_takes_the_steps_of_its_whole_script_but_shares_the_first():
    shared, alone = (ScenarioSearch(Checker.of(KUBE, ()), Random(0)) for _ in range(2))
    trunk, *branches = map(shared.play, SEED.expanded())
    assert trunk.scenario.recipe["web.replicas"] == 2
    assert len(branches) == 2
    for branch in branches:
        assert branch.run.inherited
        assert branch.run.actions == alone.play(branch.scenario).run.actions


def test_a_branch_recovers_only_if_it_has_not_converged():
    def has_pod(plane):
        yield from () if plane.objects("Pod") else ["no pod"]

    invariant = Invariant("has_pod", "kube", Kind.EVENTUALLY, "", has_pod, "", within=2)
    search = ScenarioSearch(Checker.of(KUBE, [invariant]), Random(0))
    runs = [search.play(each).run for each in SEED.expanded()]
    assert [bool(run.findings) for run in runs] == [False, True, False]
    assert runs[2].recovery is None


def test_a_users_liveness_invariant_must_last_in_a_branch_too():
    def is_early(plane):
        yield from ["too late"] if plane.clock and not plane.objects("Pod") else ()

    invariant = Invariant("early", "kube", Kind.EVENTUALLY, "", is_early, "", within=2, lasting=2)
    search = ScenarioSearch(Checker.of(KUBE, [invariant]), Random(0))
    assert [bool(search.play(e).run.findings) for e in SEED.expanded()] == [False, True, False]


def test_a_rebuild_does_not_change_a_seeds_id():
    assert Scenario.from_json(SEED.to_json()).branches == SEED.branches
    assert evolve(SEED, steps=1, vary={}, branches=()).id == SEED.id != evolve(SEED, script=()).id


@pytest.mark.slow
@pytest.mark.parametrize(("ends_with_seeds", "played"), [(True, 1), (False, 0)])
def test_a_seed_counts_once_all_its_branches_are_played(monkeypatch, ends_with_seeds, played):
    monkeypatch.setattr(scenario_runs, "seed_tiers", lambda: ((SEED,), ()))
    monkeypatch.setattr(scenario_runs, "seeds_by_task", lambda hunt_seed: ((), (SEED,)))
    words = {"model": "kube", "budget": "1", "seed": 0}
    result = HuntTask(1, words, (), 1, ends_with_seeds=ends_with_seeds).run(print).result
    assert result.episodes == (3 if ends_with_seeds else 1)
    assert format_hunt_coverage(result)[0].startswith(
        f"scenarios: {played} of 1 in the seed corpus"
    )
    assert hunt_coverage_to_json(result)["scenarios"]["seeds"] == {"played": played, "total": 1}
