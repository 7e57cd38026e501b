"""The search of a default test against the plain sampler of ``benchmarks/oracle``."""

from dataclasses import replace
from functools import cache
from hashlib import sha256

import pytest

from benchmarks.oracle.applications import FIRST_WIDE_SEED, KINDS, generate
from benchmarks.oracle.cells import refute, surviving_questions
from benchmarks.oracle.claims import (
    find_claims,
    load_test,
    longest_below,
    replay,
    undisturbed_samples,
)
from benchmarks.oracle.features import FEATURES
from benchmarks.oracle.misses import explain_miss
from benchmarks.oracle.sampler import HEAL, Event, Sample, SampledRun, draw_sample
from benchmarks.oracle.verdicts import PASSED, REFUTED, default_verdict
from wavetank.engine.answers import Question

DRAINED = 0
"""The seed of a Deployment whose test allows one drain."""

SIDECAR = 21
"""The seed of a Deployment whose pods are Ready before their sidecar listens."""

VOLUMES = 10_007
"""The seed of a StatefulSet with volumes, whose test allows one crash of a container."""

SEEDS = (DRAINED, 1, 11, 14, SIDECAR)


@cache
def claims_of(seed):
    return {claim.measure: claim for claim in find_claims(generate(seed))}


@pytest.mark.costly
@pytest.mark.parametrize("seed", SEEDS)
def test_the_default_test_refutes_what_the_sampler_refutes(seed):
    assert claims_of(seed)
    for claim in claims_of(seed).values():
        assert default_verdict(generate(seed), claim) == (REFUTED, ""), claim


@pytest.mark.costly
def test_the_oracle_notices_a_search_that_does_not_vary_durations():
    application, claim = generate(SIDECAR), claims_of(SIDECAR)["serving pods"]
    assert default_verdict(application, claim, vary=()) == (PASSED, "")
    needs, witness = explain_miss(application, claim)
    assert needs[:2] == ["one disturbance", "containers at different ends"]
    assert any("a user rolls out" in line for line in witness)
    assert replay(application, claim.source, replace(claim.witness, events=())) is None


def test_seeds_below_the_wide_ones_keep_their_applications():
    applications = map(generate, (*range(60), 2007, 2016, 2030, FIRST_WIDE_SEED - 1))
    text = repr([(each.objects, each.options, each.ranges) for each in applications])
    assert sha256(text.encode()).hexdigest()[:12] == "aaa3c7f387b7"


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("quota", ["ResourceQuota"]),
        ("autoscaler", ["HorizontalPodAutoscaler"]),
        ("volumes", ["PersistentVolumeClaim"]),
        ("load", ["load.wavetank.dev/cpu"]),
        ("Job outcome", ["backoffLimit", "activeDeadlineSeconds"]),
    ],
)
def test_each_wide_seed_has_its_feature(name, words):
    seeds = range(FIRST_WIDE_SEED, FIRST_WIDE_SEED + 20 * len(FEATURES))
    applications = [each for each in map(generate, seeds) if each.feature == name]
    assert len(applications) == 20
    for each in applications:
        assert any(word in repr(each.objects) for word in words) and each.disturbances <= 3


@pytest.mark.costly
def test_a_wide_claim_needs_a_disturbance_and_is_refuted():
    application = generate(VOLUMES)
    claims = find_claims(application, samples=2)
    assert claims
    for claim in claims:
        for sample in (*undisturbed_samples(application), replace(claim.witness, events=())):
            assert replay(application, claim.source, sample) is None
    assert default_verdict(application, claims[0]) == (REFUTED, "")


@pytest.mark.slow
def test_a_sampled_run_stays_within_the_limits_of_the_machine():
    application = generate(DRAINED)
    seconds = dict.fromkeys(application.ranges, 0)
    run = SampledRun(
        application, Sample(seconds, (Event("drain", 0, 0, 0), Event("drain", 1, 0, 1)))
    )
    run.play(load_test(application, "").Generated)
    assert [each.node for each in run.played] == ["n1"]


@pytest.mark.costly
def test_samples_stay_within_the_ranges_that_the_default_test_prints():
    for seed in range(len(KINDS)):
        application = generate(seed)
        machine = load_test(application, "", start_converged=False).Generated()
        ranges = machine._wavetank.setup.assumptions.ranges
        for key, ends in application.ranges.items():
            workload, duration = key.partition("/")[0], key.rpartition(" ")[2]
            own = ranges.by_workload.get(f"default/{workload}", {"endpoints": ranges.endpoints})
            assert own[duration][:2] == ends
        for sample in (draw_sample(application, number) for number in range(20)):
            assert all(a <= sample.seconds[key] <= b for key, (a, b) in application.ranges.items())
            assert sum(each.name != HEAL for each in sample.events) == application.disturbances <= 3


@pytest.mark.parametrize(
    ("changes", "longest"),
    [
        ([(0, 1), (9, 1)], None),
        ([(0, 1), (3, 0), (3, 1), (9, 1)], 0),
        ([(0, 1), (2, 0), (3, -1), (6, 1), (7, 0), (9, 0)], 4),
        ([(0, 1), (2, 0), (9, 0)], 7),
    ],
)
def test_the_longest_violation_is_measured(changes, longest):
    assert longest_below(changes, 1) == longest


@pytest.mark.costly
@pytest.mark.parametrize(("strategy", "survives"), [("RollingUpdate", True), ("Recreate", False)])
def test_brute_force_agrees_with_a_cell_of_the_table(strategy, survives):
    application = generate(DRAINED)
    workload = next(each for each in application.objects if each["kind"] == "Deployment")
    workload["spec"]["strategy"] = {"type": strategy}
    witness, runs = refute(application, Question.BAD_RELEASE, samples=2)
    assert runs
    assert (witness is None) == survives
    assert (Question.BAD_RELEASE in surviving_questions(application)) == survives
