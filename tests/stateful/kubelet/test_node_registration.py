"""A kubelet registers its Node once for each start."""

import pytest

pytestmark = pytest.mark.slow


def test_a_deleted_node_loses_its_pods_and_returns_with_a_restart(tank_simulation):
    cluster = tank_simulation()
    for _ in range(2):
        assert cluster.kubectl.delete("node/n1")
        cluster.run_for(90)
        assert cluster.state.get("Node", "n1") is None
        assert "n1" not in {pod.spec.node_name for pod in cluster.state.objects("Pod")}
        assert cluster.inject("crash_process", "kubelet-n1")
        cluster.heal()
        cluster.run_for(10)
        assert cluster.state.get("Node", "n1").status.ready == "True"
