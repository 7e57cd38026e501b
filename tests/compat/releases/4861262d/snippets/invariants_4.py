# test_fit.py
from hypothesis.stateful import invariant

from wavetank import Question, place
from wavetank.stateful import KubeMachine


class Fit(KubeMachine):
    start_converged = True
    faults = {}
    user_operations = ["scale"]
    max_disturbances = 0
    default_examples = 3
    confirm_with_z3 = True

    @invariant()
    def fits_after_losing_a_node(self):
        report = place(self.state, Question(lose=1))
        assert report, report.why_not


TestFit = Fit.TestCase
