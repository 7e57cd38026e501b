# test_upgrade.py
from hypothesis.stateful import invariant

from wavetank.stateful import KubeMachine, operations_finish, within_seconds


class Upgrade(KubeMachine):
    manifests = "k8s/"
    start_converged = True
    faults = {}
    user_operations = ["rollout_restart", "upgrade_nodes"]
    max_disturbances = 1

    upgrades_end = operations_finish()

    @invariant()
    @within_seconds(90)
    def web_answers(self):
        assert self.state.serving_pods("web")


TestUpgrade = Upgrade.TestCase


def test_a_strict_budget_blocks_the_upgrade(tank_simulation):
    cluster = tank_simulation("k8s/")
    cluster.kubectl.apply("""
        apiVersion: policy/v1
        kind: PodDisruptionBudget
        metadata: {name: web}
        spec: {maxUnavailable: 0, selector: {matchLabels: {app: web}}}
    """)
    result = cluster.kubectl.upgrade_nodes()
    assert not result
    assert "PodDisruptionBudget default/web" in result.reason


def test_pods_leave_a_lost_zone(tank_simulation):
    cluster = tank_simulation("k8s/")
    assert cluster.inject("lose_zone", "zone-a")
    assert cluster.run_until(lambda state: len(state.serving_pods("web")) == 2, within=420)
