"""Requests wait, and end with the errors and at the times of a real control plane."""

import pytest

from tests.stateful.control_plane.observe import WRITE_TIMEOUT, holder, scales, seconds_until
from wavetank import ControlPlaneConfig, KubeConfig
from wavetank.stateful import FullMachine, KubeMachine

pytestmark = pytest.mark.slow

HANGS = {"metadata": {"annotations": {"webhook.wavetank/guard.example.com": "slow 60"}}}
WEBHOOK = "validatingwebhookconfiguration/guard"


def lose_quorum(cluster):
    assert cluster.inject("crash", 2) and cluster.inject("crash", 3)


def test_a_write_that_a_leader_without_quorum_has_proposed_fails_and_is_stored_later(full):
    cluster = full()
    lose_quorum(cluster)
    call = cluster.api_client("cp1").create("unacknowledged")
    assert (call.code, call.seconds, call.message) == (500, 7, "etcdserver: request timed out")
    assert cluster.heal("crash", 2)
    assert cluster.run_until(lambda state: state.get("ConfigMap", "unacknowledged"), within=5)


def test_without_a_leader_a_write_waits_34_seconds_and_a_read_60(full):
    cluster = full()
    lose_quorum(cluster)
    cluster.run_for(3)
    client = cluster.api_client("cp1")
    write, read = client.create("probe", wait=False), client.get("probe", wait=False)
    assert write.code is None and not write
    assert (write.wait().code, write.seconds, write.message) == (504, 34, WRITE_TIMEOUT)
    assert (read.wait().code, read.seconds) == (504, 60)


@pytest.mark.costly
def test_the_request_timeout_can_be_set(full):
    cluster = full(request_timeout=20)
    assert cluster.inject("crash", 2)
    assert cluster.api_client("cp2").create("probe").seconds == 20


def test_a_waiting_write_succeeds_when_its_member_returns(full):
    cluster = full()
    assert cluster.inject("crash", 2)
    call = cluster.api_client("cp2").create("probe", wait=False)
    cluster.run_for(25)
    cluster.heal()
    assert call.wait() and call.seconds == 25


def test_kubectl_waits_and_reports_the_timeout(full):
    cluster = full()
    lose_quorum(cluster)
    start = cluster.state.clock
    with cluster.kubectl.expect_rejection("Timeout: request did not complete"):
        assert not cluster.kubectl.scale("web", 3)
    assert cluster.state.clock - start == 60


def test_a_paused_member_fails_writes_when_the_keepalive_ends(full):
    cluster = full()
    assert cluster.inject("pause_member", 2)
    cluster.run_for(10)
    call = cluster.api_client("cp2").create("probe")
    assert (call.code, call.seconds) == (500, 30)
    assert "keepalive ping failed to receive ACK within timeout" in call.message


@pytest.mark.costly
def test_a_cut_off_external_member_spoils_every_third_write_for_ten_seconds(full):
    cluster = full(etcd="external")
    assert cluster.inject("cut_host", "etcd3")
    client = cluster.api_client("cp2")
    calls = [client.create(f"early-{n}", wait=False) for n in range(3)]
    (failed,) = [call for call in calls if not call.wait()]
    assert (failed.seconds, failed.message.endswith("connection timed out")) == (10, True)
    assert all(client.create(f"late-{n}").seconds == 0 for n in range(3))


@pytest.mark.costly
def test_caches_keep_answering_until_they_give_up_on_a_leaderless_member(full):
    cluster = full()
    survivor, other = cluster.api_client("cp1"), cluster.api_client("cp2")
    assert survivor.create("old")
    cluster.run_for(0)
    lose_quorum(cluster)
    cluster.run_for(30)
    assert survivor.list(cached=True).names == ("old",)
    cluster.run_for(10)
    assert survivor.list(cached=True).message == "storage is (re)initializing"
    assert other.list(cached=True).names == ("old",)  # its member is down, and reports nothing
    cluster.run_for(60)
    assert other.list(cached=True).code == 503  # its liveness probe has stopped it
    cluster.heal()
    cluster.run_for(12)  # the API servers restart at 111 s
    assert other.create("new")
    assert cluster.run_until(lambda: survivor.watched() == ("new", "old"), within=0)
    assert scales(cluster)


@pytest.mark.costly
@pytest.mark.parametrize(("election_timeout", "survives"), [(1, False), (5, True)])
def test_a_slow_leader_needs_a_longer_election_timeout(full, election_timeout, survives):
    cluster = full(election_timeout=election_timeout, lease_duration=60, renew_deadline=40)
    assert cluster.inject("slow_disk", 1, 3)
    cluster.api_client("cp1").create("probe", wait=False)
    is_deposed = cluster.run_until(lambda state: state.leader() != 1, within=10)
    assert is_deposed != survives


@pytest.mark.costly
def test_a_webhook_that_hangs_on_leases_stops_reconciliation_until_it_is_deleted(full):
    cluster = full("lease_webhook.yaml")
    assert cluster.kubectl.patch(WEBHOOK, HANGS)
    assert 10 <= seconds_until(cluster, lambda: holder(cluster) is None) <= 12
    assert seconds_until(cluster, lambda: holder(cluster), within=25) is None
    assert cluster.api_client("cp1").is_ready() and cluster.api_client().create("probe")
    assert cluster.kubectl.delete(WEBHOOK)
    assert seconds_until(cluster, lambda: holder(cluster)) <= 7


@pytest.mark.parametrize(("seconds", "keeps_lease"), [(2, True), (60, False)])
def test_a_slow_webhook_takes_time_over_the_atomic_store(tank_simulation, seconds, keeps_lease):
    config = KubeConfig(controller_replicas=2)
    cluster = tank_simulation(["web.yaml", "lease_webhook.yaml"], config=config)
    slow = {"metadata": {"annotations": {"webhook.wavetank/guard.example.com": f"slow {seconds}"}}}
    assert cluster.kubectl.patch(WEBHOOK, slow)
    is_lost = cluster.run_until(lambda state: not state.controller_leaders("scheduler"), within=40)
    assert is_lost != keeps_lease


@pytest.mark.filterwarnings("error")
def test_kubectl_returns_false_without_a_quorum_and_the_test_passes(full):
    cluster = full()
    lose_quorum(cluster)
    assert not cluster.kubectl.scale("web", 3)
    assert len(cluster.state.ready_pods("web")) == 2


@pytest.mark.costly
def test_a_call_of_kubectl_that_has_returned_survives_the_leaders_crash(full):
    cluster = full()
    assert cluster.kubectl.scale("web", 3) and cluster.inject("crash_host", "cp1")
    assert cluster.run_until(lambda state: len(state.ready_pods("web")) == 3, within=60)


@pytest.mark.parametrize("machine", [FullMachine, KubeMachine])
def test_a_webhook_hangs_once_the_node_of_its_only_pod_has_lost_power(tank_simulation, machine):
    cluster = tank_simulation("policy.yaml", machine=machine, control_plane=ControlPlaneConfig())
    assert cluster.api_client().create("before").seconds == 0
    (pod,) = cluster.state.ready_pods("policy")
    assert cluster.inject("crash_node", pod.spec.node_name)
    call = cluster.api_client().create("after")
    assert (call.code, call.seconds) == (500, 10) and "policy.example.com" in call.message
