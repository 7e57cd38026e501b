"""The built-in liveness invariants allow for the hosts that a user has stopped."""

import pytest

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine
from wavetank.stateful.execution.recovery import end_run

pytestmark = pytest.mark.slow


@pytest.mark.costly
def test_recovery_waits_for_a_slow_boot(tank_simulation):
    options = {"durations": {"boot": 200}, "check_model": True}
    cluster = tank_simulation(
        machine=FullMachine, control_plane=ControlPlaneConfig(hosts=2), **options
    )
    assert cluster.hosts.reboot("cp1")
    end_run(cluster._wavetank)
    assert cluster.hosts.is_ready("cp1")


@pytest.mark.costly
def test_recovery_does_not_need_a_node_that_is_shut_down(tank_simulation):
    cluster = tank_simulation(
        ["web.yaml", "dump.yaml", "agents.yaml"], machine=FullMachine, check_model=True
    )
    assert cluster.hosts.shut_down("m2")
    cluster.run_for(60)
    end_run(cluster._wavetank)
    assert not cluster.state.has_power("m2")
    assert cluster.state.get("Node", "m2").status.ready == "Unknown"


def test_converge_waits_for_a_boot(full):
    cluster = full()
    assert cluster.hosts.reboot("cp3") and cluster.converge()
    assert cluster.hosts.is_ready("cp3")


@pytest.mark.costly
def test_recovery_does_not_need_an_api_server_whose_member_is_lost(tank_simulation):
    options = {"durations": {"boot": 0}, "check_model": True}
    cluster = tank_simulation(
        machine=FullMachine, control_plane=ControlPlaneConfig(hosts=3), **options
    )
    assert cluster.hosts.remove("cp1") and cluster.hosts.add("cp1")
    end_run(cluster._wavetank)
    assert [each.is_ready for each in cluster.state.hosts()] == [False, True, True]
