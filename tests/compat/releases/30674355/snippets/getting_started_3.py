# test_node_failure.py
from hypothesis.stateful import invariant

from wavetank.stateful import KubeMachine


class NodeFailure(KubeMachine):
    manifests = "k8s/"
    start_converged = True
    faults = {"crash_node": 1}
    user_operations = []

    @invariant()
    def a_pod_serves(self):
        assert self.state.serving_pods("web")


TestNodeFailure = NodeFailure.TestCase
