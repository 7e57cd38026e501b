"""Three replicas fail together.

Moonlight's site went down although it had several replicas. The scheduler had put all of them on
one node, and that node failed. The scheduler prefers to spread replicas, but does not promise it.

Source: https://updates.moonlightwork.com/outage-post-mortem-87370
"""

from hypothesis.stateful import invariant

from wavetank.stateful import KubeMachine


class NodeFailure(KubeMachine):
    manifests = "shared_node.yaml"
    start_converged = True
    faults = {"crash_node": 1}
    user_operations = []

    @invariant()
    def a_pod_serves(self):
        assert self.state.serving_pods("web")


TestNodeFailure = NodeFailure.TestCase
