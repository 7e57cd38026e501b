"""One of several replicas is lost, and the cluster carries on as a real one does."""

import pytest
from hypothesis.stateful import invariant

from tests.stateful.control_plane.observe import holder, scales, seconds_until
from wavetank import ControlPlaneConfig, FullConfig, KubeConfig, RaftConfig
from wavetank.model.raft.group.clocks import Tick
from wavetank.stateful import FullMachine, KubeMachine, within_seconds

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("member", [1, 2, 3])
def test_without_a_topology_any_member_may_crash(tank_simulation, member):
    cluster = tank_simulation("web.yaml", machine=FullMachine)
    assert cluster.inject("crash", member)
    cluster.run_for(3)
    assert scales(cluster, within=0)


@pytest.mark.costly
def test_without_a_topology_a_member_may_lose_its_peers(tank_simulation):
    config = FullConfig(raft=RaftConfig(spares=0, pre_vote=True, check_quorum=True))
    cluster = tank_simulation("web.yaml", machine=FullMachine, config=config)
    for other in (2, 3):
        assert cluster.inject("cut", 1, other) and cluster.inject("cut", other, 1)
    cluster.run_for(30)
    assert scales(cluster)


class ThreeApiServers(KubeMachine):
    manifests = "web.yaml"
    config = KubeConfig(api_servers=3)
    start_converged = True
    faults = {"crash_api_server": 1}
    user_operations = ["delete_pod"]
    max_user_operations, max_disturbances, vary = 1, 2, ()
    default_examples = 5

    @invariant()
    @within_seconds(6)
    def pods_are_replaced(self):
        assert len(self.state.serving_pods("web")) == 2


TestThreeApiServers = pytest.mark.costly(ThreeApiServers.TestCase)


@pytest.mark.costly
@pytest.mark.parametrize("hosts", [3, 5])
def test_every_election_takes_one_or_two_seconds(full, hosts):
    cluster = full(hosts=hosts, etcd="external")
    for _ in range(hosts + 3):  # the members' timeouts depend on the term
        assert cluster.inject("crash", cluster.state.leader())
        assert seconds_until(cluster, lambda state: state.leader() is not None) in (1, 2)
        cluster.heal()
        cluster.run_for(1)
    assert holder(cluster) == "cp1"


@pytest.mark.costly
def test_the_election_timeout_can_be_set(full):
    cluster = full(election_timeout=5, etcd="external")
    assert cluster.inject("crash", 1)
    assert 5 <= seconds_until(cluster, lambda state: state.leader() is not None) <= 10


@pytest.mark.costly
@pytest.mark.parametrize(
    "fault",
    [
        ("crash", 1),
        ("pause_member", 1),
        ("crash_api_server", "api-1"),
        ("crash_host", "cp1"),
        ("cut_host", "cp1"),
        ("pause_host", "cp1"),
        ("lose_zone", "zone-a"),
    ],
    ids=lambda fault: fault[0],
)
def test_a_fault_on_the_holders_host_moves_the_lease_in_15_to_20_seconds(full, fault):
    cluster = full(hosts={"cp1": "zone-a", "cp2": "zone-b", "cp3": "zone-c"})
    assert holder(cluster) == "cp1"
    assert cluster.inject(*fault)
    assert 15 <= seconds_until(cluster, lambda: holder(cluster) not in (None, "cp1")) <= 20
    assert scales(cluster)
    cluster.heal()
    cluster.run_for(10)
    assert cluster.api_client("cp1").create("after-the-heal")


@pytest.mark.parametrize("member", [1, 2, 3])
def test_a_crashed_external_member_costs_no_lease(full, member):
    cluster = full(etcd="external")
    assert cluster.inject("crash", member)
    assert seconds_until(cluster, lambda: holder(cluster) != "cp1", within=60) is None
    assert scales(cluster, within=0)


@pytest.mark.costly
def test_the_lease_times_can_be_set(full):
    cluster = full(lease_duration=137, renew_deadline=107, retry_period=26)
    assert cluster.inject("crash_api_server", "api-1")
    assert 107 <= seconds_until(cluster, lambda: holder(cluster) is None) <= 107 + 26
    assert seconds_until(cluster, lambda: holder(cluster) == "cp2") <= 30 + 2 * 26


@pytest.mark.costly
def test_a_cluster_with_short_leases_converges(full):
    cluster = full(lease_duration=4, renew_deadline=3, retry_period=1)
    assert cluster.inject("crash_host", "cp1")
    assert seconds_until(cluster, lambda: holder(cluster) == "cp2") <= 8
    assert cluster.converge()


@pytest.mark.parametrize(
    ("fault", "seconds"), [(("crash_api_server", "api-2"), 5), (("crash", 2), 12)]
)
def test_the_balancer_drops_a_server_and_takes_it_back(full, fault, seconds):
    cluster = full()
    server = cluster.api_client("api-2")
    assert cluster.inject(*fault)
    assert seconds_until(cluster, lambda: not server.is_in_rotation()) == seconds
    assert all(cluster.api_client().create(f"probe-{n}").seconds == 0 for n in range(3))
    cluster.heal()
    assert seconds_until(cluster, server.is_in_rotation) <= 6


@pytest.mark.costly
def test_a_zone_with_two_of_three_hosts_takes_the_quorum_along(full):
    cluster = full(hosts={"cp1": "zone-a", "cp2": "zone-a", "cp3": "zone-b"})
    assert cluster.inject("lose_zone", "zone-a")
    assert cluster.api_client("cp3").create("probe").code in (500, 504)
    assert cluster.state.leader() is None
    cluster.heal()
    cluster.run_for(10)
    assert scales(cluster)


@pytest.mark.costly
def test_five_hosts_survive_the_loss_of_two(full):
    cluster = full(hosts=5)
    assert cluster.inject("crash_host", "cp1") and cluster.inject("cut_host", "cp2")
    cluster.run_for(20)
    assert scales(cluster, within=0)


@pytest.mark.costly
def test_a_sole_host_loses_its_leases_with_its_member(full):
    cluster = full(hosts=1)
    assert cluster.inject("crash", 1)
    assert 10 <= seconds_until(cluster, lambda: holder(cluster) is None) <= 12
    cluster.heal()
    cluster.run_for(5)
    assert scales(cluster)


def test_hosts_work_over_the_atomic_store(tank_simulation):
    topology = ControlPlaneConfig(hosts=3, etcd="external")
    cluster = tank_simulation("web.yaml", control_plane=topology)
    assert cluster.inject("crash_host", "cp1")
    assert 15 <= seconds_until(cluster, lambda: holder(cluster) == "cp2") <= 20
    assert scales(cluster)


def test_an_idle_control_plane_takes_no_tick_and_renews_no_lease(full):
    cluster = full()
    cluster.run_for(20)
    leases = cluster.state.objects("Lease", namespace="kube-system")
    steps = len(cluster.current_run.actions)
    cluster.run_for(3600)
    assert cluster.state.objects("Lease", namespace="kube-system") == leases
    idle = cluster.current_run.actions[steps:]
    assert len(idle) < 250 and not any(isinstance(each, Tick) for each in idle)
    assert holder(cluster) == "cp1"


@pytest.mark.parametrize(
    ("pause", "crash"),
    [(("pause_host", "cp2"), ("crash_host", "cp2")), (("pause_member", 2), ("crash", 2))],
    ids=["host", "member"],
)
def test_a_crash_ends_a_pause(full, pause, crash):
    cluster = full()
    assert cluster.inject(*pause) and cluster.inject(*crash) and cluster.heal(*crash)
    cluster.run_for(5)
    assert cluster.api_client("cp2").create("probe").seconds == 0
