"""Every rollout drops requests.

Users of an AWS load balancer saw errors in each rolling update, although their pods had readiness
probes. A pod that is deleted gets SIGTERM at the same time as its endpoint begins to be removed,
so it exits while traffic is still sent to it. Here kube-proxy stands in for the load balancer.

Source: https://github.com/kubernetes-sigs/aws-load-balancer-controller/issues/1064
"""

from wavetank.stateful import KubeMachine, requests_succeed


class Rollout(KubeMachine):
    manifests = "dropped_requests.yaml"
    start_converged = True
    faults = {}
    user_operations = ["rollout_restart"]
    max_user_operations = 1

    no_request_fails = requests_succeed("web")


TestRollout = Rollout.TestCase
