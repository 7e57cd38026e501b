# test_rollout.py
from wavetank.stateful import KubeMachine, operations_finish


class Rollout(KubeMachine):
    manifests = "k8s/"
    start_converged = True
    faults = {"crash_process": 1}
    user_operations = ["rollout_restart"]

    rollouts_end = operations_finish(within=300)


TestRollout = Rollout.TestCase
