# test_scaling.py
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import invariant, precondition, rule

from wavetank import Deployment
from wavetank.stateful import KubeMachine


class Scaling(KubeMachine):
    start_converged = True
    faults = {}
    user_operations = []

    @rule(replicas=st.integers(1, 3))
    def scale(self, replicas):
        self.kubectl.scale("web", replicas)

    @precondition(lambda self: self.state.ready_pods("web"))
    @rule()
    def crash_the_scheduler(self):
        self.inject("crash_process", "scheduler")

    @invariant()
    def at_most_three_ready_pods(self):
        assert len(self.state.ready_pods("web")) <= 3

    def teardown(self):
        web = self.state.get(Deployment, "web")
        assert len(self.state.ready_pods(web)) == web.spec.replicas


TestScaling = Scaling.TestCase
TestScaling.settings = settings(TestScaling.settings, max_examples=5, derandomize=True)
