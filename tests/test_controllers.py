"""The controllers and kubelets: ``pytest tests/test_controllers.py``.

One invariant is spelled out, and the built-in ones are checked after each step.
"""

from wavetank.stateful import KubeMachine


class Controllers(KubeMachine):
    """Each fault and user operation hits a running Deployment ``web``."""

    start_converged = True
    faults = {"crash_process": 1, "refuse_write": 1, "container_crashes": 1}
    user_operations = ["scale", "rollout", "delete_pod"]
    check_model = True
    # A small search. Delete these lines to try pairs, durations and more random runs.
    max_disturbances = 1
    vary = ()
    default_examples = 2

    def teardown(self):
        spec = self.state.get("Deployment", "web").spec
        if spec.template.spec.containers[0].image != "web:bad":  # that one never becomes ready
            assert len(self.state.ready_pods("web")) == spec.replicas


class GeneratedClusters(KubeMachine):
    """A hunt's scenarios, with every kind of workload, probes, volumes, quotas and faults."""

    skip_invariants = ["scheduler", "apiserver"]
    hunt_steps = 9000
    default_rules = 3
    default_examples = 2


TestControllers = Controllers.TestCase
TestGeneratedClusters = GeneratedClusters.TestCase
