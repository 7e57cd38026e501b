"""A deployment at peak load removes most of the pods.

An autoscaler has added pods, and a pipeline applies the manifest again. The manifest still has a
`replicas` field, so `kubectl apply` resets the count until the autoscaler raises it again.

Source: https://github.com/kubernetes/kubernetes/issues/25238
"""


def test_an_apply_keeps_the_autoscaled_pods(tank_simulation):
    cluster = tank_simulation("replicas_reset.yaml")
    cluster.kubectl.set_load("shop", cpu="1")
    assert cluster.run_until(lambda state: len(state.serving_pods("shop")) == 5, within=600)
    cluster.kubectl.apply("replicas_reset.yaml")
    cluster.run_for(1)
    assert len(cluster.state.serving_pods("shop")) == 5
