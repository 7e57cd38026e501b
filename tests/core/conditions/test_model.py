"""The instrumented Kubernetes model has the same states, and defects still take effect."""

import pytest

from tests.support.shipped_traces import shipped_traces
from wavetank.core.conditions.recording import record_condition_coverage
from wavetank.core.defects.bank import put_back
from wavetank.core.extensions import lookup_invariant
from wavetank.core.models import model_named
from wavetank.core.traces.replay import defect_of, replay, run_enabled_steps
from wavetank.core.traces.trace_file import read_trace

pytestmark = pytest.mark.costly

PACKAGES = [
    f"wavetank.model.controllers.{x}" for x in ("deployment", "deployment_scaling", "replica_set")
]


@pytest.fixture
def trace():
    return read_trace(shipped_traces("kube-B5-")[0])


@pytest.mark.parametrize("thorough", [False, True])
def test_a_trace_replays_with_the_same_digests(trace, thorough):
    with record_condition_coverage(thorough, PACKAGES) as probes:
        result = replay(trace)
    assert (result.outcome, result.drifted) == ("same", None)
    assert {probes.goals[goal].component for goal in probes.take()} == {"deployment", "replicaset"}


def test_a_defect_that_is_injected_before_the_recording_takes_effect(trace):
    invariants = [lookup_invariant(model_named(trace.model), trace.invariant)]
    with put_back(defect_of(trace)), record_condition_coverage(packages=PACKAGES) as probes:
        run = run_enabled_steps(trace, trace.config, invariants)
    assert trace.invariant in {finding.invariant.name for finding in run.findings}
    assert probes.take()
