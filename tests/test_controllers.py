"""The controllers and kubelets: ``pytest tests/test_controllers.py``.

Processes crash and writes are refused, while a user scales a Deployment ``web`` and deletes its
pods. Every built-in invariant is checked after each step, and the replicas at the end of each run.
"""

from wavetank.stateful import KubeMachine


class Controllers(KubeMachine):
    start_converged = True
    faults = {"crash_process": 1, "refuse_write": 1}
    user_operations = ["scale", "delete_pod"]
    check_model = True
    # Only a few random runs. Delete these lines to try each disturbance, and each pair.
    max_disturbances = 0
    default_examples = 6

    def teardown(self):
        wanted = self.state.get("Deployment", "web").spec.replicas
        assert len(self.state.ready_pods("web")) == wanted


TestControllers = Controllers.TestCase
