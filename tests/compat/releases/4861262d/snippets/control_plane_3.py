# test_runbook.py
from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, writes_succeed


class ThreeHosts(FullMachine):
    control_plane = ControlPlaneConfig(hosts=3)
    start_converged = True


def test_replace_a_dead_member(tank_simulation):
    cluster = tank_simulation(machine=ThreeHosts)
    cluster.claim(writes_succeed(within=5))

    assert cluster.inject("crash", 3)
    cluster.run_for(10)
    assert cluster.api_client("cp1").create("settings").code == 201

    assert cluster.etcdctl.member_add().error == "etcdserver: unhealthy cluster"
    assert cluster.etcdctl.member_remove(3)
    learner = cluster.etcdctl.member_add(learner=True)
    cluster.run_for(10)
    assert cluster.etcdctl.member_promote(learner.member).members == (1, 2, 4)
