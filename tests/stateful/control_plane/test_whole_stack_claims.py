"""The claims of ``tests/test_whole_stack.py`` hold in a run that its search meets only rarely."""

import pytest

from tests.test_whole_stack import WholeStack

pytestmark = pytest.mark.costly


@pytest.mark.parametrize("cut", ["cp1", "cp2"])
def test_no_node_is_lost_with_the_host_that_took_over_a_rebooted_one(tank_simulation, cut):
    cluster = tank_simulation(machine=WholeStack)
    cluster.inject("crash_host", "cp3")
    cluster.run_for(60)
    cluster.heal()
    cluster.run_for(60)
    cluster.inject("cut_host", cut)
    cluster.run_for(100)
    assert not any(node.spec.taints for node in cluster.state.objects("Node"))
