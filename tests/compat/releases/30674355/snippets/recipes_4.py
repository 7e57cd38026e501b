# test_rollout.py
from hypothesis.stateful import invariant, rule

from wavetank.stateful import KubeMachine, within_seconds


class Rollout(KubeMachine):
    manifests = "k8s/"
    start_converged = True
    faults = {"crash_process": 1}
    fault_seconds = {"crash_process": 30}
    user_operations = []
    image = "shop:v1"

    @rule()
    def release(self):
        self.kubectl.set_image("web", "shop:v2")
        self.image = "shop:v2"

    @invariant()
    @within_seconds(300)
    def rollout_ends(self):
        assert [p.spec.containers[0].image for p in self.state.pods_of("web")] == [self.image] * 2


TestRollout = Rollout.TestCase
