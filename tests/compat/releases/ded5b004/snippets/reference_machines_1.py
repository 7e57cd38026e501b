# test_scaling.py
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import rule

from wavetank.stateful import KubeMachine


class Scaling(KubeMachine):
    start_converged = True
    faults = {}
    user_operations = []

    @rule(replicas=st.integers(1, 3))
    def scale(self, replicas):
        self.kubectl.scale("web", replicas)

    def teardown(self):
        web = self.state.get("Deployment", "web")
        assert len(self.state.ready_pods(web)) == web.spec.replicas


TestScaling = Scaling.TestCase
TestScaling.settings = settings(max_examples=5, stateful_step_count=20, derandomize=True)
