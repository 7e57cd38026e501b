"""A liveness probe restarts pods that are only slow.

A service answered more slowly than its liveness probe allowed, so the kubelet restarted its pods.
A probe waits one second by default. The test declares a constant response time in place of a load.

Source: https://vdnt.click/blog/k8s-liveness-probes
"""

from wavetank import Behaviour


def test_slow_pods_keep_running(tank_simulation):
    cluster = tank_simulation("impatient_probe.yaml", behaviours={"api:v1": Behaviour()})
    cluster.kubectl.set_behaviour("api:v1", answers_in=2)
    for _ in range(60):
        cluster.run_for(5)
        assert cluster.state.serving_pods("api")
