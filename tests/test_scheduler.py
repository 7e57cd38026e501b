"""The scheduler, judged by z3: ``pytest tests/test_scheduler.py``.

Three nodes run a Deployment ``web``. Hypothesis scales it, also beyond their capacity.
The scheduler must bind every pod exactly when z3 finds a placement for all of them.
"""

from hypothesis import strategies as st
from hypothesis.stateful import rule

from wavetank import Question, place
from wavetank.stateful import KubeMachine


class Scheduler(KubeMachine):
    start_converged = True
    faults = {}
    user_operations = []
    confirm_with_z3 = True
    check_model = True
    # A small search. Delete these lines to try pairs, durations and more random runs.
    max_disturbances = 1
    vary = ()
    default_examples = 3
    default_rules = 5

    @rule(replicas=st.sampled_from([1, 6, 13]))
    def pods_are_bound_if_they_fit(self, replicas):
        self.kubectl.scale("web", replicas)
        self.run_for(60)
        are_bound = all(pod.spec.node_name for pod in self.state.pods_of("web"))
        assert place(self.state, Question()).verdict == ("feasible" if are_bound else "infeasible")


TestScheduler = Scheduler.TestCase
