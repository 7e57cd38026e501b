# test_leak.py
from wavetank import Behaviour


def test_a_leak_without_a_limit_ends_in_eviction(tank_simulation):
    cluster = tank_simulation("k8s/", behaviours={"shop:v1": Behaviour(memory="1Gi", leaks="30Mi")})
    cluster.run_for(300)
    assert any(pod.status.reason == "Evicted" for pod in cluster.state.pods_of("web"))
