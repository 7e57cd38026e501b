# test_release.py
from hypothesis.stateful import rule

from wavetank.stateful import KubeMachine, requests_succeed


class Release(KubeMachine):
    manifests = "k8s/"
    start_converged = True
    faults = {}
    user_operations = []
    durations = {"endpoints": 10}

    no_request_fails = requests_succeed("web")

    @rule()
    def release(self):
        self.kubectl.set_image("web", "shop:v2")


TestRelease = Release.TestCase
