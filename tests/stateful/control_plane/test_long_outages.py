"""The control plane's own processes exit and back off, and watches outlast silent members."""

import pytest

from tests.stateful.control_plane.observe import holder, scales, seconds_until
from wavetank.model.cluster.control_plane_health import (
    why_controllers_stall,
    why_writes_fail,
    write_obstacles,
)
from wavetank.model.cluster.obstacles import ObstacleKind
from wavetank.model.cluster.restarts import back_off_end

pytestmark = pytest.mark.slow


def can_write(state):
    return not why_writes_fail(state.plane)


def lose_the_only_member(full, seconds):
    cluster = full(hosts=1)
    assert cluster.inject("crash", 1)
    cluster.run_for(seconds)
    return cluster


# It starts at 111, 131, 161, 201, 261, 361, 541 and 861 s, and exits 20 s later.
@pytest.mark.parametrize(("repair", "returns"), [(100, 111), (190, 201), (600, 861), (870, 870)])
def test_an_api_server_returns_when_its_back_off_ends(full, repair, returns):
    cluster = lose_the_only_member(full, repair)
    cluster.heal()
    assert 0 <= repair + seconds_until(cluster, can_write) - returns <= 2


@pytest.mark.costly
def test_an_api_server_waits_longer_for_a_member_without_a_quorum(full):
    cluster = full(hosts=2)
    assert cluster.inject("crash", 2)
    cluster.run_for(600)
    cluster.heal()
    assert 600 + seconds_until(cluster, lambda state: state.plane.servers["api-1"].cache) == 701


@pytest.mark.costly
def test_the_obstacle_names_the_back_off_and_converge_waits_for_it(full):
    cluster = lose_the_only_member(full, 565)
    end = cluster.state.clock - 565 + 861
    cluster.heal()
    cluster.run_for(5)
    obstacle = write_obstacles(cluster.state.plane)[0]
    assert obstacle.kind is ObstacleKind.RESTART_BACK_OFF
    assert obstacle.text == "API server api-1 is in its restart back-off"
    assert back_off_end(cluster.state.plane, "api-1") == end
    assert cluster.converge()
    assert scales(cluster)


def test_a_power_loss_resets_the_back_off(full):
    cluster = lose_the_only_member(full, 600)
    assert cluster.inject("crash_host", "cp1")
    cluster.heal()
    assert seconds_until(cluster, can_write) <= 2


@pytest.mark.costly
def test_a_host_that_returns_without_a_quorum_backs_off(full):
    cluster = full(hosts=2)
    assert cluster.inject("crash_host", "cp1")
    assert cluster.inject("crash_host", "cp2")
    assert cluster.heal("crash_host", "cp1")
    cluster.run_for(500)
    cluster.heal()
    cluster.run_for(10)
    assert cluster.api_client("cp2").create("fresh")
    assert cluster.api_client("cp1").create("backing-off").code == 503


def test_a_restore_can_restart_api_servers_that_back_off(full):
    cluster = full(hosts=1)
    snapshot = cluster.etcdctl.snapshot_save()
    assert cluster.inject("crash", 1)
    cluster.run_for(600)
    assert cluster.etcdctl.snapshot_restore(snapshot, bump_revision=1000, restart_api_servers=True)
    assert seconds_until(cluster, can_write) <= 2


@pytest.mark.costly
def test_a_sole_leader_backs_off_after_it_has_lost_its_lease_again(full):
    cluster = full(hosts=1)

    def lose_the_lease():
        assert cluster.run_until(lambda _: holder(cluster), within=60)
        assert cluster.inject("crash_api_server", "api-1")
        assert cluster.run_until(lambda _: not holder(cluster), within=15)
        cluster.heal()
        return why_controllers_stall(cluster.state.plane)

    assert "back-off" not in lose_the_lease()
    assert "every replica is in its restart back-off" in lose_the_lease()
    assert seconds_until(cluster, lambda _: holder(cluster)) >= 10 + 15


def test_a_restart_ends_a_stalled_watch(full):
    cluster = full(hosts=1)
    assert cluster.inject("stall_api_server", "api-1")
    assert not scales(cluster, within=20)
    assert cluster.inject("crash_api_server", "api-1")
    assert cluster.heal("crash_api_server", "api-1")
    assert cluster.run_until(lambda state: len(state.ready_pods("web")) == 3, within=30)
    assert not cluster.heal()


@pytest.mark.costly
@pytest.mark.parametrize("fault", ["cut_host", "crash_host"])
def test_a_watch_on_a_silent_member_lasts_until_its_keepalive(full, fault):
    cluster = full(etcd="external", etcd_leader="etcd2")
    assert cluster.inject(fault, "etcd1")
    assert seconds_until(cluster, lambda state: not why_controllers_stall(state.plane)) == 40


@pytest.mark.costly
def test_a_paused_external_member_costs_the_leases(full):
    """A recording has a stop of 54 s."""
    cluster = full(etcd="external")
    assert cluster.inject("pause_member", 1)
    assert 54 <= seconds_until(cluster, lambda state: not why_controllers_stall(state.plane)) <= 60


def test_an_external_member_without_its_peers_stops_the_controllers_but_no_writes(full):
    cluster = full(etcd="external")
    assert cluster.inject("isolate", 3)
    cluster.run_for(4)
    assert can_write(cluster.state)
    assert "etcd member 3, which has no leader" in why_controllers_stall(cluster.state.plane)
    assert cluster.inject("crash", 3)
    assert seconds_until(cluster, lambda state: not why_controllers_stall(state.plane)) <= 20


@pytest.mark.costly
def test_a_restart_of_a_hosts_kubelet_resets_the_back_off(full):
    cluster = full(hosts=["n1"])
    assert cluster.inject("crash", 1)
    cluster.run_for(230)
    cluster.heal()
    assert not cluster.run_until(can_write, within=5)
    assert cluster.inject("crash_process", "kubelet-n1")
    assert cluster.heal("crash_process", "kubelet-n1")
    assert cluster.run_until(can_write, within=5)
