"""A machine without manifests draws its clusters, and shrinks them when a run fails."""

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant, run_state_machine_as_test

from wavetank import strategies
from wavetank.core.errors import BadInput
from wavetank.stateful import KubeMachine, NetworkMachine

QUICK = settings(
    max_examples=30, stateful_step_count=3, deadline=None, database=None, derandomize=True
)


class NoJobPods(KubeMachine):
    clusters = strategies.clusters("job")
    only_invariants = ()

    @invariant()
    def no_pods(self):
        assert not self.state.objects("Pod")


class FewPods(KubeMachine):
    only_invariants = ()

    @invariant()
    def at_most_one_pod(self):
        assert len(self.state.objects("Pod")) <= 1


def failure_trace(machine):
    with pytest.raises(AssertionError) as failure:
        run_state_machine_as_test(machine, settings=QUICK)
    return failure.value.wavetank_trace


@pytest.mark.costly
def test_a_trace_replays_in_the_cluster_that_was_drawn():
    trace = failure_trace(NoJobPods)
    assert "Job" in {each.kind for each in trace.config.objects}
    assert NoJobPods.replay_trace(trace).outcome == "same"


@pytest.mark.slow
def test_the_cluster_of_a_failure_is_simplified():
    trace = failure_trace(FewPods)
    assert trace.config.edits == ()
    assert trace.config.api_servers == 1
    assert FewPods.replay_trace(trace).outcome == "same"


@pytest.mark.parametrize(
    ("base", "options", "message"),
    [
        (KubeMachine, {"clusters": strategies.clusters}, "expected a strategy"),
        (NetworkMachine, {"clusters": strategies.clusters()}, "needs KubeMachine or FullMachine"),
    ],
)
def test_a_wrong_clusters_option_is_explained(base, options, message):
    with pytest.raises(BadInput, match=message):
        run_state_machine_as_test(type(base)("Wrong", (base,), options), settings=QUICK)
