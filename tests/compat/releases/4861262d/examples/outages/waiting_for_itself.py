"""A start waits for itself.

Gitpod's authorization service had a readiness probe that passed only once one of its pods was
Ready. In a new cluster, none ever became so. The fix was a probe that only connects.

Source: https://github.com/gitpod-io/gitpod/pull/19058
"""

from wavetank.stateful import KubeMachine, requests_succeed


class FreshStart(KubeMachine):
    manifests = "waiting_for_itself.yaml"
    probe_needs = {"auth": "auth"}
    start_converged = False
    faults = {}
    user_operations = []

    it_comes_up = requests_succeed("auth", within=120)


TestFreshStart = FreshStart.TestCase
