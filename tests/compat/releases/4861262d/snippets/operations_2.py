# test_load.py
from wavetank import Behaviour


def test_slow_responses_take_every_pod_out_of_service(tank_simulation):
    cluster = tank_simulation("k8s/api.yaml", behaviours={"api:v1": Behaviour()})
    cluster.kubectl.set_behaviour("api:v1", answers_in=2)
    cluster.run_for(40)
    assert not cluster.state.serving_pods("api")
