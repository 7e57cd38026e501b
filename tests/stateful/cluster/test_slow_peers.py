"""One pod or host is slow while its peers are fast."""

import pytest

from tests.stateful.apps import brief_counterexample, deployment, run_test
from tests.stateful.inside_rules.reports import section
from wavetank import ControlPlaneConfig
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.engine.timelines import SHARES
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.search.timelines.tasks import Part
from wavetank.stateful import FullMachine, procedure


@pytest.fixture
def resize(app):
    def machine(before, after, has_waited):
        class Resize(app(deployment(replicas=before))):
            vary = ["durations"]
            check_model = False
            max_disturbances = 1

            def count(self):
                query = self.state.serving_pods if after > before else self.state.pods_of
                return len(query("web"))

            @procedure
            def resize(self):
                self.kubectl.scale("web", after)
                self.run_until(lambda _: has_waited(self.count()), within=100)
                self.run_for(5)
                assert self.count() == after

        return Resize

    return machine


@pytest.mark.costly
@pytest.mark.parametrize(
    ("before", "after", "needed"), [(0, 2, "start-up 30 s"), (2, 0, "shutdown 30 s")]
)
def test_waiting_for_the_first_pod_is_refuted(resize, before, after, needed):
    machine = resize(before, after, lambda count: count != before)
    trace = brief_counterexample(machine)
    assert needed in section(trace, "Assumed")
    assert "only pod default/web-" in section(trace, "Assumed")
    loaded = load_trace(dump_trace(trace), "trace.json", to_view=True)
    assert machine.replay_trace(loaded).outcome == "same"


@pytest.mark.costly
def test_waiting_for_all_pods_passes(resize):
    summary = run_test(resize(0, 2, lambda count: count == 2), examples=5)
    assert "with one slow pod or host (2 of 2 choices)" in summary


@pytest.mark.costly
def test_any_of_the_hosts_may_be_the_slow_one(monkeypatch):
    monkeypatch.setitem(SHARES, Part.DELAYS, 0)  # a delay between the two calls does the same

    class Grow(FullMachine):
        control_plane = ControlPlaneConfig(hosts=1)
        start_converged = True
        faults = {}
        user_operations = []
        check_model = False
        vary = ["boot"]

        @procedure
        def grow(self):
            self.hosts.add("left")
            self.hosts.add("right")
            self.hosts.wait_until_booted("left")
            assert self.hosts.status("right").has_booted

    assert "only host right is slow" in section(brief_counterexample(Grow), "Assumed")


def test_the_slow_peer_is_stored():
    assumptions = Assumptions(("startup",), slow_peer="default/web-1-1")
    assert Assumptions.from_words(assumptions.words()) == assumptions
