# test_deadline.py
from hypothesis.stateful import invariant

from wavetank.stateful import KubeMachine, within_seconds


class Outage(KubeMachine):
    manifests = "k8s/"
    start_converged = True
    faults = {"crash_node": 1}
    user_operations = []

    @invariant()
    @within_seconds(90)
    def web_answers(self):
        assert self.state.serving_pods("web")


TestOutage = Outage.TestCase
