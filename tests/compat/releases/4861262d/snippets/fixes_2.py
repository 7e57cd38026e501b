# test_web.py
from wavetank.stateful import KubeMachine, requests_succeed


class Web(KubeMachine):
    manifests = "k8s/"
    start_converged = True
    faults = {}
    user_operations = ["rollout"]
    max_user_operations = 1

    no_request_fails = requests_succeed("web")


TestWeb = Web.TestCase
