"""A leak in one pod takes down its neighbour.

At NU.nl, an alerting pod without a memory limit grew until nodes ran out of memory, and the
dashboards suffered. The kubelet first evicts the pod that exceeds its request by the most, which
need not be the one that leaks.

Source: https://www.tibobeijen.nl/2019/02/01/learning-from-kubernetes-cluster-failure/
"""

from wavetank import Behaviour

BEHAVIOURS = {"dashboard:v1": Behaviour(memory="2Gi"), "alerter:v1": Behaviour(leaks="10Mi")}


def test_the_dashboard_is_never_down(tank_simulation):
    cluster = tank_simulation("leaking_neighbour.yaml", behaviours=BEHAVIOURS)
    for _ in range(60):
        cluster.run_for(5)
        assert cluster.state.serving_pods("dashboard")
