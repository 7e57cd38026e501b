"""The search of a default test against the plain sampler of ``benchmarks/oracle``."""

from dataclasses import replace
from functools import cache

import pytest

from benchmarks.oracle.applications import KINDS, generate
from benchmarks.oracle.claims import find_claims, load_test, longest_below, replay
from benchmarks.oracle.misses import explain_miss
from benchmarks.oracle.sampler import HEAL, Event, Sample, SampledRun, draw_sample
from benchmarks.oracle.verdicts import PASSED, REFUTED, default_verdict

DRAINED = 0
"""The seed of a Deployment whose test allows one drain."""

SIDECAR = 21
"""The seed of a Deployment whose pods are Ready before their sidecar listens."""

SEEDS = (DRAINED, 1, 11, 14, SIDECAR)


@cache
def claims_of(seed):
    return {claim.measure: claim for claim in find_claims(generate(seed))}


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_the_default_test_refutes_what_the_sampler_refutes(seed):
    assert claims_of(seed)
    for claim in claims_of(seed).values():
        assert default_verdict(generate(seed), claim) == (REFUTED, ""), claim


@pytest.mark.slow
def test_the_oracle_notices_a_search_that_does_not_vary_durations():
    application, claim = generate(SIDECAR), claims_of(SIDECAR)["serving pods"]
    assert default_verdict(application, claim, vary=()) == (PASSED, "")
    needs, witness = explain_miss(application, claim)
    assert needs[:2] == ["one disturbance", "containers at different ends"]
    assert any("a user rolls out" in line for line in witness)
    assert replay(application, claim.source, replace(claim.witness, events=())) is None


def test_a_sampled_run_stays_within_the_limits_of_the_machine():
    application = generate(DRAINED)
    seconds = dict.fromkeys(application.ranges, 0)
    run = SampledRun(
        application, Sample(seconds, (Event("drain", 0, 0, 0), Event("drain", 1, 0, 1)))
    )
    run.play(load_test(application, "").Generated)
    assert [each.node for each in run.played] == ["n1"]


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
