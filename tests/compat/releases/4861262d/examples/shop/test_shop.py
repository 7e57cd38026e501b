"""The strategy Recreate leaves no pod during a release. With RollingUpdate, this passes."""

from hypothesis.stateful import invariant, rule

from wavetank.stateful import KubeMachine


class Shop(KubeMachine):
    manifests = "k8s/"
    start_converged = True  # begin with all pods ready
    faults = {"crash_process": 1}  # maximum per run
    user_operations = []  # only your own rules

    @rule()
    def release(self):
        self.kubectl.set_image("web", "shop:v2")

    @invariant()
    def web_is_available(self):
        assert self.state.ready_pods("web")


TestShop = Shop.TestCase
