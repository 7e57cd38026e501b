# test_shop.py
from hypothesis.stateful import invariant, rule

from wavetank import Pod
from wavetank.stateful import KubeMachine


class Shop(KubeMachine):
    manifests = "k8s/"
    start_converged = True
    faults = {"crash_process": 1}
    user_operations = []

    @rule()
    def release(self):
        self.kubectl.set_image("web", "shop:v2")

    @invariant()
    def web_is_available(self):
        assert self.state.ready_pods("web"), "web has no ready pod"

    @invariant()
    def at_most_four_pods(self):
        assert len(self.state.objects(Pod)) <= 4


TestShop = Shop.TestCase
