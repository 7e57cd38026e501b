"""A webhook rejects its own replacement.

At Heureka, an admission webhook that failed closed also had to approve the pods on which it
depended, so the cluster could not recover. The test has the simplest form: the webhook must approve
its own pod. If the policy must be enforced, exempt that namespace instead of ignoring failures.

Source: https://dev.to/fourstepper/dealing-with-a-google-kubernetes-engine-cluster-outage-2kf1
"""


def test_the_webhook_returns_after_a_node_failure(tank_simulation):
    cluster = tank_simulation("webhook_deadlock.yaml")
    cluster.inject("crash_node", cluster.state.pods_of("policy")[0].spec.node_name)
    cluster.run_for(600)
    assert cluster.state.serving_pods("policy")
