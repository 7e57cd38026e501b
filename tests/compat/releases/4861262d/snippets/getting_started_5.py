# test_rollout_ends.py
def test_the_rollout_ends(tank_simulation):
    cluster = tank_simulation("k8s/", durations={"web": {"startup": 70}})
    cluster.kubectl.set_image("web", "shop:v2")

    def is_rolled_out(state):
        return [pod.spec.containers[0].image for pod in state.serving_pods("web")] == [
            "shop:v2"
        ] * 2

    assert cluster.run_until(is_rolled_out, within=600)
