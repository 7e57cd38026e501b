from pathlib import Path

from hypothesis import strategies as st
from hypothesis.stateful import invariant, rule

from wavetank import Deployment
from wavetank.stateful import KubeMachine


class Release(KubeMachine):
    manifests = str(Path(__file__).with_name("web.yaml"))
    start_converged = True
    faults = {}
    user_operations = []

    @rule(tag=st.sampled_from(["v2", "v3"]))
    def release(self, tag):
        self.kubectl.set_image("web", f"web:{tag}")

    @invariant()
    def available(self):
        assert self.state.ready_pods("web")


class Resize(KubeMachine):
    manifests = str(Path(__file__).with_name("web.yaml"))
    start_converged = True
    faults = {}
    user_operations = []

    @rule(data=st.data())
    def resize(self, data):
        web = data.draw(st.sampled_from(self.state.objects(Deployment)))
        self.kubectl.scale(web.metadata.name, data.draw(st.integers(1, 9)))

    @invariant()
    def small(self):
        assert self.state.get(Deployment, "web").spec.replicas <= 4


TestRelease = Release.TestCase
TestResize = Resize.TestCase
