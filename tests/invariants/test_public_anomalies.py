"""The anomalies that real components can confirm are stated on public state alone."""

import pytest
from attrs import evolve

from tests.support.shipped_traces import shipped_traces
from wavetank.core.extensions import invariants_for, lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.core.traces.trace_file import read_trace
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client.observed import Asked

CONFIRMABLE = (
    "A9 B2 B8 B9 B10 B13 B15 C1 C3 C6 C9 C10 C11 D1 F2 F4 F7 F11 G6 G7 G10 H6 H8 H11 I4 J7 T4 T8 T9"
)


def trace_and_claim(anomaly):
    trace = read_trace(shipped_traces(f"kube-{anomaly}-")[0])
    (claim,) = [each for each in invariants_for(KUBE, anomaly) if each.name == trace.invariant]
    return trace, claim


@pytest.mark.slow
@pytest.mark.parametrize("anomaly", CONFIRMABLE.split())
def test_the_violated_claim_reads_only_public_state(anomaly):
    _, claim = trace_and_claim(anomaly)
    assert claim.private_read is None and claim.is_public


def test_an_excuse_or_a_claim_that_reads_private_state_is_not_public():
    (excused,) = [each for each in invariants_for(KUBE) if each.anomaly == "F7"]
    assert not excused.is_public
    assert "processes" in lookup_invariant(KUBE, "leader_is_always_unique").private_read


def test_surplus_pods_are_seen_without_the_private_fields_of_a_request():
    trace, claim = trace_and_claim("B2")

    def check(before, action, after, observed, *ghosts):
        hidden = {"key": None, "first": None, "view": None, "memory": None}
        public = [evolve(each, **hidden) if isinstance(each, Asked) else each for each in observed]
        yield from claim.check(before, action, after, public, *ghosts)

    run = Run(KUBE, trace.config, Checker.of(KUBE, [evolve(claim, check=check)]))
    run.follow(trace.actions)
    assert "creates a surplus pod" in run.findings[0].evidence[0]
