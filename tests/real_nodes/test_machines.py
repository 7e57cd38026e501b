"""No request fails on real nodes while a machine that declares the same containers passes.

A machine leaves open what a plain test fixes: the endpoint lag, the start latency, the phases of
the probes and the placement. So this holds for racy scenarios too.
"""

import pytest
from hypothesis import Phase
from hypothesis.stateful import invariant, precondition, rule

from tests.real_nodes.suite import SCENARIOS, real_timelines
from tests.stateful.apps import run_test
from tools.real_nodes.replay import behaviours_of, failure_at_client, play, write_manifests
from tools.real_nodes.scenario import NAME
from wavetank.stateful import KubeMachine, requests_succeed

pytestmark = pytest.mark.costly

PASSES_DESPITE_REAL_FAILURES = {
    "kubelet-single": "Kubernetes 1.35 keeps pods Ready through a restart of the kubelet",
}
"""known_differences.yaml has the sources."""

DURATION_NAMES = {"opens_after": "startup", "stops_in": "shutdown"}


def has_real_failure(scenario):
    """It does not count that a cold workload fails until it is ready, if it ever is."""
    outages = (each for real in real_timelines(scenario.name) for each in real.outages)
    return any(not scenario.cold or e.start > 1 or e.end > scenario.seconds - 1 for e in outages)


def durations_of(scenario):
    """Return the ``durations`` that describe its containers, or None if only behaviours can."""
    declared, *others = map(scenario.behaviour_of, scenario.images)
    if scenario.cold or len(scenario.containers) > 1 or any(each != declared for each in others):
        return None
    if declared.keys() - {"ports", "closes_on_sigterm", *DURATION_NAMES}:
        return None
    seconds = {name: declared.get(key, 0) for key, name in DURATION_NAMES.items()}
    return {NAME: seconds | {"accepts_after_sigterm": not declared.get("closes_on_sigterm")}}


def machine_of(scenario, folder, **declarations):
    class Played(KubeMachine):
        manifests = write_manifests(scenario, folder, is_cold=scenario.cold)
        start_converged = True
        faults = {}
        user_operations = []
        max_disturbances = 1
        fix_seconds = 0
        has_begun = False

        @precondition(lambda self: not self.has_begun)
        @rule()
        def take_the_steps(self):
            self.has_begun = True
            play(scenario, self, self.run_for)
            self.check_the_end()

    class Warm(Played):
        no_request_fails = requests_succeed(NAME)

        def check_the_end(self):
            pass

    class Cold(Played):
        has_served = False

        @invariant()
        def keeps_serving(self):
            failure = failure_at_client(self.state)
            assert not (self.has_served and failure), f"requests to web fail: {failure}"
            self.has_served = not failure

        def check_the_end(self):
            assert self.has_served, "requests to web fail: it never served"

    return type("Scenario", (Cold if scenario.cold else Warm,), declarations)


@pytest.fixture
def brief_failures(no_margins, monkeypatch):
    """A failure is not played again for fewer assumptions, digests or the model's own check."""
    for module in ("search", "reduction"):
        monkeypatch.setattr(
            f"wavetank.engine.{module}.with_fewest_assumptions", lambda _, outcome: outcome
        )
    monkeypatch.setattr("wavetank.stateful.traces.machine_traces.sampled_digests", lambda *_: ())
    monkeypatch.setattr("wavetank.stateful.explanation.report.add_model_violation", lambda *_: None)


FAILING = {
    name: each
    for name, each in SCENARIOS.items()
    if has_real_failure(each) and name not in PASSES_DESPITE_REAL_FAILURES
}


@pytest.mark.parametrize("name", FAILING)
@pytest.mark.usefixtures("brief_failures")
def test_a_machine_with_the_same_behaviours_fails(name, tmp_path):
    machine = machine_of(FAILING[name], tmp_path, behaviours=behaviours_of(FAILING[name]))
    with pytest.raises(AssertionError, match="requests to web fail"):
        run_test(machine, phases=[Phase.generate])


@pytest.mark.parametrize("name", [name for name, each in FAILING.items() if durations_of(each)])
@pytest.mark.usefixtures("brief_failures")
def test_a_machine_with_the_same_durations_fails(name, tmp_path):
    machine = machine_of(FAILING[name], tmp_path, durations=durations_of(FAILING[name]))
    with pytest.raises(AssertionError, match="requests to web fail"):
        run_test(machine, phases=[Phase.generate])


@pytest.mark.parametrize("name", ["fallback", "startup-probe", *PASSES_DESPITE_REAL_FAILURES])
def test_the_machine_passes_without_real_failures_and_for_the_exceptions(name, tmp_path):
    scenario = SCENARIOS[name]
    assert has_real_failure(scenario) == (name in PASSES_DESPITE_REAL_FAILURES)
    run_test(machine_of(scenario, tmp_path, behaviours=behaviours_of(scenario)))
