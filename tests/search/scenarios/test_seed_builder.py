"""The seed builder ranks by value for cost, keeps a seed's purpose, and loses no written seed."""

from importlib import import_module

import pytest
from attrs import evolve

from tests.support.paths import ROOT
from wavetank.core.conditions.recording import record_condition_coverage
from wavetank.search.scenarios.seed_corpus import Scenario, read_scenarios

PACKAGES = ("wavetank.model.controllers.adoption",)
SEED = Scenario({"subject": "deployment"}, ("settle", "delete_pod", "settle"), is_written=True)


@pytest.fixture
def builder(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "tools")
    return import_module("build_seed_corpus")


@pytest.fixture
def new_build(builder, monkeypatch, tmp_path):
    monkeypatch.setattr(builder, "PACKAGES", PACKAGES)
    monkeypatch.setattr(builder, "SEEDS_FOLDER", tmp_path)
    monkeypatch.setattr(builder, "EXTENDED_SEEDS_FILE", tmp_path / "extended.jsonl")
    monkeypatch.setattr(builder, "all_defects", tuple)
    monkeypatch.setattr(builder, "seed_tiers", lambda: ((SEED,), ()))
    words = ["--journal", str(tmp_path / "journal")]
    return lambda *more: builder.Build(builder.parse_options([*words, *more]))


def test_a_branch_follows_its_trunk_and_given_features_count_less(builder):
    a, b, c = (builder.feature(builder.Sort.CONDITION, name) for name in "abc")
    trunk, other = builder.Entry(SEED, [a], 15, 1), builder.Entry(evolve(SEED), [b], 10, 1)
    branch = builder.Entry(SEED, [c], 1, 1, (0, ()))
    assert [e for e, _ in builder.rank([branch, trunk, other])] == [other, trunk, branch]
    assert [e for e, _ in builder.rank([branch, trunk, other], [b])] == [trunk, branch, other]


@pytest.mark.costly
def test_a_variation_is_dropped_if_the_requests_change(builder):
    with record_condition_coverage(packages=PACKAGES) as probes:
        grower = builder.Grower(probes, 0, pytest.fail)
        plain, story = grower.measure(SEED), grower.recorder.story
        grower.times.update(dict.fromkeys(plain.features, 100))  # other seeds reach everything
        for name, is_kept in ("empty affinity", True), ("two gates", False):
            varied = grower.measure(evolve(SEED, vary={"vary.placement": name}))
            assert grower.keeps_purpose(plain, story, varied) == is_kept


@pytest.mark.costly
def test_a_build_resumes_and_keeps_a_written_seed_in_one_of_the_tiers(new_build, tmp_path):
    assert import_module("build_seed_corpus").main(new_build("--stages", "measure", "grow")) == 0
    new_build().write()
    assert {each.id: each for each in read_scenarios(tmp_path / "kube.jsonl")}[SEED.id].branches
    new_build("--cost", "1").write()
    assert not read_scenarios(tmp_path / "kube.jsonl")
    assert SEED.id in [each.id for each in read_scenarios(tmp_path / "extended.jsonl")]


def test_nothing_is_written_if_a_seed_or_a_bug_would_be_lost(new_build, tmp_path):
    build = new_build()
    with pytest.raises(SystemExit, match="not measured"):
        build.write()
    build.journal.put("measure", SEED.id, None)
    with pytest.raises(SystemExit, match=SEED.id):
        build.write()
    build.seeds, build.defects = {}, {"U1": None}
    with pytest.raises(SystemExit, match="detects U1"):
        build.write()
    assert not list(tmp_path.glob("*.jsonl"))
