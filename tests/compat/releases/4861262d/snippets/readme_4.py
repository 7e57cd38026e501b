# test_capacity.py
from hypothesis.stateful import invariant

from wavetank import Question, place
from wavetank.stateful import KubeMachine


class Capacity(KubeMachine):
    manifests = "k8s/"
    start_converged = True
    faults = {}
    user_operations = ["cordon"]

    @invariant()
    def pods_fit_without_any_one_node(self):
        report = place(self.state, Question(lose=1), confirm_with_z3=True)
        assert report, report.why_not


TestCapacity = Capacity.TestCase
