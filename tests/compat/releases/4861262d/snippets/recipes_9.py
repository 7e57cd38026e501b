# test_history.py
from hypothesis import strategies as st
from hypothesis.stateful import Bundle, consumes, invariant, rule

from wavetank import Node, Pod
from wavetank.stateful import KubeMachine


class Maintenance(KubeMachine):
    manifests = "k8s/"
    start_converged = True
    faults = {}
    user_operations = []
    drained = Bundle("drained")

    def __init__(self):
        super().__init__()
        self.nodes = {}

    @rule(target=drained, data=st.data())
    def drain(self, data):
        node = data.draw(st.sampled_from(self.state.objects(Node))).metadata.name
        self.kubectl.drain(node)
        return node

    @rule(node=consumes(drained))
    def uncordon(self, node):
        self.kubectl.uncordon(node)

    @invariant()
    def pods_never_move(self):
        for pod in self.state.objects(Pod):
            if node := pod.spec.node_name:
                assert self.nodes.setdefault(pod.metadata.uid, node) == node


TestMaintenance = Maintenance.TestCase
