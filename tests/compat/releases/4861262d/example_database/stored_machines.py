from pathlib import Path

from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import invariant, rule, run_state_machine_as_test

from wavetank.stateful import KubeMachine, RaftMachine, within_seconds


class Shop(KubeMachine):
    manifests = str(Path(__file__).with_name("shop.yaml"))
    start_converged = True
    faults = {}
    user_operations = []


class RandomRun(Shop):
    faults = {"crash_process": 1}
    max_disturbances = 0

    @rule(replicas=st.integers(1, 4), tag=st.sampled_from("abc"))
    def change(self, replicas, tag):
        self.kubectl.scale("web", replicas)
        self.kubectl.set_image("web", f"shop:{tag}")

    @invariant()
    def few(self):
        assert len(self.state.pods_of("web")) < 5


class Timeline(Shop):
    faults = {"crash_node": 1}

    @invariant()
    @within_seconds(90)
    def both(self):
        assert len(self.state.serving_pods("web")) == 2


class OwnConstructor(Timeline):
    def __init__(self):
        super().__init__()


class WithoutRunner(Timeline):
    pass


class Elections(RaftMachine):
    @invariant()
    def first_terms(self):
        assert all(self.state.node(each).term < 3 for each in self.state.leaders())


TestRandomRun = RandomRun.TestCase
TestTimeline = Timeline.TestCase
TestOwnConstructor = OwnConstructor.TestCase
TestElections = Elections.TestCase


def test_without_runner():
    wanted = settings(deadline=None, suppress_health_check=list(HealthCheck))
    run_state_machine_as_test(WithoutRunner, settings=wanted)


class Packed(Shop):
    faults = {"crash_node": 1}

    @invariant()
    def one(self):
        assert self.state.serving_pods("web")


class LateEndpoints(Shop):
    user_operations = ["rollout"]

    @invariant()
    def answers(self):
        assert not self.state.failing_requests("web")


class SlowStart(Shop):
    user_operations = ["delete_pod"]

    @invariant()
    @within_seconds(10)
    def replaced(self):
        assert len(self.state.ready_pods("web")) >= 2


TestPacked = Packed.TestCase
TestLateEndpoints = LateEndpoints.TestCase
TestSlowStart = SlowStart.TestCase
