# test_nodes.py
from wavetank.stateful import KubeMachine, requests_succeed


class NodeFailure(KubeMachine):
    manifests = "examples/store"
    start_converged = True
    faults = {"crash_node": 1}
    user_operations = []

    stays_reachable = requests_succeed("*", allow_partial=True)


TestNodeFailure = NodeFailure.TestCase
