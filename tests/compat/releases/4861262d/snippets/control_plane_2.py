# test_quorum.py
from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine


def test_pods_outlast_the_quorum(tank_simulation):
    cluster = tank_simulation(machine=FullMachine, control_plane=ControlPlaneConfig(hosts=3))

    assert cluster.inject("crash_host", "cp1")
    assert cluster.inject("crash_host", "cp2")
    cluster.run_for(30)
    assert cluster.api_client("cp3").create("during").code == 504
    assert len(cluster.state.serving_pods("web")) == 3

    assert cluster.heal("crash_host", "cp2")
    cluster.run_for(30)
    assert cluster.api_client().create("after").code == 201
