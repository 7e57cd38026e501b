# test_crash_loop.py
from wavetank import Behaviour


def test_a_crashing_release_keeps_the_old_pods(tank_simulation):
    crashes = Behaviour(opens_after=5, ends_after=1, exit_code=1)
    cluster = tank_simulation("k8s/", behaviours={"shop:v2": crashes})
    cluster.kubectl.set_image("web", "shop:v2")
    cluster.run_for(100)
    assert "CrashLoopBackOff" in cluster.kubectl.get_pods()
    assert len(cluster.state.serving_pods("web")) == 2
